#include "archive/chain_retention.h"

#include <gtest/gtest.h>

#include "archive/chain_start.h"
#include "archive/object_names.h"
#include "archive/object_testing.h"
#include "archive/tree_owner.h"
#include "env/sim/sim_executor.h"
#include "env/sim/sim_object_store.h"

namespace cairn::archive {
namespace {

class ChainRetentionTest : public testing::Test {
 protected:
  ChainRetentionTest() {
    for (int i = 0; i < 4; ++i) {
      ObjectBuilder builder(TestChain(), end_, end_.index, end_.term, {NodeId(1), 5},
                            std::make_unique<CountingTrail>(""));
      EXPECT_TRUE(builder.Add(TestBatch(end_.offset, end_.index, Term(1), 10, "v")));
      BuiltObject object = builder.Finish();
      end_ = object.summary.end;
      store_.Put(ObjectName(folder_, object.summary.first_offset), std::move(object.content),
                 env::PutMode::kCreate, [](const auto&) {});
    }
    executor_.RunFor(kSecondNs);
  }

  static ChainRetention::LogExtent LogExtent(const ChainEnd& end, uint64_t waiting_bytes = 0) {
    return {.chain_end = end.offset, .chain_bytes = end.bytes, .waiting_bytes = waiting_bytes};
  }
  // Runs retention for a while, and returns the chain's first offset.
  Offset Apply(const log::RetentionPolicy& policy, uint64_t waiting_bytes = 0) {
    for (int i = 0; i < 200; ++i) {
      if (retention_->IsDue(policy, LogExtent(end_, waiting_bytes)))
        retention_->Work(policy, LogExtent(end_, waiting_bytes), [](const auto&) {});
      executor_.RunFor(kSecondNs);
    }
    return *ParseObjectName(folder_, Names(folder_).front());
  }

  std::vector<std::string> Names(const std::string& folder) const {
    std::vector<std::string> names;
    for (const auto& [name, object] : store_.Objects()) {
      if (name.starts_with(folder)) names.push_back(name);
    }
    return names;
  }
  // Simulates a lifecycle rule.
  void RemoveFirst() {
    store_.Delete(Names(folder_).front(), [](const auto&) {});
    executor_.RunFor(kSecondNs);
  }
  std::shared_ptr<ChainRetention> AnotherLeader() {
    return std::make_shared<ChainRetention>(
        ChainRetention::Dependencies{&store_, &clock_,
                                     [](const auto&, auto done) { done(absl::OkStatus()); }},
        folder_);
  }

