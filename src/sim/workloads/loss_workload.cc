// After the other workloads have aged the cluster, two of a partition's three replicas are lost
// while the third is behind. The operator accepts the loss, while the survivor crashes and the
// object store fails. The two are new machines, so that no other topic loses its quorum.
#include <algorithm>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "cluster/loss/loss_acceptance.h"
#include "log/records.h"
#include "sim/checks/last_values.h"
#include "sim/clients/loss_writer.h"
#include "sim/workloads/feature_workload.h"

namespace cairn::sim {
namespace {

// The other workloads leave topics with this prefix alone.
constexpr char kLossTopic[] = "table-loss";
constexpr int64_t kLossStepMs = 120'000;

class LossWorkload final : public FeatureWorkload {
 public:
  using FeatureWorkload::FeatureWorkload;

  void Check() override {
    if (!Arrange()) return;
    LossWriter writer(cluster_, *operator_, group_, Runs(WorkloadKind::kTransactions) ? 3 : 0);
    writer.Run(world_.Between(0, 20));
    LeaveSurvivorBehind();
    Repeat("the majority accepts no write", [&] { return writer.WritePlain(); });
    writer.Run(world_.Between(0, 20));
    world_.fabric.RunFor(world_.Between(0, 7) * kSecond);  // for the archive
    writer.Run(world_.Between(0, 10));
    const Offset read_up_to = cluster_.history().Floor(group_);
    if (world_.Chance(200)) DeleteRecords(read_up_to);
    for (Machine* const machine : doomed_) machine->Retire();
    cluster_.history().Lost(group_);
    survivor_->Boot();
    world_.network.HealAll();
    Recover(writer);
    writer.Run(world_.Between(5, 25));
    writer.CommitAll();
    for (const NodeId node : lost_)
      cluster_.Order(cluster::SetNodeState{node, cluster::NodeState::kDraining, 0});
    ExpectInPlace();
    world_.Expect(1'000, "something is lost", [this] { return cluster_.history().Missing(); });
    for (const Offset from : {cluster_.history().MayBeginAt(group_), read_up_to})
      JudgeReplicas(writer, from);
  }

 private:
  // Unlike a condition of World::Expect, `attempt` may run the simulation.
  void Repeat(const std::string& finding, const std::function<bool()>& attempt) {
    const int64_t end_ms = world_.now_ms() + kLossStepMs;
    while (!world_.failed() && !attempt()) {
      if (world_.now_ms() > end_ms) world_.Find(finding);
      world_.fabric.RunFor(kSecond / 2);
    }
  }

  void ExpectInPlace() {
    world_.Expect(
        kLossStepMs, "the cluster does not settle around the loss",
        [this] { return cluster_.Unsettled(true); }, 200);
  }

  bool Arrange() {
    const std::vector<size_t> machines = cluster_.InService();
    if (machines.size() < 3) return false;
    const size_t first = world_.dice.Below(machines.size());
    survivor_ = &cluster_.machine(machines[first]);
    operator_ = &cluster_.machine(machines[(first + 1) % machines.size()]);
    cluster_.OrderAndWait(cluster::ChangeSettings{{}, {}, {}, {}, {}, true});  // pauses balancing
    for (int i = 0; i < 2; ++i) {
      Machine& machine = *doomed_.emplace_back(&cluster_.Add({operator_->address()}));
      machine.SetRack(survivor_->rack());
      machine.Boot();
    }
    ExpectInPlace();
    if (world_.failed()) return false;
    for (const Machine* const machine : doomed_) lost_.insert(machine->node().id());
    std::vector<NodeId> replicas(lost_.begin(), lost_.end());
    replicas.insert(world_.Chance(500) ? replicas.begin() : replicas.end(), survivor_->node().id());
    cluster::CreateTopic create{.name = kLossTopic, .replication_factor = 3};
    if (Runs(WorkloadKind::kCompaction)) create.settings = broker::Apply({}, TableSettings());
    create.partitions = {replicas};
    cluster_.OrderAndWait(create);
    ExpectInPlace();
    if (world_.failed()) return false;
    group_ = cluster_.Metadata()->metadata.FindTopic(kLossTopic)->group(0);
    const auto controller = operator_->node().controller_replica()->Status().configuration;
    return std::ranges::all_of(doomed_, [&](const Machine* machine) {
      return machine->node().host().All().size() == 1 && !controller.IsVoter(machine->node().id());
    });
  }

  // If it leads, its log ends with a record that the next leader replaces.
  void LeaveSurvivorBehind() {
    for (const Machine* const machine : doomed_)
      world_.network.CutBoth(survivor_->host(), machine->host());
    log::BatchBuilder builder;
    builder.Add("unacknowledged", "value", world_.clock.WallMs());
    survivor_->node().host().Find(group_)->partition->Produce(
        builder.Take(), std::nullopt,
        [](const absl::StatusOr<broker::ProduceResult>& /*result*/) {});
    world_.fabric.RunFor(10 * kMs);
    survivor_->Crash(false);
  }

  void DeleteRecords(Offset before) {
    if (Runs(WorkloadKind::kCompaction)) return;
    cluster_.history().AskedToDelete(group_, before);
    cluster_.OrderAndWait(
        cluster::DeleteRecords{.places = {{cluster::TopicOf(group_), PartitionId(0), before}}});
    cluster_.history().DeletedBefore(group_, before);
  }

  std::optional<cluster::LossDecision> Accept(bool dry_run) {
    const auto decisions =
        AwaitResult<std::vector<cluster::LossDecision>>(world_, [&](const auto& done) {
          operator_->node().loss_acceptance().Accept(
              {.topic = kLossTopic, .without = lost_, .dry_run = dry_run}, done);
        });
    if (!decisions.ok() || decisions->size() != 1 || !decisions->front().continues())
      return std::nullopt;
    return decisions->front();
  }

  void Recover(LossWriter& writer) {
    std::optional<cluster::LossDecision> named;
    Repeat("the loss cannot be accepted", [&] { return (named = Accept(true)) && Accept(false); });
    if (world_.failed()) return;
    writer.NoteLoss(*named);
    if (named->archived_end) world_.coverage.Reached("lost-records-loaded-from-archive");
    if (options_.faults.Has(Fault::kStore) && world_.Chance(300)) {
      world_.After(world_.Between(0, 200), [this] {
        world_.store.SetFailure(absl::UnavailableError("the store is down"));
      });
      world_.After(world_.Between(300, 5'000),
                   [this] { world_.store.SetFailure(absl::OkStatus()); });
    }
    if (options_.faults.Has(Fault::kCrash) && world_.Chance(500)) {
      survivor_->CrashAt(1 + world_.dice.Below(60));
      world_.RunUntil(3'000, [this] { return survivor_->up() ? "up" : ""; });
      survivor_->Crash(false);
      world_.fabric.RunFor(100 * kMs);
      survivor_->Boot();
    }
    Repeat("the partition accepts no write after the loss", [&] { return writer.WritePlain(); });
  }

  void JudgeReplicas(const LossWriter& writer, Offset from) {
    for (const size_t number : cluster_.InService()) {
      if (world_.failed()) return;
      const auto hosted = cluster_.machine(number).node().host().Find(group_);
      if (hosted == nullptr) continue;
      std::set<std::string> keys;
      for (Offset next = from;;) {
        const auto read = hosted->partition->ReadNow(next, SIZE_MAX / 2, broker::ReadSource::kDisk,
                                                     broker::Isolation::kCommitted);
        if (!read.ok()) return world_.Find("after an accepted loss: " + read.status().ToString());
        if (read->entries.empty()) break;
        for (const log::Entry& entry : read->entries) keys.insert(KeyOf(entry.body()));
        next = read->entries.back().header.end_offset();
      }
      writer.Judge(from, keys);
    }
  }

  Machine* operator_ = nullptr;  // serves the operator and the writer
  Machine* survivor_ = nullptr;
  std::vector<Machine*> doomed_;
  std::set<NodeId> lost_;  // their nodes
  GroupId group_;
};

}  // namespace

std::unique_ptr<FeatureWorkload> NewLossWorkload(const RunParts& run) {
  return std::make_unique<LossWorkload>(run);
}

}  // namespace cairn::sim
