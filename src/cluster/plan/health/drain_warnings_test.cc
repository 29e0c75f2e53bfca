#include "cluster/plan/health/drain_warnings.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "cluster/plan/cluster_testing.h"

namespace cairn::cluster {
namespace {

std::vector<std::string> WarningsAfterDrain(size_t nodes) {
  Metadata metadata = TestCluster(nodes);
  Create(metadata, "automatic", {Ids({1, 2, 3})}, 0);
  Create(metadata, "fixed", {Ids({1, 2, 3})}, 3);
  Create(metadata, "fixed-too", {Ids({3, 2, 1})}, 3);
  Create(metadata, "pair", {Ids({2, 3})}, 2);
  Do(metadata, SetNodeState{NodeId(3), NodeState::kDraining, 1});
  return DrainWarnings(metadata, NodeId(3));
}

TEST(DrainWarningsTest, NamesTheTopicsThatWillLackReplicas) {
  EXPECT_THAT(WarningsAfterDrain(3),
              testing::ElementsAre(
                  "topic fixed and 1 other need 3 replicas, but the cluster will have 2 active "
                  "nodes; the drain waits until you add a node or lower the replication factor",
                  "topic automatic will have 2 replicas instead of 3 until you add a node"));
}

TEST(DrainWarningsTest, HasNoneWhenEnoughNodesRemain) {
  EXPECT_THAT(WarningsAfterDrain(4), testing::IsEmpty());
}

}  // namespace
}  // namespace cairn::cluster
