#include "cluster/membership/gossip_membership.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>

#include "base/strings.h"
#include "env/sim/sim_clock.h"
#include "env/sim/sim_executor.h"
#include "env/sim/sim_file_system.h"
#include "env/sim/sim_network.h"
#include "env/sim/sim_random.h"

namespace cairn::cluster {
namespace {

using testing::Contains;
using testing::ElementsAre;
using testing::IsEmpty;

constexpr int64_t kSecond = 1'000'000'000;

class FakeNode final : public GossipOwner {
 public:
  base::Uuid cluster_id() const override { return cluster; }
  std::string cluster_identity() const override { return identity; }
  NodeId id() const override { return NodeId(1); }
  std::shared_ptr<const MetadataView> metadata() const override { return view; }
  NodeId LeaderOf(GroupId /*group*/) const override { return {}; }
  void Wake() override {}

  // The cluster has a member at that host, which this node keeps calling.
  void Miss(int host) {
    NodeInfo& node = view->metadata.nodes[NodeId(host + 1)];
    node.description = {.name = "absent",
                        .rpc_address = "",
                        .rack = "",
                        .version = "1",
                        .gossip_address = base::StrCat("10.0.0.", host, ":8401")};
  }

  base::Uuid cluster;
  std::string identity;
  std::shared_ptr<MetadataView> view = std::make_shared<MetadataView>();
};

const base::Uuid kProduction = base::Uuid::FromRandom(1, 1);
const base::Uuid kStaging = base::Uuid::FromRandom(2, 2);

// Nodes over the simulated network.
class MembershipTest : public testing::Test {
 protected:
  std::shared_ptr<GossipMembership> Start(int host, std::vector<std::string> join_addresses,
                                          std::vector<std::string> keys = {}) {
    const std::string ip = base::StrCat("10.0.0.", host);
    networks_.push_back(fabric_.AddHost(ip, executor_));
    GossipMembership::Dependencies with;
    with.fs = &fs_;
    with.clock = &clock_;
    with.random = &random_;
    with.network = networks_.back().get();
    with.executor = &executor_;
    with.files = &executor_;
    with.resolve = [](const std::string& name, env::Resolver::Done done) {
      if (name == "first.test") return done(std::vector<std::string>{"10.0.0.250", "10.0.0.1"});
      done(absl::NotFoundError(base::StrCat("no host ", name)));
    };
    MembershipOptions options;
    options.bind_address = ip + ":8401";
    options.description = {
        .name = base::StrCat("n", host), .rpc_address = ip + ":8400", .rack = "r1", .version = "1"};
    options.join_addresses = std::move(join_addresses);
    options.keys = std::move(keys);
    auto membership = GossipMembership::Start(std::move(with), std::move(options));
    EXPECT_TRUE(membership.ok()) << membership.status();
    (*membership)->Attach(&nodes_[host]);
    all_.push_back(*membership);
    return *membership;
  }
  void TearDown() override {
    int ended = 0;
    for (const auto& membership : all_) membership->Stop([&] { ++ended; });
    executor_.RunFor(kSecond);
    EXPECT_EQ(ended, static_cast<int>(all_.size()));
  }
  std::vector<std::string> Alive(GossipMembership& membership) {
    std::vector<std::string> names;
    membership.List([&](absl::StatusOr<std::vector<GossipMember>> members) {
      for (const GossipMember& member : *members) {
        if (member.status == gossip::MemberStatus::kAlive) names.push_back(member.name);
      }
    });
    executor_.RunFor(kSecond / 1000);
    return names;
  }

