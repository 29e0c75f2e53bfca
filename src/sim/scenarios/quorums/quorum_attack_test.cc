// Tries to make an automatic recovery lose or change a committed record (docs/adr/0055). Nodes fall
// silent in the middle of membership changes, are given up, and return around the recovery.
// CAIRN_QUORUM_SEEDS sets the number of seeds.
#include <gtest/gtest.h>

#include <algorithm>
#include <cstdlib>

#include "sim/scenarios/quorums/quorum_testing.h"

namespace cairn::sim {
namespace {

uint64_t QuorumSeeds() {
  const char* const text = std::getenv("CAIRN_QUORUM_SEEDS");
  return text == nullptr ? 8 : std::strtoull(text, nullptr, 10);
}

class QuorumAttack : public QuorumSimTest {
 protected:
  explicit QuorumAttack(uint64_t seed = 1) : QuorumSimTest(6, seed) {}

  // Never machine 0.
  std::vector<size_t> AnyMachines(size_t count) {
    std::vector<size_t> numbers;
    while (numbers.size() < count) {
      const auto number = static_cast<size_t>(world_.Between(1, 5));
      if (!std::ranges::contains(numbers, number)) numbers.push_back(number);
    }
    return numbers;
  }
  bool AnyPartition(const std::function<bool(const cluster::PartitionInfo&)>& test) {
    const auto view = cluster_.Metadata();
    return std::ranges::any_of(view->metadata.topics, [&](const auto& topic) {
      return std::ranges::any_of(topic.second.partitions, test);
    });
  }
  void RunMs(int64_t low, int64_t high) { world_.fabric.RunFor(world_.Between(low, high) * kMs); }

