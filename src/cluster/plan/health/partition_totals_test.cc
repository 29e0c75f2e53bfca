#include "cluster/plan/health/partition_totals.h"

#include <gtest/gtest.h>

#include "cluster/plan/toy_cluster_testing.h"

namespace cairn::cluster {
namespace {

TEST(PartitionTotalsTest, AReportFromBeforeItsLeaderWasAwayDoesNotCount) {
  ToyCluster cluster(1);
  cluster.CreateTopicHere("t", 2);
  ASSERT_TRUE(cluster.Settle());
  Observed observed = cluster.View();
  const int64_t later_ms = cluster.now_ms() + 8'000;
  EXPECT_EQ(CountPartitions(cluster.metadata(), observed, later_ms).offline, 0);
  observed.nodes[NodeId(1)].reachable_since_ms = later_ms;
  EXPECT_EQ(CountPartitions(cluster.metadata(), observed, later_ms).offline, 2);
}

}  // namespace
}  // namespace cairn::cluster
