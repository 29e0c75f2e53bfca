#include "rpc/cluster_codec.h"

#include <gtest/gtest.h>

#include "cluster/plan/cluster_testing.h"

namespace cairn::rpc {
namespace {

// Node 3 is draining. The only replica of a partition began there, and is assigned to node 1 now.
class DrainedNodeTest : public testing::Test {
 protected:
  DrainedNodeTest() {
    topic_.number = cluster::TopicNumber(1);
    topic_.partitions.push_back(
        {.replicas = cluster::Ids({1}), .initial = cluster::Ids({3}), .founders = {}});
    metadata_.nodes.at(NodeId(3)).state = cluster::NodeState::kDraining;
    report_.groups[cluster::kControllerGroup].configuration =
        consensus::Configuration::OfVoters(cluster::Ids({1}));
  }

  bool IsShownAsDrained() {
    metadata_.topics.Set(topic_.number, topic_);
    v1::DescribeClusterResponse response;
    response.add_nodes()->set_id(3);
    WriteNodeDetails(metadata_, report_, 0, response);
    return response.nodes(0).drained();
  }

  cluster::Metadata metadata_ = cluster::TestCluster(3);
  cluster::Topic topic_;
  cluster::ClusterReport report_ = {};
};

TEST_F(DrainedNodeTest, ALeaderlessPartitionWithoutARecordReliesOnItsFirstVoters) {
  EXPECT_FALSE(IsShownAsDrained());
}

TEST_F(DrainedNodeTest, ALeaderlessPartitionListsTheVoterThatItReliesOn) {
  metadata_.topics.Set(topic_.number, topic_);
  metadata_.topic_names.Set("orders", topic_.number);
  v1::DescribeClusterResponse response;
  WriteCluster(metadata_, report_, {}, "", response);
  ASSERT_EQ(response.partitions_size(), 1);
  ASSERT_EQ(response.partitions(0).members_size(), 1);
  EXPECT_EQ(response.partitions(0).members(0).node(), 3);
  EXPECT_FALSE(response.partitions(0).members(0).reachable());
}

TEST_F(DrainedNodeTest, ALeaderlessPartitionReliesOnAVoterWhoseChangeIsOpen) {
  topic_.partitions.at(0).recorded = {.voters = cluster::Ids({1}), .changing = cluster::Ids({3})};
  EXPECT_FALSE(IsShownAsDrained());
}

TEST_F(DrainedNodeTest, ARecordWithoutTheNodeShowsThatItIsDrained) {
  topic_.partitions.at(0).recorded = {.voters = cluster::Ids({1})};
  EXPECT_TRUE(IsShownAsDrained());
}

TEST_F(DrainedNodeTest, ALeaderWithoutTheNodeShowsThatItIsDrained) {
  report_.groups[topic_.group(0)].configuration =
      consensus::Configuration::OfVoters(cluster::Ids({1}));
  EXPECT_TRUE(IsShownAsDrained());
}

}  // namespace
}  // namespace cairn::rpc
