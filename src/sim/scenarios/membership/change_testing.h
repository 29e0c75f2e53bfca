// Idle machines with the topic "t", for tests that change its replicas beside a fault. Machine 0 is
// the controller. StepCheck watches every test.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/status_testing.h"
#include "cluster/plan/recovery/voter_notes.h"
#include "log/records.h"
#include "sim/checks/step_check.h"
#include "sim/scenarios/quorums/quorum_testing.h"

namespace cairn::sim {

class ChangeSimTest : public QuorumSimTest {
 protected:
  using Machines = std::vector<size_t>;

  explicit ChangeSimTest(size_t machines = 3) : QuorumSimTest(machines) {}

  void SetUp() override {
    ASSERT_NO_FATAL_FAILURE(QuorumSimTest::SetUp());
    cluster_.OrderAndWait(cluster::ChangeSettings{.controller_voters = 3, .scrub_interval_ms = 0});
    steps_.Start();
  }

  Machine& At(size_t number) { return cluster_.machine(number); }
  void Pass(int64_t seconds) { world_.fabric.RunFor(seconds * kSecond); }

  // With several segments, of which the first has left the tail cache.
  void CreateFilled(const Machines& replicas) {
    cluster::CreateTopic create{.name = "t"};
    create.replication_factor = static_cast<int32_t>(replicas.size());
    create.settings.segment_bytes = 128 << 10;
    create.partitions = {NodesOf(replicas)};
    cluster_.OrderAndWait(create);
    ExpectInPlace();
    for (int i = 0; i < 24; ++i) ASSERT_TRUE(AcceptsWrite());
    ASSERT_TRUE(Within(30, [&] { return WhatIsSaidBy(0) == "said:\n"; })) << WhatIsSaidBy(0);
  }

  std::vector<NodeId> NodesOf(const Machines& numbers) const {
    std::vector<NodeId> nodes;
    for (const size_t number : numbers) nodes.push_back(ids_[number]);
    return nodes;
  }

  std::shared_ptr<const broker::HostedReplica> Leader() {
    for (size_t number = 0; number < cluster_.size(); ++number) {
      const auto hosted =
          At(number).up() ? At(number).node().host().Find(topic()->group(0)) : nullptr;
      if (hosted != nullptr && hosted->replica != nullptr && hosted->serves()) return hosted;
    }
    return nullptr;
  }
  // The machines that vote in "t"; none without a leader.
  Machines Voters() {
    const auto leader = Leader();
    Machines numbers;
    for (size_t number = 0; leader != nullptr && number < ids_.size(); ++number) {
      if (leader->replica->Status().configuration.IsVoter(ids_[number])) numbers.push_back(number);
    }
    return numbers;
  }
  bool GetsVoters(const Machines& numbers, int seconds = 15) {
    return Within(seconds, [&] { return Voters() == numbers; });
  }

  bool AcceptsWrite() {
    for (int attempt = 0; attempt < 10; ++attempt, Pass(1)) {
      const auto leader = Leader();
      if (leader == nullptr) continue;
      log::BatchBuilder builder;
      builder.Add(std::to_string(++records_), std::string(20'000, 'x'), world_.clock.WallMs());
      const auto stored = Await<broker::ProduceResult>([&](const auto& done) {
        leader->partition->Produce(builder.Take(), std::nullopt, done);
      });
      if (stored.ok()) return true;
    }
    return false;
  }

  void SetFactor(int32_t factor) {
    ASSERT_OK(Run(cluster::AlterTopic{.name = "t", .replication_factor = factor}));
  }
  void Reassign(const Machines& replicas) {
    ASSERT_OK(Run(cluster::Reassign{.topic = topic()->number,
                                    .targets = {{PartitionId(0), NodesOf(replicas)}}}));
  }
  void SetState(size_t number, cluster::NodeState state) {
    ASSERT_OK(Run(cluster::SetNodeState{ids_[number], state, 0}));
  }
  void Corrupt(size_t number) { ASSERT_TRUE(At(number).Rot(Machine::Rotting::kBeginning, "/t~")); }

  StepCheck steps_{cluster_};

 private:
  int records_ = 0;
};

}  // namespace cairn::sim
