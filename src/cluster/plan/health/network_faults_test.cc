#include "cluster/plan/health/network_faults.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "cluster/plan/cluster_testing.h"
#include "cluster/plan/reconcile.h"

namespace cairn::cluster {
namespace {

constexpr int64_t kNowMs = 1'000'000;

// Nodes 1 (a) to 5 (e), all of which the controller hears, and a partition of three replicas.
class NetworkFaultsTest : public testing::Test {
 protected:
  NetworkFaultsTest() : metadata_(TestCluster(5)) {
    const TopicNumber topic = Create(metadata_, "orders", {Ids({2, 3, 4})});
    group_ = metadata_.topics.at(topic).group(0);
    observed_.since_ms = 1;
    for (const NodeId node : Ids({1, 2, 3, 4, 5})) {
      observed_.nodes[node] = {.reachable = true, .last_heard_ms = kNowMs};
    }
    GroupView& view = observed_.groups[group_];
    view.leader = NodeId(2);
    view.reported_ms = kNowMs;
    view.configuration = consensus::Configuration::OfVoters(Ids({2, 3, 4}));
    for (const NodeId node : Ids({2, 3, 4})) {
      view.members[node] = {.reachable = true, .reachable_for_ms = 60'000, .lag_entries = 0};
    }
  }

  void Report(int32_t from, int32_t to, LinkFault fault) {
    observed_.unreached[NodeId(from)].push_back(
        {.node = to, .fault = static_cast<int8_t>(fault), .address = "", .for_ms = 25'000});
  }
  // What `cairn cluster why` prints.
  std::string Why() const {
    std::string text;
    for (const Wait& wait : Reconcile(metadata_, observed_, kNowMs).waits) {
      text += wait.about + ": " + wait.why + "\n";
    }
    return text;
  }

  Metadata metadata_;
  Observed observed_;
  GroupId group_;
};

TEST_F(NetworkFaultsTest, AWholeNetworkIsNotMentioned) { EXPECT_EQ(Why(), ""); }

TEST_F(NetworkFaultsTest, NodesThatDoNotReachEachOtherAreOneLine) {
  Report(2, 3, LinkFault::kSilent);
  Report(3, 2, LinkFault::kSilent);
  observed_.groups[group_].members[NodeId(3)].reachable = false;
  EXPECT_EQ(
      Why(),
      "node 2 (b) and node 3 (c): cannot reach each other at b:8400 and c:8400 for 25 s; 1 replica "
      "falls behind; allow connections between them, and do not stop any other node until then\n");
}

// As a cluster with nodes of an earlier version knows it.
TEST_F(NetworkFaultsTest, WhatALeaderSeesOfItsFollowersIsEnough) {
  observed_.groups[group_].members[NodeId(3)].reachable = false;
  EXPECT_EQ(Why(),
            "node 2 (b) and node 3 (c): cannot reach each other at c:8400; 1 replica falls behind; "
            "allow connections between them, and do not stop any other node until then\n");
}

TEST_F(NetworkFaultsTest, TheNodeThatManyDoNotReachIsTheCause) {
  for (const int32_t other : {2, 4, 5}) {
    Report(3, other, LinkFault::kSilent);
    Report(other, 3, LinkFault::kSilent);
  }
  EXPECT_THAT(Why(), testing::StartsWith("node 3 (c): is cut off from node 2 (b), node 4 (d) and "
                                         "node 5 (e) at "));
  EXPECT_EQ(std::ranges::count(Why(), '\n'), 1);
}

TEST_F(NetworkFaultsTest, SaysWhenOnlySmallPacketsArrive) {
  Report(4, 5, LinkFault::kSmallOnly);
  EXPECT_EQ(Why(),
            "node 4 (d) and node 5 (e): can exchange only small packets at e:8400 for 25 s; large "
            "packets are being dropped: use the same MTU across the network, or allow ICMP\n");
}

TEST_F(NetworkFaultsTest, SaysWhenGossipIsBlocked) {
  metadata_.nodes.at(NodeId(3)).description.gossip_address = "c:8401";
  Report(1, 3, LinkFault::kNoGossip);
  EXPECT_EQ(Why(),
            "node 1 (a) and node 3 (c): cannot exchange gossip, although they can reach each other "
            "at c:8401 for 25 s; allow UDP and TCP\n");
}

TEST_F(NetworkFaultsTest, ASilentNodeIsNotToldAgainByThoseThatMissIt) {
  observed_.nodes[NodeId(3)].reachable = false;
  observed_.groups[group_].members[NodeId(3)].reachable = false;
  Report(2, 3, LinkFault::kSilent);
  Report(4, 3, LinkFault::kSilent);
  EXPECT_THAT(Why(), testing::StartsWith("node 3 (c): has not answered for "));
  EXPECT_EQ(std::ranges::count(Why(), '\n'), 1);
}

}  // namespace
}  // namespace cairn::cluster
