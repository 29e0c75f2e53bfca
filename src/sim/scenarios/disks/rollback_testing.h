// A simulated cluster whose disks and directories can be restored from snapshots.
#pragma once

#include <gtest/gtest.h>

#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/status_testing.h"
#include "cluster/loss/loss_acceptance.h"
#include "consensus/raft/raft_replica.h"
#include "log/records.h"
#include "sim/operators/rollbacks.h"
#include "sim/scenarios/quorums/quorum_testing.h"

namespace cairn::sim {

// The checks of History do not run, because they forbid what a restored sole voter does.
class RollbackTest : public QuorumSimTest {
 protected:
  using Values = std::vector<std::string>;
  using Decisions = std::vector<cluster::LossDecision>;

  explicit RollbackTest(size_t machines = 3) : QuorumSimTest(machines) { looks_ = false; }

  void SetUp() override {
    ASSERT_NO_FATAL_FAILURE(QuorumSimTest::SetUp());
    cluster_.OrderAndWait(cluster::ChangeSettings{
        .grace_ms = 600'000, .controller_voters = 3, .scrub_interval_ms = 0});
  }

  Machine& At(size_t number) { return cluster_.machine(number); }
  void Pass(int64_t seconds) { world_.fabric.RunFor(seconds * kSecond); }

  void CreateOn(const std::vector<size_t>& numbers, broker::TopicSettings settings = {}) {
    cluster::CreateTopic create{.name = "t", .settings = std::move(settings)};
    create.replication_factor = static_cast<int32_t>(numbers.size());
    std::vector<NodeId>& replicas = create.partitions.emplace_back();
    for (const size_t number : numbers) replicas.push_back(ids_[number]);
    cluster_.OrderAndWait(create);
    ExpectInPlace();
    group_ = topic()->group(0);
  }
  void SetFactor(int32_t factor) {
    ASSERT_OK(Run(cluster::AlterTopic{.name = "t", .replication_factor = factor}));
    ASSERT_TRUE(Within(30, [&] { return std::ssize(topic()->partitions[0].replicas) == factor; }));
    ExpectInPlace();
  }

  std::shared_ptr<const broker::HostedReplica> On(size_t number) {
    const auto hosted = At(number).up() ? At(number).node().host().Find(group_) : nullptr;
    return hosted != nullptr && hosted->replica != nullptr ? hosted : nullptr;
  }
  std::optional<size_t> Leader() {
    for (size_t number = 0; number < cluster_.size(); ++number) {
      if (On(number) != nullptr && On(number)->serves()) return number;
    }
    return std::nullopt;
  }
  bool TryWrite(size_t number, const std::string& value) {
    log::BatchBuilder builder;
    builder.Add(value, value, world_.clock.WallMs());
    return Await<broker::ProduceResult>([&](const auto& done) {
             On(number)->partition->Produce(builder.Take(), std::nullopt, done);
           })
        .ok();
  }
  // Returns once the commit indexes and marks are stored on all nodes.
  void Write(const std::string& value) {
    ASSERT_TRUE(Within(30, [&] { return Leader() && TryWrite(*Leader(), value); })) << value;
    Pass(4);
  }
  Values ValuesOn(size_t number) {
    Values values;
    if (On(number) == nullptr) return values;
    const auto log = On(number)->log();
    const auto entries = log->ReadByIndex(log->first_index(), log->end_index(), 1 << 20);
    for (const log::Entry& entry : entries.ok() ? *entries : std::vector<log::Entry>()) {
      for (const char* const known : {"first", "second", "third", "other"}) {
        if (entry.body().find(known) != std::string_view::npos) values.emplace_back(known);
      }
    }
    return values;
  }
  void ExpectHealedWith(const Values& values) {
    EXPECT_TRUE(Within(
        60, [&] { return cluster_.Unsettled(true).empty() && WhatIsSaidBy(0) == "said:\n"; }))
        << cluster_.Unsettled(true) << WhatIsSaidBy(0);
    for (const NodeId node : topic()->partitions[0].replicas) {
      const size_t number = *cluster_.MachineOf(node);
      Within(10, [&] { return ValuesOn(number) == values; });
      EXPECT_EQ(ValuesOn(number), values) << "node " << node.value();
    }
  }

  void Restore(size_t number, const Disk& snapshot) {
    At(number).Insert({.fs = snapshot.fs->KillImage(), .store = snapshot.store->Copy()});
  }
  void RestoreDirectory(size_t number, const Disk& snapshot) {
    const std::string directory = On(number)->log()->options().directory;
    Disk disk = At(number).CopyDisk();
    ASSERT_OK(RestoreTree(*snapshot.fs, *disk.fs, directory));
    At(number).Insert(std::move(disk));
  }
  Decisions Accept(size_t asked, cluster::LossAcceptance::Request request = {}) {
    const auto decisions = Await<Decisions>([&](const auto& done) {
      At(asked).node().loss_acceptance().Accept(std::move(request), done);
    });
    EXPECT_OK(decisions);
    return decisions.value_or(Decisions());
  }
  // Makes the node and its peers forget the marks, as if the snapshot were less than a second old.
  void HideRollback(size_t restored) {
    for (size_t number = 0; number < cluster_.size(); ++number) {
      Disk disk = At(number).CopyDisk();
      ASSERT_OK(disk.store->Apply(std::vector<env::KeyValueStore::Change>{{"history", {}}}));
      At(number).Insert(std::move(disk));
    }
    At(restored).Boot();
  }

  GroupId group_;
};

}  // namespace cairn::sim
