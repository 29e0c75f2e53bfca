#include "kafka_rpc/topics/replica_list.h"

#include <gtest/gtest.h>

namespace cairn::kafka_rpc {
namespace {

TEST(ReplicaListTest, IncludesTheLeaderAndIsNoLongerThanTheFactor) {
  using Nodes = std::vector<NodeId>;
  const NodeId a(1);
  const NodeId b(2);
  const NodeId c(3);
  const NodeId d(4);
  EXPECT_EQ(ListedReplicas({a, b, c}, b, {c}, 3), (Nodes{a, b, c}));
  EXPECT_EQ(ListedReplicas({a, b, c}, NodeId(), {}, 3), (Nodes{a, b, c}));
  EXPECT_EQ(ListedReplicas({d, b, c}, a, {d}, 3), (Nodes{b, c, a})) << "the leader is moving to d";
  EXPECT_EQ(ListedReplicas({a, b, c}, c, {}, 2), (Nodes{a, c})) << "the factor was lowered";
}

}  // namespace
}  // namespace cairn::kafka_rpc
