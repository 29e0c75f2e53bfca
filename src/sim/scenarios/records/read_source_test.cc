// A reader's end of the log does not go back when another replica becomes its source.
#include <gtest/gtest.h>

#include <memory>
#include <optional>

#include "sim/sim_cluster_testing.h"

namespace cairn::sim {
namespace {

// Four machines, and a partition with three replicas.
class ReadSourceTest : public SimClusterTest {
 protected:
  ReadSourceTest() : SimClusterTest(1, 4) {}

  static broker::TopicSettingsChange Policy(bool compacted) {
    broker::TopicSettingsChange change;
    change.cleanup_policy = compacted ? broker::kCleanupCompact : broker::kCleanupDelete;
    return change;
  }
  NodeId Replica(size_t index) { return topic()->partitions[0].replicas[index]; }
  Machine& MachineOf(NodeId node) { return cluster_.machine(cluster_.MachineOf(node).value_or(0)); }

  std::shared_ptr<broker::Partition> ReaderAtTheEnd(Machine& machine) {
    auto reader = machine.node().FindPartition("t", PartitionId(0)).value();
    const auto proven = std::make_shared<bool>(false);
    reader->AwaitPlace(broker::LogPlace::End(), broker::EndIs::kProven,
                       [proven](const absl::Status& status) { *proven = status.ok(); });
    EXPECT_TRUE(RunUntil([&] { return *proven; }));
    return reader;
  }

  void SetPolicy(Machine& machine, bool compacted) {
    machine.node().AlterTopic("t", Policy(compacted), std::nullopt, [](const auto&) {});
    ASSERT_TRUE(RunUntil([&] {
      if (const auto hosted = machine.node().host().Find(topic()->group(0))) {
        return hosted->partition->is_compacted() == compacted;
      }
      const auto view = machine.node().metadata();
      return broker::IsCompacted(view->metadata.FindTopic("t")->settings) == compacted;
    }));
  }

  static void ExpectEnd(broker::Partition& reader, Offset end) {
    EXPECT_EQ(reader.high_watermark(), end);
    EXPECT_EQ(reader.ends().readable, end);
    EXPECT_EQ(reader.ReadNow(Offset(), 1, broker::ReadSource::kDisk).value().high_watermark, end);
  }
};

TEST_F(ReadSourceTest, TheEndOfACompactedTopicSurvivesAFailover) {
  CreateTopic(Policy(true));
  Produce(3);
  Machine& leader = MachineOf(Replica(0));
  const auto replica = leader.node().host().Find(topic()->group(0))->replica;
  const auto reader = ReaderAtTheEnd(leader);
  ASSERT_TRUE(replica->Transfer(Replica(1)).ok());
  ASSERT_TRUE(RunUntil([&] { return !replica->is_leader(); }));
  ExpectEnd(*reader, Offset(3));
}

TEST_F(ReadSourceTest, TheEndSurvivesANewCleanupPolicyOnEveryNode) {
  CreateTopic();
  Produce(3);
  for (size_t i = 0; i < cluster_.size(); ++i) {
    SCOPED_TRACE(i);
    for (const bool compacted : {true, false}) {
      const auto reader = ReaderAtTheEnd(cluster_.machine(i));
      SetPolicy(cluster_.machine(i), compacted);
      ExpectEnd(*reader, Offset(3));
    }
  }
}

}  // namespace
}  // namespace cairn::sim
