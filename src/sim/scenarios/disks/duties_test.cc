// One kind of disk or store operation fails persistently. Each piece of background work either
// still gets done, or `cairn cluster why` names it. Afterwards, all of it gets done.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <functional>
#include <memory>
#include <optional>
#include <ostream>
#include <string>
#include <vector>

#include "base/strings.h"
#include "sim/scenarios/disks/topics_testing.h"

namespace cairn::sim {
namespace {

using StoreRequest = env::SimObjectStore::Request;

// Of the first machine's disk, or of the store; neither for the control.
struct LastingFaultCase {
  std::string name;
  std::optional<Machine::LastingFault> disk = {};
  std::optional<StoreRequest> store = {};
  // The duty that this fault is known to stop, which shows that it has an effect; "": any or none.
  std::string stops = {};

  friend void PrintTo(const LastingFaultCase& fault, std::ostream* out) { *out << fault.name; }
};

class DutiesTest : public TopicsTest, public testing::WithParamInterface<LastingFaultCase> {
 protected:
  struct Work {
    std::string name;
    std::string topic;  // "": the metadata
    std::function<bool()> is_done;
    std::vector<std::string> duties;  // any of them explains why it is not
  };

  void SetUp() override {
    world_.archives = true;
    ASSERT_NO_FATAL_FAILURE(TopicsTest::SetUp());
    for (const char* name : {"sized", "aged", "purged", "gone", "tiered", "table"}) {
      const bool is_table = name == std::string("table");
      broker::TopicSettingsChange settings;
      if (is_table) settings.cleanup_policy = broker::kCleanupCompact;
      ASSERT_NO_FATAL_FAILURE(Create(name, 1, settings));
    }
    ASSERT_NO_FATAL_FAILURE(Create("fresh", 1));
    // Each round becomes an object of the archive.
    for (int round = 0; round < 4; ++round) {
      for (const char* name : {"sized", "aged", "purged", "gone", "tiered"}) {
        ASSERT_NO_FATAL_FAILURE(Fill(name, kRecords / 4));
      }
      world_.fabric.RunFor(5 * kSecond);
    }
    ASSERT_EQ(ObjectsOf("aged"), 4U);
  }

  void SetFault(bool fails) {
    const LastingFaultCase& fault = GetParam();
    cluster_.machine(0).SetLastingFault(fails ? fault.disk : std::nullopt);
    if (!fault.store) return;
    world_.store.SetFailure(*fault.store,
                            fails ? absl::InternalError("simulated") : absl::OkStatus());
  }

