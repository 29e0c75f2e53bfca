// Three machines in the racks a, b and c, for tests of balancing.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "cluster/node/leadership.h"
#include "cluster/node/reassignments.h"
#include "cluster/plan/balance/balance.h"
#include "sim/sim_cluster_testing.h"

namespace cairn::sim {

class BalanceSimTest : public SimClusterTest {
 protected:
  void SetUp() override {
    for (size_t i = 0; i < cluster_.size(); ++i) cluster_.machine(i).SetRack({"abc"[i]});
    ASSERT_NO_FATAL_FAILURE(SimClusterTest::SetUp());
    ASSERT_TRUE(Within(20, [&] { return InPlace(); }));
    ASSERT_TRUE(Run(cluster::DeleteTopic{"default"}).ok());
    cluster_.SetLeastTopics(0);
  }

  bool Within(int seconds, const std::function<bool()>& done) {
    for (int i = 0; i < 4 * seconds && !done(); ++i) world_.fabric.RunFor(kSecond / 4);
    return done();
  }
  bool InPlace() { return cluster_.Unsettled(true).empty(); }
  Machine& On(int32_t node) { return cluster_.machine(cluster_.MachineOf(NodeId(node)).value()); }

  // Calls `begin` with a callback, and returns the status that the callback gets.
  template <typename Begin>
  absl::Status Await(Begin begin) {
    const auto status = std::make_shared<std::optional<absl::Status>>();  // it may come late
    begin([status](const auto& result) { *status = cluster::Peers::StatusOf(result); });
    RunUntil([&] { return status->has_value(); });
    return status->value_or(absl::DeadlineExceededError("no answer"));
  }
  absl::Status Run(const cluster::Command& command) {
    return Await([&](const auto& done) { On(1).node().commands().Run(command, done); });
  }
  absl::Status Transfer(int32_t partition, NodeId to) {
    return Await([&](const auto& done) {
      On(1).node().leadership().Transfer("t", PartitionId(partition), to, done);
    });
  }
  cluster::BalanceReport Report() {
    const auto report = std::make_shared<cluster::BalanceReport>();
    const absl::Status status = Await([&](const auto& done) {
      On(2).node().reassignments().Report({.preview = true}, [report, done](const auto& result) {
        if (result.ok()) *report = *result;
        done(result);
      });
    });
    EXPECT_TRUE(status.ok()) << status;
    return *report;
  }

  // Creates the topic "t".
  void Create(int32_t partitions, int32_t factor = 0) {
    ASSERT_TRUE(Await([&](const auto& done) {
                  On(1).node().CreateTopic("t", partitions, factor, {}, done);
                }).ok());
    ASSERT_TRUE(Within(20, [&] { return InPlace(); }));
  }
  void Join(const std::string& rack) {
    Machine& machine = cluster_.Add({On(1).address()});
    machine.SetRack(rack);
    machine.Boot();
    ASSERT_TRUE(Within(20, [&] { return InPlace(); }));
  }

  // Of the topic, for the nodes 1, 2, ...
  std::vector<int> Replicas() {
    std::vector<int> counts(cluster_.size());
    for (const cluster::PartitionInfo& partition : topic()->partitions) {
      for (const NodeId node : partition.replicas)
        ++counts.at(static_cast<size_t>(node.value() - 1));
    }
    return counts;
  }
  std::vector<int> Leaders() {
    std::vector<int> counts;
    for (int32_t node = 1; node <= static_cast<int32_t>(cluster_.size()); ++node) {
      int& count = counts.emplace_back();
      for (size_t i = 0; i < topic()->partitions.size(); ++i) {
        if (On(node).node().LeadershipOf(topic()->group(i)).leads_here) ++count;
      }
    }
    return counts;
  }
};

}  // namespace cairn::sim
