// Records that a client has deleted stay deleted: on replicas that were away, and after crashes.
#include <gtest/gtest.h>

#include "cluster/plan/group_id.h"
#include "sim/sim_cluster_testing.h"

namespace cairn::sim {
namespace {

class DeletedRecordsTest : public SimClusterTest {
 protected:
  void DeleteBefore(uint64_t offset) {
    bool deleted = false;
    cluster_.machine(0).node().topics().DeleteRecords(
        {{topic()->number, PartitionId(0), Offset(offset)}},
        [&](const absl::Status& status) { deleted = status.ok(); });
    ASSERT_TRUE(RunUntil([&] { return deleted; }));
  }

  const broker::HostedReplica& On(size_t machine) {
    return *cluster_.machine(machine).node().host().Find(topic()->group(0));
  }
};

TEST_F(DeletedRecordsTest, AReplicaThatWasAwayShowsNoneOfThem) {
  ASSERT_NO_FATAL_FAILURE(CreateTopic());
  ASSERT_NO_FATAL_FAILURE(Produce(5));
  cluster_.machine(2).Crash(false);
  ASSERT_NO_FATAL_FAILURE(Produce(15));
  ASSERT_NO_FATAL_FAILURE(DeleteBefore(18));
  for (const size_t at : {0, 1}) {
    EXPECT_EQ(On(at).partition->log_start(), Offset(18));
    ASSERT_TRUE(RunUntil([&] { return On(at).replica->log()->start_offset() == Offset(18); }));
  }
  cluster_.machine(2).Boot();
  ASSERT_TRUE(RunUntil([&] { return Settled(); })) << cluster_.Unsettled(false);
  EXPECT_EQ(On(2).partition->log_start(), Offset(18));
  EXPECT_TRUE(absl::IsOutOfRange(
      On(2).partition->ReadNow(Offset(17), 1, broker::ReadSource::kDisk).status()));
  EXPECT_EQ(On(2).partition->ReadNow(Offset(18), 1, broker::ReadSource::kDisk)->entries.size(), 1u);
}

TEST_F(DeletedRecordsTest, ANodeThatComesBackShowsNoneOfThem) {
  ASSERT_NO_FATAL_FAILURE(CreateTopic());
  ASSERT_NO_FATAL_FAILURE(Produce(20));
  ASSERT_NO_FATAL_FAILURE(DeleteBefore(3));
  ASSERT_TRUE(RunUntil([&] { return On(2).partition->log_start() == Offset(3); }));
  cluster_.machine(2).Crash(false);
  cluster_.machine(2).Boot();
  ASSERT_TRUE(RunUntil([&] { return Settled(); })) << cluster_.Unsettled(false);
  EXPECT_EQ(On(2).partition->log_start(), Offset(3));
}

TEST_F(DeletedRecordsTest, TheyStayDeletedWhenAllMachinesLosePower) {
  ASSERT_NO_FATAL_FAILURE(CreateTopic());
  ASSERT_NO_FATAL_FAILURE(Produce(10));
  ASSERT_NO_FATAL_FAILURE(DeleteBefore(10));
  for (size_t at = 0; at < cluster_.size(); ++at) cluster_.machine(at).Crash(true);
  for (size_t at = 0; at < cluster_.size(); ++at) cluster_.machine(at).Boot();
  ASSERT_TRUE(RunUntil([&] { return topic() != nullptr && Settled(); }))
      << cluster_.Unsettled(false);
  ASSERT_NO_FATAL_FAILURE(Produce(1));
  for (size_t at = 0; at < cluster_.size(); ++at) {
    ASSERT_TRUE(RunUntil([&] { return On(at).partition->high_watermark() == Offset(11); }));
    EXPECT_EQ(On(at).partition->log_start(), Offset(10));
  }
}

}  // namespace
}  // namespace cairn::sim