  std::vector<Work> MakeWorkDue() {
    const Offset metadata_end = cluster_.Metadata()->applied;
    Alter("sized", {.retention_bytes = kRecordBytes});
    Alter("aged", {.retention_ms = 1'000});
    Alter("tiered", {.local_retention_bytes = kRecordBytes});
    DeleteRecords("purged", Offset(kRecords));
    cluster_.OrderAndWait(cluster::DeleteTopic{"gone"});
    Fill("table", kRecords, "key");
    Fill("fresh", 1);
    for (int64_t change = 1; change <= 64; ++change) {
      Alter("fresh", {.retention_bytes = change << 30});
    }

    const auto shrinks = [this](const char* topic) {
      return [this, topic] { return StoredBytes(0, topic) < kRecords * kRecordBytes / 2; };
    };
    const auto has_snapshot = [this, metadata_end] {
      return cluster_.machine(0).node().controller_replica()->log()->start_offset() > metadata_end;
    };
    return {
        {"size limit", "sized", shrinks("sized"), {"retention"}},
        {"age limit", "aged", shrinks("aged"), {"retention"}},
        {"deleted records", "purged", shrinks("purged"), {"retention"}},
        {"local retention",
         "tiered",
         shrinks("tiered"),
         {"retention", "local_retention", "archiving"}},
        // Compaction waits for the archive.
        {"compaction", "table", shrinks("table"), {"compaction", "archiving"}},
        {"deleted topic",
         "gone",
         [this] { return StoredBytes(0, "gone") == 0; },
         {"replica_removal"}},
        {"metadata snapshot", "", has_snapshot, {"snapshots"}},
        {"upload", "fresh", [this] { return ObjectsOf("fresh") > 0; }, {"archiving"}},
        {"archive's age limit",
         "aged",
         [this] { return ObjectsOf("aged") <= 1; },
         {"archive_retention", "archiving"}},
    };
  }

  size_t ObjectsOf(const std::string& topic) {
    const auto objects = world_.store.Objects();
    return static_cast<size_t>(std::ranges::count_if(objects, [&topic](const auto& object) {
      return object.first.find("/topics/" + topic + "~") != std::string::npos;
    }));
  }

  static bool NamesDuty(const std::string& said, const std::string& duty) {
    return said.find(base::StrCat("background duty \"", duty, "\"")) != std::string::npos;
  }

  // A replica that is closed does no work at all. Only the node's first such partition is named.
  bool NamesClosedReplica(const std::string& said, const std::string& topic) {
    if (topic.empty()) return said.contains("its metadata is frozen");
    if (topic == "gone") return false;
    const auto hosted = cluster_.machine(0).node().host().Find(Find(topic).group(0));
    const bool is_closed = hosted->replica == nullptr || hosted->replica->closed();
    return is_closed && said.contains("it closed partition");
  }

  static constexpr int kRecords = 32;
};

TEST_P(DutiesTest, TheWorkGetsDoneOrIsNamed) {
  SetFault(true);
  const std::vector<Work> all = MakeWorkDue();
  world_.fabric.RunFor(150 * kSecond);

  // A problem must not disappear between two attempts.
  for (int look = 0; look < 10; ++look) {
    const std::string said = WhatIsSaidBy(1);
    for (const Work& work : all) {
      const auto is_named = [&said](const std::string& duty) { return NamesDuty(said, duty); };
      ASSERT_TRUE(work.is_done() || NamesClosedReplica(said, work.topic) ||
                  std::ranges::any_of(work.duties, is_named))
          << work.name << " is not done, but the cluster " << said;
    }
    if (!GetParam().stops.empty()) {
      ASSERT_TRUE(NamesDuty(said, GetParam().stops)) << said;
    }
    const bool is_control = !GetParam().disk && !GetParam().store;
    if (is_control) {
      ASSERT_EQ(said, "said:\n");
    }
    world_.fabric.RunFor(3 * kSecond);
  }

  SetFault(false);
  for (const Work& work : all) EXPECT_TRUE(RunLonger(work.is_done)) << work.name;
  EXPECT_TRUE(RunLonger([this] { return WhatIsSaidBy(1) == "said:\n"; })) << WhatIsSaidBy(1);
}

std::vector<LastingFaultCase> LastingFaults() {
  using env::SimOp;
  const auto disk = [](std::string name, SimOp op, std::string path, std::string stops = "") {
    return LastingFaultCase{.name = std::move(name),
                            .disk = Machine::LastingFault{op, std::move(path)},
                            .stops = std::move(stops)};
  };
  return {
      {.name = "None"},
      // Outside of these paths, the node's test write would report the disk.
      disk("Open", SimOp::kOpen, "/topics/"),
      disk("Create", SimOp::kCreate, "/topics/", "retention"),
      disk("Read", SimOp::kRead, "/topics/"),
      disk("Write", SimOp::kWrite, "/topics/"),
      disk("Sync", SimOp::kSync, "/topics/"),
      disk("Truncate", SimOp::kTruncate, "/topics/"),
      disk("Stat", SimOp::kStat, "/topics/", "replica_removal"),
      disk("List", SimOp::kList, "/topics/", "replica_removal"),
      disk("CreateDir", SimOp::kCreateDir, "/topics/", "compaction"),
      disk("RemoveFile", SimOp::kRemoveFile, "/topics/", "retention"),
      disk("RemoveDir", SimOp::kRemoveDir, "/topics/", "replica_removal"),
      disk("Rename", SimOp::kRename, "/topics/", "retention"),
      disk("SyncDir", SimOp::kSyncDir, "/topics/", "retention"),
      disk("RemoveStore", SimOp::kRemoveFile, ".store", "retention"),
      disk("CreateStore", SimOp::kCreate, ".store", "retention"),
      disk("ReplaceSnapshot", SimOp::kRename, ".snapshot", "snapshots"),
      {.name = "Put", .store = StoreRequest::kPut, .stops = "archiving"},
      {.name = "Get", .store = StoreRequest::kGet},
      {.name = "ListObjects", .store = StoreRequest::kList},
      {.name = "Delete", .store = StoreRequest::kDelete, .stops = "archive_retention"},
  };
}

INSTANTIATE_TEST_SUITE_P(Faults, DutiesTest, testing::ValuesIn(LastingFaults()),
                         [](const auto& fault) { return fault.param.name; });

using DutyReportTest = TopicsTest;

TEST_F(DutyReportTest, ABriefErrorRaisesNothing) {
  ASSERT_NO_FATAL_FAILURE(Create("t", 1));
  ASSERT_NO_FATAL_FAILURE(Fill("t", 20));
  ASSERT_TRUE(RunLonger([this] { return WhatIsSaidBy(0) == "said:\n"; }));
  cluster_.machine(0).FailNext(env::SimOp::kRemoveFile, ".store");
  DeleteRecords("t", Offset(20));
  for (int second = 0; second < 20; ++second) {
    ASSERT_THAT(WhatIsSaidBy(0), testing::Not(testing::HasSubstr("duty")));
    world_.fabric.RunFor(kSecond);
  }
  EXPECT_LT(StoredBytes(0, "t"), kRecordBytes);
}

TEST_F(DutyReportTest, ANodeThatAnswersButReportsNothingIsNamed) {
  ASSERT_TRUE(RunLonger([this] { return WhatIsSaidBy(0) == "said:\n"; }));
  const NodeId controller = cluster_.machine(0).node().LeaderOf(cluster::kControllerGroup);
  const size_t asked = *cluster_.MachineOf(controller);
  Machine& silent = cluster_.machine((asked + 1) % cluster_.size());

  silent.SetControllerLoopHangs(true);
  EXPECT_TRUE(RunUntil([&] { return Says(asked, "has not reported on its duties"); }))
      << WhatIsSaidBy(asked);
  silent.SetControllerLoopHangs(false);
  EXPECT_TRUE(RunUntil([&] { return !Says(asked, "duties"); })) << WhatIsSaidBy(asked);
}

TEST_F(DutyReportTest, ARepairThatKeepsFailingIsNamedUntilItSucceeds) {
  ASSERT_NO_FATAL_FAILURE(Create("t", 1));
  ASSERT_NO_FATAL_FAILURE(Fill("t", 15));
  Machine& rotten = cluster_.machine(2);
  const auto restart = [&] {
    rotten.Crash(false);
    rotten.Boot();
    world_.fabric.RunFor(5 * kSecond);
  };
  restart();  // otherwise the journal would still have the entry
  rotten.SetLastingFault({{env::SimOp::kWrite, "/repair/"}});
  ASSERT_TRUE(rotten.Rot(Machine::Rotting::kFirstEntry, "/t~"));
  restart();
  ASSERT_TRUE(rotten.RotRemains());
  EXPECT_TRUE(RunLonger([&] { return Says(0, "duty \"repair\""); })) << WhatIsSaidBy(0);

  rotten.SetLastingFault(std::nullopt);
  EXPECT_TRUE(RunLonger([&] { return !rotten.RotRemains() && !Says(0, "duty"); }));
}

TEST_F(DutyReportTest, FilesThatCannotBeRemovedStayADutyAfterARestart) {
  for (const char* name : {"purged", "gone"}) {
    ASSERT_NO_FATAL_FAILURE(Create(name, 1));
    ASSERT_NO_FATAL_FAILURE(Fill(name, 20));
  }
  Machine& machine = cluster_.machine(0);
  machine.SetLastingFault({{env::SimOp::kRemoveFile, "00000.store"}});
  DeleteRecords("purged", Offset(20));
  cluster_.OrderAndWait(cluster::DeleteTopic{"gone"});
  const auto names_both = [this] {
    return Says(1, "duty \"retention\"") && Says(1, "duty \"replica_removal\"");
  };
  ASSERT_TRUE(RunLonger(names_both)) << WhatIsSaidBy(1);
  EXPECT_LT(StoredBytes(0, "gone"), 10 * kRecordBytes);

  machine.Crash(false);
  world_.fabric.RunFor(15 * kSecond);  // its report expires
  machine.Boot();
  ASSERT_TRUE(RunLonger([&] { return Settled() && names_both(); })) << WhatIsSaidBy(1);
  EXPECT_TRUE(machine.works());
  EXPECT_FALSE(Says(1, "cannot open")) << WhatIsSaidBy(1);

  machine.SetLastingFault(std::nullopt);
  EXPECT_TRUE(RunLonger([this] { return WhatIsSaidBy(1) == "said:\n"; })) << WhatIsSaidBy(1);
  EXPECT_EQ(StoredBytes(0, "gone"), 0);
  EXPECT_LT(StoredBytes(0, "purged"), kRecordBytes);
}

}  // namespace
}  // namespace cairn::sim