  env::SimClock clock_;
  env::SimExecutor executor_{clock_};
  env::SimObjectStore store_{executor_};
  const std::string folder_ = ChainFolder(TestChain().cluster, "orders~1", PartitionId(0));
  ChainEnd end_;
  absl::Status leads_;
  const std::shared_ptr<ChainRetention> retention_ = std::make_shared<ChainRetention>(
      ChainRetention::Dependencies{&store_, &clock_,
                                   [this](const auto&, auto done) { done(leads_); }},
      folder_);
};

TEST_F(ChainRetentionTest, KeepsEverythingWithinTheLimits) {
  EXPECT_EQ(Apply({}), Offset(0));
  EXPECT_EQ(Apply({.bytes = 1 << 20}), Offset(0));
}

TEST_F(ChainRetentionTest, ReportsTheRetainedRange) {
  EXPECT_FALSE(retention_->kept(LogExtent(end_)).has_value()) << "nobody has looked yet";
  Apply({});
  const auto all = retention_->kept(LogExtent(end_));
  ASSERT_TRUE(all.has_value());
  EXPECT_EQ(all->start, Offset(0));
  EXPECT_GE(all->bytes, end_.bytes);
  Apply({.bytes = 0});
  const auto last = retention_->kept(LogExtent(end_));
  ASSERT_TRUE(last.has_value());
  EXPECT_EQ(last->start, Offset(30));
  EXPECT_LT(last->bytes, *all->bytes / 2);
}

TEST_F(ChainRetentionTest, AsksNothingWhileNothingChanges) {
  Apply({.bytes = 0});
  executor_.RunFor(3600 * kSecondNs);
  EXPECT_FALSE(retention_->IsDue({.bytes = 0}, LogExtent(end_)));
  ChainEnd next = end_;
  next.offset += 10;
  EXPECT_TRUE(retention_->IsDue({.bytes = 0}, LogExtent(next)));
}

TEST_F(ChainRetentionTest, DeletesExpiredObjectsExceptTheLast) {
  // The records of the second object end with the time 1019 ms.
  const int64_t now_ms = clock_.WallMs();
  EXPECT_EQ(Apply({.ms = now_ms - 1'015}), Offset(40 - 10));
}

TEST_F(ChainRetentionTest, ObjectsWithoutTimestampsExpireByTheTimeOfArchiving) {
  for (int i = 0; i < 2; ++i) {
    log::BatchBuilder records;
    records.Add("k", "v", log::kNoRecordTimestampMs);
    ObjectBuilder builder(TestChain(), end_, end_.index, end_.term, {NodeId(1), clock_.WallMs()},
                          std::make_unique<CountingTrail>(""));
    ASSERT_TRUE(builder.Add(log::MakeBatchEntry(records.Take(), end_.index, Term(1), end_.offset)));
    BuiltObject object = builder.Finish();
    end_ = object.summary.end;
    store_.Put(ObjectName(folder_, object.summary.first_offset), std::move(object.content),
               env::PutMode::kCreate, [](const auto&) {});
  }
  EXPECT_EQ(Apply({.ms = 3'600'000}), Offset(40));
  executor_.RunFor(3600 * kSecondNs);
  EXPECT_EQ(Apply({.ms = 3'600'000}), Offset(41));
}

TEST_F(ChainRetentionTest, DeletedRecordsAdvanceTheStartMarker) {
  EXPECT_EQ(Apply({.deleted_before = Offset(25)}), Offset(20));
  EXPECT_EQ(Names(StartFolder(folder_)),
            std::vector<std::string>{ObjectName(StartFolder(folder_), Offset(25))})
      << "a restore leaves out the records from 20 on, too";
  EXPECT_FALSE(retention_->missing());
  // The last object stays: the next one begins where it ends.
  EXPECT_EQ(Apply({.deleted_before = Offset(50)}), Offset(30));
  EXPECT_EQ(Names(StartFolder(folder_)),
            std::vector<std::string>{ObjectName(StartFolder(folder_), Offset(40))});
  executor_.RunFor(600 * kSecondNs);
  EXPECT_FALSE(retention_->IsDue({.deleted_before = Offset(50)}, LogExtent(end_)));
}

TEST_F(ChainRetentionTest, EnforcesTheSizeLimit) {
  const auto one = static_cast<int64_t>(end_.bytes / 4);
  EXPECT_EQ(Apply({.bytes = 3 * one}), Offset(10));
  // What is not archived yet counts as well.
  EXPECT_EQ(Apply({.bytes = 3 * one}, static_cast<uint64_t>(one)), Offset(20));
  EXPECT_EQ(retention_->removed(), 2u);
}

// An upload that timed out may still arrive.
TEST_F(ChainRetentionTest, KeepsWhatWasWrittenAMomentAgo) {
  const int64_t written_ms = 5;  // as the fixture says
  const auto retention = std::make_shared<ChainRetention>(
      ChainRetention::Dependencies{
          .store = &store_,
          .clock = &clock_,
          .confirm = [](const auto&, auto done) { done(absl::OkStatus()); },
          .least_age_ms = clock_.WallMs() - written_ms + 60'000},
      folder_);
  retention->Work({}, {}, [](const auto&) {});
  executor_.RunFor(50 * kSecondNs);
  EXPECT_FALSE(retention->IsDue({.bytes = 0}, LogExtent(end_)));
  executor_.RunFor(10 * kSecondNs);
  EXPECT_TRUE(retention->IsDue({.bytes = 0}, LogExtent(end_)));
}

TEST_F(ChainRetentionTest, ObjectsDatedInTheFutureExpire) {
  const auto retention = std::make_shared<ChainRetention>(
      ChainRetention::Dependencies{
          .store = &store_,
          .clock = &clock_,
          .confirm = [](const auto&, auto done) { done(absl::OkStatus()); },
          .least_age_ms = 60'000},
      folder_);
  clock_.SetWallMs(5 - 2 * 86'400'000);  // the objects are of the day after tomorrow
  retention->Work({}, {}, [](const auto&) {});
  executor_.RunFor(kSecondNs);
  EXPECT_TRUE(retention->IsDue({.bytes = 0}, LogExtent(end_)));
}

// Partitions of another cluster, restored from the first 35 records here.
class HeirTest : public ChainRetentionTest {
 protected:
  struct Restored {
    std::string folder;
    ChainEnd end;
    std::shared_ptr<ChainRetention> retention;
  };
  // Links a new chain to the old one, and writes an object after the link.
  Restored Restore(const base::Uuid& id) {
    const std::string folder = ChainFolder(heir_, RestoredDirectory("orders", id), PartitionId(0));
    ChainEnd end = end_;
    end.offset = Offset(35);
    end = Put(folder, BuildLink(TestChain(), Offset(0), end, folder_, {}, ""));
    ObjectBuilder builder(TestChain(), end, end.index, end.term, {},
                          std::make_unique<CountingTrail>(""));
    EXPECT_TRUE(builder.Add(TestBatch(end.offset, end.index, Term(1), 10, "v")));
    end = Put(folder, builder.Finish());
    const auto retention = std::make_shared<ChainRetention>(
        ChainRetention::Dependencies{
            .store = &store_,
            .clock = &clock_,
            .confirm = [](const auto&, auto done) { done(absl::OkStatus()); },
            .shares_origin = [this] { return shares_origin_; }},
        folder);
    return {.folder = folder, .end = end, .retention = retention};
  }
  void Retain(const Restored& chain, const log::RetentionPolicy& policy, int seconds) {
    for (int i = 0; i < seconds; ++i) {
      if (chain.retention->IsDue(policy, LogExtent(chain.end))) {
        chain.retention->Work(policy, LogExtent(chain.end), [](const auto&) {});
      }
      executor_.RunFor(kSecondNs);
    }
  }
  void Inherit() {
    MakeHeir(store_, TestChain().cluster, heir_, [&](const auto& who) { EXPECT_EQ(*who, heir_); });
    executor_.RunFor(kSecondNs);
  }
  // Returns the objects of both chains that are left when all records have expired.
  std::vector<std::string> RestoreAndEmpty(const base::Uuid& id) {
    const Restored chain = Restore(id);
    Retain(chain, {.bytes = 0}, 300);
    std::vector<std::string> left;
    for (const auto& [name, object] : store_.Objects()) {
      if (name.starts_with(folder_) || name.starts_with(chain.folder)) left.push_back(name);
    }
    return left;
  }
  ChainEnd Put(const std::string& folder, BuiltObject object) {
    store_.Put(ObjectName(folder, object.summary.first_offset), std::move(object.content),
               env::PutMode::kCreate, [](const auto&) {});
    executor_.RunFor(kSecondNs);
    return object.summary.end;
  }

  const base::Uuid heir_ = base::Uuid::FromRandom(9, 9);
  bool shares_origin_ = false;
};

TEST_F(HeirTest, ASecondCopyLeavesTheInheritedObjectsAlone) {
  Inherit();
  shares_origin_ = true;
  EXPECT_EQ(RestoreAndEmpty(base::Uuid::FromRandom(1, 1)).size(), 4u + 1u);
}

TEST_F(HeirTest, OnlyAnHeirDeletesLinkedObjects) {
  EXPECT_EQ(RestoreAndEmpty(base::Uuid::FromRandom(1, 1)).size(), 4u + 1u);
  Inherit();
  MakeHeir(store_, TestChain().cluster, base::Uuid::FromRandom(7, 7),
           [&](const auto& who) { EXPECT_EQ(*who, heir_) << "the first one wins"; });
  executor_.RunFor(kSecondNs);
  EXPECT_EQ(RestoreAndEmpty(base::Uuid::FromRandom(2, 2)).size(), 1u);
}

TEST_F(HeirTest, ARunningLeaderNoticesTheInheritance) {
  const Restored chain = Restore(base::Uuid::FromRandom(1, 1));
  const log::RetentionPolicy half{.bytes = static_cast<int64_t>(chain.end.bytes / 2)};
  Retain(chain, half, 700);
  EXPECT_EQ(Names(folder_).size(), 4u);
  Inherit();
  Retain(chain, half, 700);
  EXPECT_EQ(Names(folder_).size(), 2u);
  EXPECT_EQ(Names(chain.folder).size(), 2u);
}

TEST_F(HeirTest, ALinkThatExpiresJustAfterTheInheritanceLeavesNoOrphans) {
  const Restored chain = Restore(base::Uuid::FromRandom(1, 1));
  Retain(chain, {}, 10);
  Inherit();
  Retain(chain, {.bytes = 0}, 60);
  EXPECT_EQ(Names(folder_).size(), 0u);
  EXPECT_EQ(Names(chain.folder).size(), 1u);
}

TEST_F(HeirTest, ALinkStaysWhileItsObjectsAreMissing) {
  const Restored chain = Restore(base::Uuid::FromRandom(1, 1));
  Inherit();
  for (const std::string& name : Names(folder_)) store_.Delete(name, [](const auto&) {});
  Retain(chain, {.bytes = 1 << 30}, 700);
  EXPECT_EQ(Names(folder_).size(), 0u);
  EXPECT_EQ(Names(chain.folder).size(), 2u);
}

TEST_F(HeirTest, DetectsACycleOfLinks) {
  const std::string folder =
      ChainFolder(heir_, RestoredDirectory("circle", base::Uuid::FromRandom(3, 3)), PartitionId(0));
  MakeHeir(store_, heir_, heir_, [](const auto&) {});
  Put(folder, BuildLink(TestChain(), Offset(0), {.offset = Offset(9)}, folder, {}, ""));
  const auto retention = std::make_shared<ChainRetention>(
      ChainRetention::Dependencies{&store_, &clock_,
                                   [](const auto&, auto done) { done(absl::OkStatus()); }},
      folder);
  absl::Status status;
  retention->Work({}, {}, [&](const absl::Status& done) { status = done; });
  executor_.RunFor(60 * kSecondNs);
  EXPECT_TRUE(absl::IsDataLoss(status)) << status;
}

TEST_F(ChainRetentionTest, ABeginningThatSomebodyElseRemovedIsMissing) {
  Apply({});
  EXPECT_FALSE(retention_->missing().has_value());
  RemoveFirst();
  auto next = AnotherLeader();
  next->Work({}, {}, [](const auto&) {});
  executor_.RunFor(kSecondNs);
  ASSERT_TRUE(next->missing().has_value());
  EXPECT_EQ(next->missing()->from, Offset(0));
  EXPECT_EQ(next->missing()->to, Offset(10));
  // A leader that stays checks once a day.
  executor_.RunFor(86'400 * kSecondNs);
  Apply({});
  EXPECT_TRUE(retention_->missing().has_value());
  // Somebody accepts the loss.
  PutStartMarker(store_, folder_, Offset(10), [](const auto&) {});
  executor_.RunFor(600 * kSecondNs);
  Apply({});
  EXPECT_FALSE(retention_->missing().has_value());
}

TEST_F(ChainRetentionTest, ALeaderRestoresAMarkerThatWasDeletedWithTheFirstObjects) {
  Apply({});
  RemoveFirst();
  store_.Delete(Names(StartFolder(folder_)).front(), [](const auto&) {});
  executor_.RunFor(86'400 * kSecondNs);
  Apply({});
  ASSERT_TRUE(retention_->missing().has_value());
  EXPECT_EQ(retention_->missing()->from, Offset(0));
}

TEST_F(ChainRetentionTest, WhatRetentionRemovedIsNotMissing) {
  EXPECT_EQ(Apply({.bytes = 0}), Offset(30));
  const auto next = AnotherLeader();
  next->Work({}, {}, [](const auto&) {});
  executor_.RunFor(kSecondNs);
  EXPECT_FALSE(next->missing().has_value());
  EXPECT_EQ(Names(StartFolder(folder_)).size(), 1u) << "one marker is enough";
}

TEST_F(ChainRetentionTest, AChainThatIsGoneIsMissing) {
  Apply({});
  while (!Names(folder_).empty()) RemoveFirst();
  const auto next = AnotherLeader();
  next->Work({}, {}, [](const auto&) {});
  executor_.RunFor(kSecondNs);
  ASSERT_TRUE(next->missing().has_value());
  EXPECT_FALSE(next->missing()->to.has_value());
}

TEST_F(ChainRetentionTest, ReportsAFailedDeletion) {
  Apply({});
  store_.SetFailure(absl::PermissionDeniedError("AccessDenied"));
  Apply({.bytes = 0});
  EXPECT_TRUE(absl::IsPermissionDenied(retention_->removal()));
  store_.SetFailure(absl::OkStatus());
  Apply({.bytes = 0});
  EXPECT_TRUE(retention_->removal().ok());
}

TEST_F(ChainRetentionTest, ARefusalIsForgottenWhenNothingIsToBeRemovedAnyMore) {
  Apply({});
  store_.SetFailure(absl::PermissionDeniedError("AccessDenied"));
  Apply({.bytes = 0});
  store_.SetFailure(absl::OkStatus());
  EXPECT_EQ(Apply({}), Offset(0));
  EXPECT_TRUE(retention_->removal().ok());
}

TEST_F(ChainRetentionTest, OfflineObjectsAreAFaultOnlyWithARetentionLimit) {
  store_.SetOffline(true);
  Apply({});
  EXPECT_TRUE(retention_->removal().ok());

  executor_.RunFor(600 * kSecondNs);
  EXPECT_EQ(Apply({.bytes = 0}), Offset(0));
  EXPECT_TRUE(env::IsOfflineObject(retention_->removal())) << retention_->removal();

  store_.SetOffline(false);
  EXPECT_EQ(Apply({.bytes = 0}), Offset(30));
  EXPECT_TRUE(retention_->removal().ok());
}

TEST_F(ChainRetentionTest, OnlyTheLeaderDeletes) {
  leads_ = absl::UnavailableError("another node leads");
  EXPECT_EQ(Apply({.bytes = 0}), Offset(0));
}

}  // namespace
}  // namespace cairn::archive
