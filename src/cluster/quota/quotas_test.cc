#include <gtest/gtest.h>

#include "base/strings.h"
#include "cluster/plan/commands/tenant_commands.h"
#include "cluster/quota/client_quotas.h"
#include "cluster/quota/storage_quotas.h"
#include "env/sim/sim_clock.h"
#include "security/users/user.h"

namespace cairn::cluster {
namespace {

class QuotasTest : public testing::Test {
 protected:
  static constexpr int64_t kOneSecondNs = 1'000'000'000;
  static constexpr QuotaKey kRate = QuotaKey::kConsumerByteRate;

  void Set(const QuotaEntity& entity, QuotaKey key, std::optional<double> limit) {
    ASSERT_EQ(Change(table_, {entity, {{key, limit}}}), absl::OkStatus());
    clients_.SetTable(table_);
    storage_.SetTable(table_);
  }

  double BurstOf(const QuotaClient& client) {
    return static_cast<double>(clients_.AllowRead(client).max_bytes);
  }

  // The groups 1 and 2 are partitions of bulk-a.
  UsageReport Measure(const std::vector<UsageReport::Partition>& led, int64_t now_ms = 0) {
    return storage_.Measure(
        led, [](GroupId group) { return group <= GroupId(2) ? "bulk-a" : "shop"; }, now_ms);
  }

