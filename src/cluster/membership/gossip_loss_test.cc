// A hundred nodes on a network that loses a third of all packets. Gossip and the peers' connections
// give false alarms again and again, but no node, as controller, would remove a living node.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <cstdio>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "base/strings.h"
#include "cluster/membership/gossip_status.h"
#include "cluster/plan/cluster_testing.h"
#include "cluster/plan/group_id.h"
#include "cluster/plan/placement.h"
#include "cluster/plan/reconcile.h"
#include "env/sim/sim_random.h"
#include "gossip/serf/serf_cluster_testing.h"

namespace cairn::cluster {
namespace {

constexpr size_t kNodes = 100;
constexpr double kLoss = 0.3;
constexpr int64_t kNsPerMs = 1'000'000;
// The same values as in the supervisor and the peers' transport.
constexpr int64_t kPingMs = 1000;
constexpr int64_t kRedialMs = 5000;

// Models when a node last heard another node that pings it every second by TCP. A lost packet is
// sent again after 0.2 s, 0.4 s, … (RFC 6298, with Linux's shortest timeout), and later packets
// wait for it. A connection that is silent for too long is opened again, beginning with 1 s.
class LossyConnection {
 public:
  void Ping(int64_t now_ms, env::SimRandom& random) {
    const bool waits = arrives_ms_ > now_ms;
    if (waits && now_ms - sent_ms_ < kRedialMs) return;
    if (!waits) last_heard_ms_ = arrives_ms_;
    sent_ms_ = arrives_ms_ = now_ms;
    for (int64_t again_ms = waits ? 1000 : 200; random.Below(1000) < 1000 * kLoss; again_ms *= 2) {
      arrives_ms_ += again_ms;
    }
  }
  int64_t LastHeardMs(int64_t now_ms) const {
    return arrives_ms_ <= now_ms ? arrives_ms_ : last_heard_ms_;
  }

 private:
  int64_t sent_ms_ = 0;
  int64_t arrives_ms_ = 0;
  int64_t last_heard_ms_ = 0;
};

class ControllerSerfSimTest : public testing::Test {
 protected:
  // Node i + 1 of the cluster is node i of the gossip.
  void SetUp() override {
    for (size_t i = 0; i < kNodes; ++i) {
      Join(metadata_);
      gossip_.Add(TestNodeName(static_cast<int32_t>(i) + 1));
      if (i > 0) gossip_.Join(i, 0);
      gossip_.RunFor(50 * kNsPerMs);
    }
    std::set<NodeId> all;
    for (const auto& [id, node] : metadata_.nodes) all.insert(id);
    Create(metadata_, "orders", PlaceTopic(metadata_, all, 40, 3).value(), 3);
    RunFor(60);
    started_ms_ = now_ms();
  }

  int64_t now_ms() const { return gossip_.now_ns() / kNsPerMs; }
  void RunFor(int seconds) {
    for (int i = 0; i < seconds; ++i) {
      gossip_.RunFor(kPingMs * kNsPerMs);
      for (size_t from = 0; from < kNodes; ++from) {
        if (from == dead_) continue;
        for (size_t to = 0; to < kNodes; ++to) connections_[from][to].Ping(now_ms(), random_);
      }
    }
  }

  // The controller's input, if node `seer` were the controller.
  Observed SeenBy(size_t seer) {
    Observed observed{.since_ms = started_ms_, .wall_ms = now_ms(), .nodes = {}};
    for (const auto& [id, node] : metadata_.nodes) {
      const size_t number = static_cast<size_t>(id.value()) - 1;
      NodeObservation& seen = observed.nodes[id];
      seen.last_heard_ms =
          number == seer ? now_ms() : connections_[number][seer].LastHeardMs(now_ms());
      seen.reachable = now_ms() - seen.last_heard_ms <= kSilentMs;
      const auto status = gossip_.StatusOf(seer, node.description.name);
      seen.gossip = {.status = ToGossipStatus(status), .since_ms = now_ms()};
      if (number == dead_) continue;
      silent_ += !seen.reachable;
      failed_ += seen.gossip.status == GossipStatus::kFailed;
    }
    for (const auto& [number, topic] : metadata_.topics) {
      for (size_t i = 0; i < topic.partitions.size(); ++i) {
        const auto& replicas = topic.partitions[i].replicas;
        GroupView view{.leader = replicas.front(), .reported_ms = now_ms()};
        view.configuration = consensus::Configuration::OfVoters(replicas);
        for (const NodeId node : replicas) {
          view.members[node] = {.reachable = observed.nodes[node].reachable, .lag_entries = 0};
        }
        observed.groups[topic.group(i)] = std::move(view);
      }
    }
    return observed;
  }

  // Notes the commands that each node would propose if it were the controller now.
  std::vector<std::string> Removals() {
    std::vector<std::string> removals;
    for (size_t seer = 0; seer < kNodes; ++seer) {
      if (seer == dead_) continue;
      for (const Command& command : Reconcile(metadata_, SeenBy(seer), now_ms()).commands) {
        const auto* set = std::get_if<SetReplicas>(&command);
        if (set != nullptr && SameNodes(*set)) continue;  // only the leader changes
        removals.push_back(Encode(command));
      }
    }
    return removals;
  }
  bool SameNodes(const SetReplicas& set) const {
    auto before = metadata_.FindPartition(GroupOf(set.topic, set.partition))->replicas;
    auto after = set.replicas;
    std::sort(before.begin(), before.end());
    std::sort(after.begin(), after.end());
    return before == after;
  }

  static constexpr size_t kNobody = kNodes;
  Metadata metadata_;
  gossip::SerfCluster gossip_{{.seed = 3, .loss = kLoss}};
  env::SimRandom random_{3};
  LossyConnection connections_[kNodes][kNodes];  // indexed by [from][to]
  int64_t started_ms_ = 0;
  size_t dead_ = kNobody;
  size_t silent_ = 0;  // how often a living node did not answer, and counted as failed
  size_t failed_ = 0;
};

TEST_F(ControllerSerfSimTest, TheControllerRemovesNobodyWhoLives) {
  for (int seconds = 0; seconds < 600; seconds += 10) {
    RunFor(10);
    const auto removals = Removals();
    ASSERT_THAT(removals, testing::IsEmpty()) << "after " << seconds << " s";
  }
  std::printf(
      "100 nodes, 30 %% loss, 600 s, seen 60 times by each: living nodes were silent %zu times, "
      "counted as failed %zu times; 0 were removed\n",
      silent_, failed_);
  // The run did have false alarms.
  EXPECT_GT(silent_, 0u);
  EXPECT_GT(failed_, 0u);

  // Every node removes a node that is really dead, after the grace time.
  dead_ = 41;
  gossip_.Kill(dead_);
  RunFor(static_cast<int>(metadata_.settings.grace_ms / 1000) + 30);
  const auto removals = Removals();
  EXPECT_EQ(removals.size(), kNodes - 1);
  const std::string expected =
      Encode(Command(SetNodeState{NodeId(42), NodeState::kDead, now_ms()}));
  EXPECT_THAT(removals, testing::Each(expected));
}

}  // namespace
}  // namespace cairn::cluster