  // Each partition gets its move at a moment of its own, so the faults meet every step.
  void BeginMoves() {
    for (const auto& [number, topic] : cluster_.Metadata()->metadata.topics) {
      for (size_t i = 0; i < topic.partitions.size(); ++i) {
        cluster::Reassign move{.topic = number};
        auto& target = move.targets.emplace_back(cluster::Reassign::Target{
            PartitionId(static_cast<int32_t>(i)), topic.partitions[i].replicas});
        const NodeId to = ids_[AnyMachines(1).front()];
        if (cluster::Contains(target.replicas, to)) continue;
        target.replicas[world_.dice.Below(target.replicas.size())] = to;
        world_.After(world_.Between(0, 2'500), [this, move] { cluster_.Order(move); });
      }
    }
  }
  // From all machines that are not in `together`.
  void Isolate(size_t number, const std::vector<size_t>& together) {
    for (size_t other = 0; other < cluster_.size(); ++other) {
      if (other == number || std::ranges::contains(together, other)) continue;
      world_.network.CutBoth(cluster_.machine(number).host(), cluster_.machine(other).host());
    }
  }
  // Waits for a leader that is about to promote a standby, and cuts the two off from the other
  // voters. Returns them, or nothing if no such moment comes.
  std::vector<size_t> CatchPromotion() {
    std::vector<size_t> pair;
    std::vector<size_t> others;
    const auto caught = [&] {
      for (size_t number = 1; number < cluster_.size(); ++number) {
        for (const auto& replica : cluster_.machine(number).Replicas()) {
          const consensus::ReplicaStatus status = replica->Status();
          if (replica->group() == cluster::kControllerGroup || !replica->serves() ||
              !status.configuration_committed || status.configuration.voter_count() % 2 != 0) {
            continue;
          }
          pair = {number};
          others.clear();
          for (const consensus::Member& member : status.configuration.members()) {
            if (member.node == ids_[number]) continue;
            (status.configuration.IsVoter(member.node) ? others : pair)
                .push_back(*cluster_.MachineOf(member.node));
          }
          if (pair.size() == 2) return "";
        }
      }
      return "not yet";
    };
    if (!world_.RunUntil(3'000, caught, 5)) return {};
    for (const size_t one : pair) {
      for (const size_t other : others)
        world_.network.CutBoth(cluster_.machine(one).host(), cluster_.machine(other).host());
    }
    if (world_.Chance(600)) RunMs(0, 1'000);
    return pair;
  }
  // A node whose power is cut stays off until Return.
  void Silence(const std::vector<size_t>& victims) {
    const bool together = world_.Chance(800);
    for (const size_t number : victims) {
      if (world_.Chance(150)) {
        cluster_.machine(number).Crash(true);
      } else {
        Isolate(number, together ? victims : std::vector<size_t>());
      }
    }
  }
  // With a survivor that has not heard of the recovery, the victims may have a quorum again.
  void Return(const std::vector<size_t>& victims) {
    world_.network.HealAll();
    for (const size_t number : victims) cluster_.machine(number).Boot();
    std::vector<size_t> apart = victims;
    if (world_.Chance(700)) apart.push_back(AnyMachines(1).front());
    for (const size_t number : apart) Isolate(number, apart);
    RunMs(0, 12'000);
    if (world_.Chance(400)) {
      Machine& restarted = cluster_.machine(AnyMachines(1).front());
      restarted.Crash(false);
      restarted.Boot();
      RunMs(0, 3'000);
    }
    world_.network.HealAll();
  }
  // A fenced node leaves. The others are resumed.
  void AwaitOutcome(const std::vector<size_t>& victims) {
    for (const size_t number : victims)
      cluster_.Order(cluster::SetNodeState{ids_[number], cluster::NodeState::kActive, 0});
    for (const size_t number : victims) {
      world_.Expect(
          180'000, "a node neither stays nor leaves",
          [&] {
            const cluster::NodeInfo info = InfoOf(number);
            const bool decided = info.state == cluster::NodeState::kActive || !info.is_member();
            return decided ? "" : WhatIsSaidBy(0);
          },
          500);
      if (!InfoOf(number).is_member()) cluster_.machine(number).Retire();
    }
  }
};

class QuorumAttackTest : public QuorumAttack, public testing::WithParamInterface<uint64_t> {
 protected:
  QuorumAttackTest() : QuorumAttack(GetParam()) {}
};

TEST_P(QuorumAttackTest, NoCommittedRecordIsLostOrChanged) {
  for (const size_t factor : {2U, 3U, 4U}) {
    std::vector<std::vector<size_t>> partitions(factor == 3 ? 3 : 6);
    for (std::vector<size_t>& machines : partitions) machines = AnyMachines(factor);
    Create(base::StrCat("t", factor), partitions);
  }
  StartClients();
  BeginMoves();
  RunMs(0, 2'000);
  std::vector<size_t> victims = world_.Chance(600) ? CatchPromotion() : std::vector<size_t>();
  if (victims.empty()) victims = AnyMachines(world_.Chance(600) ? 2 : 1);
  Silence(victims);
  for (const size_t number : victims) Drain(number);
  const auto is_recovered = [](const cluster::PartitionInfo& partition) {
    return partition.recovery.dropped != NodeId();
  };
  if (world_.Chance(800)) {
    world_.RunUntil(
        2 * kSimGraceMs, [&] { return AnyPartition(is_recovered) ? "" : "not yet"; }, 1);
    RunMs(0, world_.Chance(500) ? 2 : 8'000);
  } else {
    RunMs(kSimGraceMs - 2'000, kSimGraceMs + 2'000);
  }
  Return(victims);
  AwaitOutcome(victims);
  RecordProperty("recovered", AnyPartition(is_recovered));
  ExpectNothingLost();
}

INSTANTIATE_TEST_SUITE_P(Seeds, QuorumAttackTest, testing::Range(uint64_t{1}, QuorumSeeds() + 1));

// Machines 4 and 5 are half of the recorded voters or fewer, but a change that only they have seen
// gives them a quorum. Few random seeds have all of these steps.
class PlannedQuorumAttackTest : public QuorumAttack {
 protected:
  // Hides the change that starts from `voters` voters, and leaves three.
  void Attack(const std::vector<size_t>& from, const std::vector<size_t>& to, size_t voters) {
    Create("t", {from});
    StartClients();
    cluster::Reassign move{.topic = topic()->number};
    auto& target =
        move.targets.emplace_back(cluster::Reassign::Target{PartitionId(0), std::vector<NodeId>()});
    for (const size_t number : to) target.replicas.push_back(ids_[number]);
    cluster_.Order(move);

    const auto is_recorded = [&] {
      const cluster::VoterRecord record = topic()->partitions[0].recorded;
      return record.voters.size() == voters && !record.changing.empty() ? "" : "not yet";
    };
    ASSERT_TRUE(world_.RunUntil(10'000, is_recorded, 1));
    const std::vector<size_t> victims = {4, 5};
    for (const size_t number : victims) Isolate(number, {0, 1, 4, 5});
    const auto has_changed = [this](const auto& replica) {
      return replica->group() == topic()->group(0) &&
             replica->Status().configuration.voter_count() == 3;
    };
    const auto is_changed = [&] {
      return std::ranges::any_of(cluster_.machine(4).Replicas(), has_changed) ? "" : "not yet";
    };
    ASSERT_TRUE(world_.RunUntil(10'000, is_changed, 1));

    for (const size_t number : victims) Isolate(number, victims);
    for (const size_t number : victims) Drain(number);
    ASSERT_TRUE(WritesWithin(10));
    world_.fabric.RunFor(2 * kSimGraceMs * kMs);
    EXPECT_EQ(topic()->partitions[0].recovery.dropped, NodeId());
    world_.network.HealAll();
    AwaitOutcome(victims);
    ExpectNothingLost();
  }
};

TEST_F(PlannedQuorumAttackTest, AHiddenPromotionPreventsARecovery) { Attack({4, 3}, {4, 5}, 2); }

TEST_F(PlannedQuorumAttackTest, AHiddenRemovalPreventsARecovery) {
  Attack({4, 5, 3}, {4, 5, 2}, 4);
}

}  // namespace
}  // namespace cairn::sim