  env::SimClock clock_;
  QuotaCounters counters_;
  QuotaTable table_;
  ClientQuotas clients_{clock_, counters_};
  StorageQuotas storage_{counters_};
};

TEST_F(QuotasTest, ALargeBatchPassesAndItsDebtOutlastsThePause) {
  Set({.user = "bulk"}, kRate, 100);
  EXPECT_EQ(clients_.Charge(kRate, {"bulk"}, 100), 0);
  EXPECT_EQ(clients_.Charge(kRate, {"bulk"}, 2'500), kMaxPauseNs);
  clock_.Advance(kMaxPauseNs);
  EXPECT_EQ(clients_.PauseNs(kRate, {"bulk"}), 5 * kOneSecondNs);
  EXPECT_EQ(clients_.Charge(kRate, {"shop"}, 1e9), 0);
  clock_.Advance(1'000 * kOneSecondNs);
  EXPECT_EQ(clients_.Charge(kRate, {"bulk"}, 200), kOneSecondNs) << "idle time saves one burst";
}

TEST_F(QuotasTest, TheMostSpecificRateApplies) {
  double limit = 0;
  for (const QuotaEntity& entity : std::vector<QuotaEntity>{{.client_id = ""},
                                                            {.client_id = "c"},
                                                            {.user = ""},
                                                            {.user = "", .client_id = ""},
                                                            {.user = "", .client_id = "c"},
                                                            {.user = "u"},
                                                            {.user = "u", .client_id = ""},
                                                            {.user = "u", .client_id = "c"}}) {
    Set(entity, kRate, ++limit);
    EXPECT_EQ(BurstOf({"u", "c"}), limit) << Describe(entity);
  }
}

TEST_F(QuotasTest, AUsersClientsShareABucketAndADefaultGivesEachUserItsOwn) {
  Set({.user = ""}, kRate, 100);
  EXPECT_EQ(clients_.Charge(kRate, {"a", "one"}, 100), 0);
  EXPECT_EQ(clients_.Charge(kRate, {"b", "one"}, 100), 0);
  EXPECT_EQ(clients_.Charge(kRate, {"a", "two"}, 100), kOneSecondNs);
}

TEST_F(QuotasTest, TheFullNameOfACertificateTakesPrecedenceOverItsCommonName) {
  const auto full = security::PrincipalsOf({security::Principal::User("CN=bulk,O=Example")});
  double limit = 0;
  for (const char* const user : {"", "bulk", "CN=bulk,O=Example"}) {
    Set({.user = user}, kRate, ++limit);
    EXPECT_EQ(BurstOf({"bulk", "c", full}), limit) << user;
  }
  EXPECT_EQ(BurstOf({"bulk"}), 2);
  EXPECT_EQ(BurstOf({"a", "c", security::PrincipalsOf({security::Principal::Group("bulk")})}), 1);

  auto first = clients_.Connect("bulk", full).value();
  Set({.user = "CN=bulk,O=Example"}, QuotaKey::kConnections, 1);
  EXPECT_TRUE(absl::IsResourceExhausted(clients_.Connect("bulk", full).status()));
  EXPECT_TRUE(clients_.Connect("bulk").ok());
  first.reset();
  EXPECT_EQ(clients_.ConnectionsOf("CN=bulk,O=Example"), 0u);
}

TEST_F(QuotasTest, ANewQuotaMustNameAPossibleUser) {
  for (const char* const user : {"", "bulk", "CN=bulk,O=Example"}) {
    EXPECT_EQ(CheckNewQuota({.user = user}, {}), absl::OkStatus());
  }
  for (const std::string& user : std::vector<std::string>{
           "User:bulk", "Group:a", "bu*", std::string(kMaxQuotaNameBytes + 1, 'a')}) {
    EXPECT_TRUE(absl::IsInvalidArgument(CheckNewQuota({.user = user}, {}))) << user;
  }
}

TEST_F(QuotasTest, NewClientIdsDoNotEscapeAFullTableOfBuckets) {
  Set({.client_id = ""}, kRate, 1);
  for (size_t i = 0; i <= kMaxTokenBuckets; ++i) clients_.Charge(kRate, {"a", base::StrCat(i)}, 2);
  EXPECT_GT(clients_.PauseNs(kRate, {"a", "new"}), 0);
}

TEST_F(QuotasTest, CountsConnectionsThatAreOlderThanTheQuota) {
  auto first = clients_.Connect("bulk").value();
  Set({.user = ""}, QuotaKey::kConnections, 1);
  EXPECT_TRUE(absl::IsResourceExhausted(clients_.Connect("bulk").status()));
  EXPECT_TRUE(clients_.Connect("shop").ok());
  first.reset();
  EXPECT_TRUE(clients_.Connect("bulk").ok());
}

TEST_F(QuotasTest, StoredBytesAreTheReportsAndTheAppendsSince) {
  Set({.topics = "bulk-"}, QuotaKey::kStoredBytes, 100);
  Set({.topics = "bulk-a"}, QuotaKey::kStoredBytes, 1'000);
  storage_.TakeReport(NodeId(2), {.topics = {{"bulk-", 50}}}, 0);
  const std::vector<UsageReport::Partition> logs = {{GroupId(1), Term(1), 30},
                                                    {GroupId(3), Term(1), 900}};
  EXPECT_EQ(Measure(logs, 0).topics.size(), 2U);
  EXPECT_TRUE(storage_.AdmitAppend("bulk-b", 20).ok());
  EXPECT_FALSE(storage_.AdmitAppend("bulk-a", 1).ok());
  EXPECT_TRUE(storage_.AdmitAppend("bulk", 1'000).ok());
  Measure(logs, StorageQuotas::kFreshMs + 1);
  EXPECT_TRUE(storage_.AdmitAppend("bulk-a", 1).ok()) << "the silent node's report is dropped";
}

TEST_F(QuotasTest, EachCoordinatorAllowsItsShareOfTheGroupBytes) {
  Set({.groups = "bulk-"}, QuotaKey::kGroupBytes, 1'600);
  const auto holding = [](uint64_t bytes) { return [bytes](std::string_view) { return bytes; }; };
  EXPECT_TRUE(storage_.AdmitGroup("bulk-1", holding(99)).ok());
  EXPECT_FALSE(storage_.AdmitGroup("bulk-1", holding(100)).ok());
  EXPECT_TRUE(storage_.AdmitGroup("shop-1", holding(100)).ok());
  storage_.MeasureGroups(holding(50));
  storage_.MeasureGroups(holding(10));
  Measure({});
  EXPECT_EQ(storage_.usage().at(0).used, 800U);
}

TEST_F(QuotasTest, ReadersInDebtGetNothingAndThoseThatWaitedComeFirst) {
  constexpr auto kRefuse = ClientQuotas::InDebt::kRefuse;
  Set({.user = "bulk"}, kRate, 100);
  EXPECT_EQ(clients_.ChargeRead({"bulk"}, 200, kRefuse).pause_ns, kOneSecondNs);
  EXPECT_EQ(clients_.AllowRead({"bulk"}).pause_ns, kOneSecondNs);
  EXPECT_TRUE(clients_.ChargeRead({"bulk"}, 100, kRefuse).refused);
  EXPECT_EQ(clients_.PauseNs(kRate, {"bulk"}), kOneSecondNs) << "a refusal adds no debt";
  EXPECT_EQ(clients_.AllowRead({"shop"}).pause_ns, 0);
  clock_.Advance(kOneSecondNs);
  EXPECT_EQ(clients_.ChargeRead({"bulk"}, 100, kRefuse).pause_ns, 3 * kOneSecondNs);
  EXPECT_EQ(clients_.AllowRead({"bulk"}).pause_ns, kOneSecondNs);
  clock_.Advance(10 * kOneSecondNs);
  EXPECT_EQ(clients_.ChargeRead({"bulk"}, 200, kRefuse).pause_ns, kOneSecondNs)
      << "it is alone again";
}

TEST_F(QuotasTest, APartitionCountsOnceWhileItsLeaderChanges) {
  Set({.topics = "bulk-"}, QuotaKey::kStoredBytes, 100);
  const UsageReport of_old_leader{.topics = {{"bulk-", 70}},
                                  .partitions = std::vector<UsageReport::Partition>{
                                      {GroupId(1), Term(1), 60}, {GroupId(2), Term(1), 10}}};
  storage_.TakeReport(NodeId(2), of_old_leader, 0);
  Measure({{GroupId(1), Term(2), 61}});
  EXPECT_EQ(storage_.usage().at(0).used, 71U);
  storage_.TakeReport(NodeId(2), of_old_leader, 0);
  Measure({});
  EXPECT_EQ(storage_.usage().at(0).used, 71U) << "neither a late report nor a handover changes it";
}

TEST_F(QuotasTest, TombstonesPassAReachedQuotaUntilTheyDoubleTheUsage) {
  constexpr auto kTombstones = StorageQuotas::Append::kTombstones;
  Set({.topics = "bulk-"}, QuotaKey::kStoredBytes, 100);
  Measure({{GroupId(1), Term(1), 5'000'000}});
  EXPECT_FALSE(storage_.AdmitAppend("bulk-a", 1).ok());
  EXPECT_TRUE(storage_.AdmitAppend("bulk-a", 4'999'999, kTombstones).ok());
  EXPECT_TRUE(storage_.AdmitAppend("bulk-a", 1, kTombstones).ok());
  EXPECT_FALSE(storage_.AdmitAppend("bulk-a", 1, kTombstones).ok());
}

TEST_F(QuotasTest, RunningGroupsGrowToTwiceTheirQuota) {
  Set({.groups = "bulk-"}, QuotaKey::kGroupBytes, 32e6);
  const auto grows = [this](uint64_t bytes) {
    const auto meter = [bytes](std::string_view) { return bytes; };
    return storage_.AdmitGroup("bulk-1", meter, base::Claim::kRunning).ok();
  };
  EXPECT_TRUE(grows(3'999'999));
  EXPECT_FALSE(grows(4'000'000));
}

TEST_F(QuotasTest, RemovedQuotasStopApplyingWhileOthersStay) {
  Set({.user = "a"}, kRate, 1);
  Set({.user = "b"}, kRate, 1);
  Set({.topics = "a"}, QuotaKey::kPartitions, 1);
  Set({.topics = "a"}, QuotaKey::kStoredBytes, 1);
  Set({.user = "a"}, kRate, std::nullopt);
  EXPECT_TRUE(clients_.has_rates() && storage_.limits_topics());
  Set({.user = "b"}, kRate, std::nullopt);
  Set({.topics = "a"}, QuotaKey::kStoredBytes, std::nullopt);
  EXPECT_FALSE(clients_.has_rates() || storage_.limits_topics());
}

}  // namespace
}  // namespace cairn::cluster
