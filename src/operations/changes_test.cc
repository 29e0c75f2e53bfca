// A change has the same effect and the same charge through gRPC and Kafka, and none when it fails.
#include <string>
#include <vector>

#include "security/acl/acl_table.h"
#include "server/acl_rules_testing.h"

namespace cairn::server {
namespace {

class OperationChangesTest : public AclRulesFixture {
 protected:
  // The user may do everything with topics, with a burst of ten partitions that barely refills.
  void LimitMutations(const std::string& user) {
    AddRules({"allow " + user + " all topic *"});
    v1::SetQuotaRequest request;
    request.mutable_entity()->set_user(user);
    (*request.mutable_limits())["controller_mutation_rate"] = 1;
    ASSERT_TRUE(CallAdmin(*super_user_, &AdminStub::SetQuota, request).ok());
  }

  static kafka::CreateTopicsRequest Creation(std::string_view name, int32_t partitions) {
    return {.topics = {{.name = name, .partition_count = partitions}}};
  }
  // Creates a topic with a version that is paused instead of rejected. Returns the pause.
  int PauseMsOf(const std::string& user) {
    const std::string name = "probe-" + std::to_string(++probes_);
    return Open(user)
        ->CallKafka<kafka::CreateTopicsResponse>(Creation(name, 1), 4)
        .at("throttle_ms");
  }

  int probes_ = 0;
};

TEST_F(OperationChangesTest, ARejectedAlterationAddsNoPartitions) {
  AddTopic("orders");
  v1::AlterTopicRequest request;
  request.set_name("orders");
  request.set_partition_count(6);
  request.mutable_settings()->set_segment_bytes(1);
  EXPECT_TRUE(
      absl::IsInvalidArgument(CallAdmin(*super_user_, &AdminStub::AlterTopic, request).status()));
  EXPECT_EQ(DescribeAs(*super_user_, "orders")->topic().partition_count(), 1);
}

TEST_F(OperationChangesTest, OnlyATopicThatIsCreatedCostsQuota) {
  LimitMutations("shop");
  v1::SetQuotaRequest room;
  room.mutable_entity()->set_topics("full-");
  (*room.mutable_limits())["partitions"] = 1;
  ASSERT_TRUE(CallAdmin(*super_user_, &AdminStub::SetQuota, room).ok());
  const auto shop = v1::Admin::NewStub(ChannelOf("shop"));
  const auto kafka = Open("shop");

  // The controller rejects both, after they were charged.
  v1::CreateTopicRequest request;
  request.set_name("full-a");
  request.set_partition_count(500);
  EXPECT_FALSE(CallAdmin(*shop, &AdminStub::CreateTopic, request).ok());
  EXPECT_NE(kafka->CallKafka<kafka::CreateTopicsResponse>(Creation("full-b", 500), 4)
                .at("topics")
                .at(0)
                .at("error"),
            0);
  kafka::CreateTopicsRequest dry_run = Creation("orders", 500);
  dry_run.validate_only = true;
  EXPECT_EQ(
      kafka->CallKafka<kafka::CreateTopicsResponse>(dry_run, 7).at("topics").at(0).at("error"), 0);
  EXPECT_TRUE(absl::IsNotFound(DescribeAs(*shop, "orders").status()));
  EXPECT_EQ(PauseMsOf("shop"), 0);

  // A debt of 90 partitions lasts for 90 seconds.
  EXPECT_GT(
      kafka->CallKafka<kafka::CreateTopicsResponse>(Creation("orders", 100), 4).at("throttle_ms"),
      0);
  constexpr int kThrottlingQuotaExceeded = 89;
  EXPECT_EQ(Open("shop")
                ->CallKafka<kafka::CreateTopicsResponse>(Creation("more", 1), 7)
                .at("topics")
                .at(0)
                .at("error"),
            kThrottlingQuotaExceeded);
}

TEST_F(OperationChangesTest, RulesThatAreReportedAsFailedAreNotStored) {
  std::vector<std::string> names;
  names.reserve(security::kMaxAclRulesOfPrincipal + 1);
  kafka::CreateAclsRequest request;
  for (size_t i = 0; i <= security::kMaxAclRulesOfPrincipal; ++i) {
    request.creations.push_back({.kind = 2,
                                 .resource = names.emplace_back("t" + std::to_string(i)),
                                 .pattern = 3,
                                 .principal = "User:big",
                                 .host = "*",
                                 .operation = 3,
                                 .permission = 3});
  }
  const auto response = Open("admin")->CallKafka<kafka::CreateAclsResponse>(request, 1);
  for (const auto& row : response.at("results")) ASSERT_NE(row.at("error"), 0);
  EXPECT_EQ(CallAdmin(*super_user_, &AdminStub::ListAcls, v1::ListAclsRequest())->acls_size(), 0);
}

TEST_F(OperationChangesTest, ANewPasswordForOneMechanismEndsThatOfBothButNoSeparateOne) {
  const auto admin = Open("admin");
  const auto set = [&](const std::vector<int8_t>& mechanisms, const std::string& salt) {
    const std::string salted(64, 's');
    kafka::AlterUserScramCredentialsRequest request;
    for (const int8_t mechanism : mechanisms) {
      const size_t size = mechanism == 1 ? 32 : 64;
      request.upsertions.push_back({.name = "shop",
                                    .mechanism = mechanism,
                                    .iterations = 4096,
                                    .salt = {salt},
                                    .salted_password = {std::string_view(salted).substr(0, size)}});
    }
    admin->CallKafka<kafka::AlterUserScramCredentialsResponse>(request, 0);
    return CallAdmin(*super_user_, &AdminStub::ListUsers, v1::ListUsersRequest())
        ->users(0)
        .mechanisms_size();
  };
  EXPECT_EQ(set({1, 2}, "one password"), 2);
  EXPECT_EQ(set({2}, "its successor"), 1);
  EXPECT_EQ(set({1}, "a separate one"), 2);
  EXPECT_EQ(set({2}, "another successor"), 2);
}

TEST_F(OperationChangesTest, AFailedChangeOfPasswordsDeletesNone) {
  const std::string salted(32, 's');
  const auto admin = Open("admin");
  kafka::AlterUserScramCredentialsRequest request;
  const auto error = [&] {
    return admin->CallKafka<kafka::AlterUserScramCredentialsResponse>(request, 0)
        .at("results")
        .at(0)
        .at("error");
  };
  request.upsertions.push_back({.name = "shop",
                                .mechanism = 1,
                                .iterations = 4096,
                                .salt = {salted},
                                .salted_password = {salted}});
  ASSERT_EQ(error(), 0);
  request = {.deletions = {{.name = "shop", .mechanism = 1}, {.name = "shop", .mechanism = 2}}};
  EXPECT_NE(error(), 0);
  EXPECT_EQ(CallAdmin(*super_user_, &AdminStub::ListUsers, v1::ListUsersRequest())->users_size(),
            1);
}

}  // namespace
}  // namespace cairn::server
