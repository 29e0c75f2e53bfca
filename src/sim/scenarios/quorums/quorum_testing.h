// Machines under producers and readers, for tests of lost quorums. Machine 0 is never lost.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "cluster/plan/placement.h"
#include "sim/client.h"
#include "sim/sim_cluster_testing.h"
#include "sim/sim_run.h"
#include "sim/workload.h"

namespace cairn::sim {

class QuorumSimTest : public SimClusterTest {
 protected:
  explicit QuorumSimTest(size_t machines = 5, uint64_t seed = 1) : SimClusterTest(seed, machines) {}

  void SetUp() override {
    ASSERT_NO_FATAL_FAILURE(SimClusterTest::SetUp());
    for (size_t i = 0; i < cluster_.size(); ++i) ids_.push_back(cluster_.machine(i).node().id());
    cluster_.OrderAndWait(cluster::DeleteTopic{"default"});
    cluster_.SetLeastTopics(0);
    cluster_.OrderAndWait(cluster::ChangeSettings{{}, kSimGraceMs, 5, {}, {}, true});
  }

  bool Within(int seconds, const std::function<bool()>& done) {
    return world_.RunUntil(
        int64_t{seconds} * 1'000, [&] { return done() ? "" : "not yet"; }, 100);
  }
  void ExpectInPlace() {
    world_.Expect(
        120'000, "not in place", [this] { return cluster_.Unsettled(true); }, 100);
  }
  // Calls `begin` with a callback, and returns what the callback gets.
  template <typename Result, typename Begin>
  absl::StatusOr<Result> Await(Begin begin) {
    const auto result = std::make_shared<std::optional<absl::StatusOr<Result>>>();  // may come late
    begin([result](absl::StatusOr<Result> answer) { *result = std::move(answer); });
    Within(20, [&] { return result->has_value(); });
    return result->value_or(absl::DeadlineExceededError("no answer"));
  }
  absl::Status Run(const cluster::Command& command) {
    return Await<cluster::CommandResult>(
               [&](const auto& done) { cluster_.machine(0).node().commands().Run(command, done); })
        .status();
  }

  // The machines' numbers, for each partition.
  void Create(const std::string& name, const std::vector<std::vector<size_t>>& partitions) {
    cluster::CreateTopic create{.name = name};
    create.replication_factor = static_cast<int32_t>(partitions.front().size());
    for (const std::vector<size_t>& numbers : partitions) {
      std::vector<NodeId>& replicas = create.partitions.emplace_back();
      for (const size_t number : numbers) replicas.push_back(ids_[number]);
    }
    cluster_.OrderAndWait(create);
    ExpectInPlace();
    EXPECT_TRUE(Within(20, [&] { return WhatIsSaidBy(0) == "said:\n"; })) << WhatIsSaidBy(0);
  }
  void StartClients() {
    for (int i = 0; i < 3; ++i)
      workload_.Add(NewProducer(cluster_, workload_, base::StrCat("plain", i), false));
    workload_.Add(NewLinearizableReader(cluster_, workload_, "linearizable"));
    world_.fabric.RunFor(kSecond);
  }
  // Whether clients get new records acknowledged by partition 0 of "t".
  bool WritesWithin(int seconds) {
    world_.fabric.RunFor(kSecond);
    const GroupId group = topic()->group(0);
    const Offset before = cluster_.history().Floor(group);
    return Within(seconds, [&] { return cluster_.history().Floor(group) > before; });
  }
  void ExpectNothingLost() {
    workload_.Stop();
    ExpectInPlace();
    cluster_.history().LookAgain();
    world_.Expect(5'000, "something is lost", [this] { return cluster_.history().Missing(); });
  }
  void Drain(size_t number) {
    cluster_.Order(cluster::SetNodeState{ids_[number], cluster::NodeState::kDraining, 0});
  }
  cluster::NodeInfo InfoOf(size_t number) {
    return *cluster_.Metadata()->metadata.FindNode(ids_[number]);
  }

  std::vector<NodeId> ids_;  // by machine, at the start
  Workload workload_{cluster_};
};

}  // namespace cairn::sim