  env::SimClock clock_;
  env::SimExecutor executor_{clock_};
  env::SimRandom random_{1};
  env::SimNetwork fabric_{clock_, executor_, random_};
  env::SimFileSystem fs_{1};
  std::vector<std::unique_ptr<env::Network>> networks_;
  std::map<int, FakeNode> nodes_;  // by host; in no cluster unless a test says so
  std::vector<std::shared_ptr<GossipMembership>> all_;
};

TEST_F(MembershipTest, NodesFindEachOtherThroughANameOfWhichOneAddressAnswers) {
  const auto first = Start(1, {});
  const auto second = Start(2, {"first.test:8401"});
  const auto third = Start(3, {"10.0.0.2:8401"});
  executor_.RunFor(60 * kSecond);
  for (const auto& membership : {first, second, third}) {
    EXPECT_THAT(Alive(*membership), ElementsAre("n1", "n2", "n3"));
    // No node is in a cluster, so none can let another in.
    EXPECT_THAT(membership->JoinCandidates(), IsEmpty());
  }
}

TEST_F(MembershipTest, ANodeThatStartsLaterIsFoundByThoseThatWait) {
  const auto second = Start(2, {"10.0.0.1:8401"});
  executor_.RunFor(60 * kSecond);
  // Gossip does not answer there, but RPC might.
  EXPECT_THAT(second->JoinCandidates(), ElementsAre("10.0.0.1:8401"));
  Start(1, {});
  executor_.RunFor(60 * kSecond);
  EXPECT_THAT(Alive(*second), ElementsAre("n1", "n2"));
  EXPECT_THAT(second->JoinCandidates(), IsEmpty());
}

TEST_F(MembershipTest, ANodeWithAnotherKeyStaysOutside) {
  const auto first = Start(1, {}, {std::string(32, 'a')});
  const auto second = Start(2, {"10.0.0.1:8401"}, {std::string(32, 'b')});
  executor_.RunFor(60 * kSecond);
  EXPECT_THAT(Alive(*first), ElementsAre("n1"));
  EXPECT_THAT(Alive(*second), ElementsAre("n2"));
}

TEST_F(MembershipTest, TwoClustersDoNotMergeAtAReusedAddress) {
  nodes_[1].cluster = nodes_[2].cluster = kProduction;
  nodes_[3].cluster = nodes_[4].cluster = kStaging;
  nodes_[1].Miss(3);
  const auto production = Start(1, {});
  Start(2, {"10.0.0.1:8401"});
  const auto staging = Start(3, {});
  Start(4, {"10.0.0.3:8401"});
  executor_.RunFor(120 * kSecond);
  EXPECT_THAT(Alive(*production), ElementsAre("n1", "n2"));
  EXPECT_THAT(Alive(*staging), ElementsAre("n3", "n4"));
}

TEST_F(MembershipTest, NewNodesIgnoreAClusterThatCallsThem) {
  nodes_[1].cluster = kProduction;
  nodes_[1].Miss(2);
  const auto production = Start(1, {});
  const auto second = Start(2, {"10.0.0.2:8401", "10.0.0.3:8401"});
  const auto third = Start(3, {"10.0.0.2:8401", "10.0.0.3:8401"});
  executor_.RunFor(120 * kSecond);
  EXPECT_THAT(Alive(*production), ElementsAre("n1"));
  for (const auto& membership : {second, third}) {
    EXPECT_THAT(Alive(*membership), ElementsAre("n2", "n3"));
    EXPECT_THAT(membership->JoinCandidates(), IsEmpty());
  }
}

TEST_F(MembershipTest, ANewNodeFindsTheClusterBehindItsJoinAddress) {
  nodes_[1].cluster = kProduction;
  nodes_[2].identity = "only this side has one";
  Start(1, {});
  const auto second = Start(2, {"10.0.0.1:8401"});
  executor_.RunFor(5 * kSecond);
  EXPECT_THAT(second->JoinCandidates(), ElementsAre("10.0.0.1:8400"));
}

TEST_F(MembershipTest, ANewNodeFollowsAnotherIntoTheClusterThatItForms) {
  Start(1, {});
  const auto second = Start(2, {"10.0.0.1:8401"});
  executor_.RunFor(kSecond);
  nodes_[1].cluster = kProduction;
  executor_.RunFor(2 * kSecond);
  EXPECT_THAT(second->JoinCandidates(), ElementsAre("10.0.0.1:8400"));
}

TEST_F(MembershipTest, AnIdentityDecidesWhereBothSidesHaveOne) {
  nodes_[1].cluster = kProduction;
  nodes_[1].identity = nodes_[2].identity = "production";
  nodes_[3].identity = "staging";
  nodes_[1].Miss(2);
  const auto production = Start(1, {});
  Start(2, {});
  const auto staging = Start(3, {"10.0.0.1:8401"});
  executor_.RunFor(120 * kSecond);
  EXPECT_THAT(Alive(*production), ElementsAre("n1", "n2"));
  EXPECT_THAT(Alive(*staging), ElementsAre("n3"));
}

// A member announces its configured identity until it has read the stored one.
TEST_F(MembershipTest, ANewNodeLearnsThatAnIdentityWasOutdated) {
  nodes_[1].cluster = kProduction;
  nodes_[1].identity = nodes_[2].identity = "staging";
  Start(1, {});
  executor_.RunFor(kSecond / 1000);
  nodes_[1].identity = "production";
  const auto staging = Start(2, {"10.0.0.1:8401"});
  executor_.RunFor(60 * kSecond);
  EXPECT_THAT(staging->JoinCandidates(), ElementsAre("10.0.0.1:8400"));
  EXPECT_THAT(Alive(*staging), ElementsAre("n2"));
}

TEST_F(MembershipTest, AMemberLearnsThatItsJoinAddressBelongsToAnotherCluster) {
  nodes_[1].cluster = kProduction;
  nodes_[2].cluster = kStaging;
  const auto production = Start(1, {});
  const auto staging = Start(2, {"10.0.0.1:8401"});
  executor_.RunFor(60 * kSecond);
  EXPECT_THAT(staging->JoinCandidates(), ElementsAre("10.0.0.1:8400"));
  EXPECT_THAT(Alive(*production), ElementsAre("n1"));
  EXPECT_THAT(Alive(*staging), ElementsAre("n2"));
}

TEST_F(MembershipTest, WhoLeavesIsSeenToHaveLeft) {
  const auto first = Start(1, {});
  const auto second = Start(2, {"10.0.0.1:8401"});
  executor_.RunFor(10 * kSecond);
  bool left = false;
  second->Leave([&] { left = true; });
  executor_.RunFor(3 * kSecond);
  EXPECT_TRUE(left);
  EXPECT_THAT(Alive(*first), ElementsAre("n1"));
  // A lone node has no member to wait for.
  left = false;
  first->Leave([&] { left = true; });
  executor_.RunFor(kSecond / 10);
  EXPECT_TRUE(left);
}

}  // namespace
}  // namespace cairn::cluster
