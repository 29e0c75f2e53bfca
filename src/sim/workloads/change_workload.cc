// An operator changes membership because something is broken: a node is dead, its disk is full or
// fails, or its replica is corrupt. Often the fault is so fresh that no node has noticed it.
//
// It runs on a cluster at rest, after the random faults, so no other fault excuses a step.
// StepCheck judges the quorums. In some runs, the nodes also scrub often during the random faults.
#include <algorithm>
#include <array>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/strings.h"
#include "cluster/plan/placement.h"
#include "log/records.h"
#include "sim/clients/loss_writer.h"
#include "sim/workloads/feature_workload.h"

namespace cairn::sim {
namespace {

constexpr int kChangeRounds = 2;
constexpr int64_t kChangeSettleMs = 180'000;
// Several segments, and more than the tail cache holds.
constexpr int kChangeRecords = 24;
constexpr size_t kChangeRecordBytes = 20'000;
constexpr size_t kMostChangeReplicas = 5;
constexpr int64_t kQuickScrubMs = 20'000;

enum class Breakage : uint8_t { kDead, kFull, kReadOnly, kHangs, kCorrupt };
constexpr std::array kBreakages = {Breakage::kDead,     Breakage::kDead,   Breakage::kFull,
                                   Breakage::kReadOnly, Breakage::kHangs,  Breakage::kCorrupt,
                                   Breakage::kCorrupt,  Breakage::kCorrupt};

class ChangeWorkload final : public FeatureWorkload {
 public:
  explicit ChangeWorkload(const RunParts& run) : FeatureWorkload(run), steps_(run.steps) {}

  void Start() override {
    if (world_.Chance(500))
      cluster_.Order(cluster::ChangeSettings{.scrub_interval_ms = kQuickScrubMs});
  }

  void Check() override {
    if (cluster_.InService().size() < 3) return;
    // Neither may begin a change of its own, or find the corruption early.
    cluster_.OrderAndWait(cluster::ChangeSettings{.balance_paused = true, .scrub_interval_ms = 0});
    for (int round = 0; round < kChangeRounds && !world_.failed(); ++round) RunRound(round);
  }

 private:
  void RunRound(int round) {
    const Breakage breakage = kBreakages[world_.dice.Below(kBreakages.size())];
    // The other workloads leave topics with this prefix alone.
    name_ = base::StrCat("table-change-", round);
    const std::vector<NodeId> replicas = ChooseNodes(breakage == Breakage::kCorrupt ? 2 : 1);
    if (!CreateAndFill(replicas)) return;

    const bool holds_replica = breakage == Breakage::kCorrupt || world_.Chance(700);
    const NodeId broken = holds_replica ? AnyOf(replicas) : ChooseNodes(1).front();
    victim_ = &cluster_.machine(*cluster_.MachineOf(broken));
    Break(breakage);
    steps_.NoteFaultsAtRest();
    if (world_.Chance(300)) Watch(world_.Between(0, 10'000));

    Change(broken, replicas);
    Watch(world_.Chance(200) ? kSimGraceMs + 10'000 : 8'000);
    if (breakage == Breakage::kCorrupt) ExpectRepair();
    Mend();
    ExpectInPlace();
    cluster_.history().Deleted(group_);
    cluster_.OrderAndWait(cluster::DeleteTopic{name_});
  }

  // In random order, and at least `least` of them.
  std::vector<NodeId> ChooseNodes(int64_t least) {
    std::vector<NodeId> nodes;
    for (const size_t number : cluster_.InService()) {
      const Machine& machine = cluster_.machine(number);
      nodes.push_back(&machine == victim_ ? victim_id_ : machine.node().id());
    }
    for (size_t i = nodes.size(); i > 1; --i) std::swap(nodes[i - 1], nodes[world_.dice.Below(i)]);
    const auto most = static_cast<int64_t>(std::min(nodes.size(), kMostChangeReplicas));
    nodes.resize(static_cast<size_t>(world_.Between(least, world_.Chance(700) ? 3 : most)));
    return nodes;
  }
  NodeId AnyOf(const std::vector<NodeId>& nodes) { return nodes[world_.dice.Below(nodes.size())]; }

  void ExpectInPlace() {
    world_.Expect(
        kChangeSettleMs, "the cluster does not settle after a change",
        [this] { return FindUnsettled(); }, 200);
  }
  std::string FindUnsettled() {
    faults_.LookAfterEnded();
    if (std::string why = cluster_.Unsettled(true); !why.empty()) return why;
    const auto view = cluster_.Metadata();
    for (const size_t number : cluster_.InService()) {
      const Machine& machine = cluster_.machine(number);
      const cluster::NodeInfo* const node = view->metadata.FindNode(machine.node().id());
      const bool is_active = node != nullptr && node->state == cluster::NodeState::kActive;
      if (!is_active) return machine.name() + " is not active";
    }
    return "";
  }

  bool CreateAndFill(const std::vector<NodeId>& replicas) {
    cluster::CreateTopic create{.name = name_,
                                .replication_factor = static_cast<int32_t>(replicas.size())};
    create.settings.segment_bytes = 128 << 10;
    create.partitions = {replicas};
    cluster_.OrderAndWait(create);
    ExpectInPlace();
    if (world_.failed()) return false;

    group_ = cluster_.Metadata()->metadata.FindTopic(name_)->group(0);
    const int64_t end_ms = world_.now_ms() + kChangeSettleMs;
    for (int stored = 0, sent = 0; stored < kChangeRecords && !world_.failed(); ++sent) {
      if (Produce(base::StrCat("change-", sent))) ++stored;
      if (world_.now_ms() > end_ms) world_.Find(name_ + " accepts no writes");
    }
    ExpectInPlace();
    // The steps that a returning node has caused are over by then.
    Watch(4'000);
    ExpectInPlace();
    return !world_.failed();
  }

  bool Produce(const std::string& key) {
    for (const size_t number : cluster_.InService()) {
      const auto hosted = cluster_.machine(number).node().host().Find(group_);
      if (hosted == nullptr || hosted->replica == nullptr || !hosted->serves()) continue;
      log::BatchBuilder builder;
      builder.Add(key, std::string(kChangeRecordBytes, 'x'), world_.clock.WallMs());
      return AwaitResult<broker::ProduceResult>(world_,
                                                [&](const auto& done) {
                                                  hosted->partition->Produce(builder.Take(),
                                                                             std::nullopt, done);
                                                })
          .ok();
    }
    world_.fabric.RunFor(kSecond / 10);
    return false;
  }

  void Break(Breakage breakage) {
    world_.Note(base::StrCat("before a change, ", victim_->name(), " gets breakage ",
                             static_cast<int>(breakage)));
    victim_id_ = victim_->node().id();
    switch (breakage) {
      case Breakage::kDead:
        return victim_->Crash(world_.Chance(500));
      case Breakage::kFull:
        return victim_->SetFreeBytes(world_.dice.Below(consensus::kReservedFreeBytes));
      case Breakage::kReadOnly:
        return victim_->SetReadOnly(true);
      case Breakage::kHangs:
        return victim_->SetHangs(true);
      case Breakage::kCorrupt:
        if (victim_->Rot(Machine::Rotting::kBeginning, base::StrCat("/", name_, "~"))) {
          world_.coverage.Reached("change-beside-rot");
        }
    }
  }

  void Change(NodeId broken, const std::vector<NodeId>& replicas) {
    const auto drain = [](NodeId node) {
      return cluster::SetNodeState{node, cluster::NodeState::kDraining, 0};
    };
    const auto reassign = [this](std::vector<NodeId> nodes) {
      return cluster::Reassign{.topic = cluster::TopicOf(group_),
                               .targets = {{PartitionId(0), std::move(nodes)}}};
    };
    switch (world_.dice.Below(6)) {
      case 0:
        return Submit(drain(broken));
      case 1:
        return Submit(drain(AnyOf(replicas)));
      case 2:
        return Submit(cluster::AlterTopic{
            .name = name_, .replication_factor = static_cast<int32_t>(ChooseNodes(1).size())});
      case 3:
        return Submit(reassign(ChooseNodes(1)));
      case 4: {
        // The broken node stays, and its partners are exchanged or deleted.
        std::vector<NodeId> nodes = ChooseNodes(3);
        std::erase_if(nodes, [&](NodeId node) {
          return node == broken || cluster::Contains(replicas, node);
        });
        nodes.insert(nodes.begin(), broken);
        nodes.resize(std::min<size_t>(nodes.size(), 2));
        return Submit(reassign(std::move(nodes)));
      }
      default: {
        std::vector<NodeId> nodes = {AnyOf(replicas)};
        if (nodes.front() != broken) nodes.push_back(broken);
        return Submit(reassign(std::move(nodes)));
      }
    }
  }

  // Through a healthy node. The controller may reject the change, or be the broken node itself.
  void Submit(const cluster::Command& command) {
    world_.Note("the operator asks for " + cluster::Encode(command));
    const std::vector<size_t> numbers = cluster_.InService();
    const bool is_first_broken = &cluster_.machine(numbers.front()) == victim_;
    cluster::Node& node = cluster_.machine(numbers[is_first_broken ? 1 : 0]).node();
    const auto result = AwaitResult<cluster::CommandResult>(world_, [&](const auto& done) {
      node.commands().Run(command, cluster::CommitOptions(), done);
    });
    if (!result.ok()) world_.Note("the change has failed: " + result.status().ToString());
  }

  void Watch(int64_t ms) {
    world_.RunUntil(
        ms,
        [this] {
          JudgeCopies();
          return std::string("not over");
        },
        100);
  }

  // Only the victim has corrupt entries.
  void JudgeCopies() {
    if (victim_ == nullptr || !victim_->RotRemains()) return;
    const auto has_intact_copy = [this](size_t number) {
      const Machine& machine = cluster_.machine(number);
      return &machine != victim_ && machine.up() && machine.node().host().Holds(group_);
    };
    if (std::ranges::any_of(cluster_.InService(), has_intact_copy)) return;
    world_.Find(base::StrCat("a planned step has deleted the last intact copy of ", name_, ": ",
                             victim_->name(), " has a corrupt one"));
  }

  // Whatever the change has not read, scrubbing finds. The change is still in force.
  void ExpectRepair() {
    if (victim_->RotRemains()) world_.coverage.Reached("rot-scrubbed");
    cluster_.OrderAndWait(cluster::ChangeSettings{.scrub_interval_ms = kQuickScrubMs});
    world_.Expect(
        4 * kQuickScrubMs, "a corrupt replica is not repaired during a change",
        [this] {
          JudgeCopies();
          return victim_->RotRemains() ? victim_->name() + " has a flipped bit" : "";
        },
        200);
    cluster_.OrderAndWait(cluster::ChangeSettings{.scrub_interval_ms = 0});
  }

  // The operator also takes back a drain that has not ended.
  void Mend() {
    victim_->SetFreeBytes(UINT64_MAX);
    victim_->SetReadOnly(false);
    victim_->SetHangs(false);
    if (!victim_->up()) victim_->Boot();
    victim_ = nullptr;

    Watch(3'000);
    const auto view = cluster_.Metadata();
    for (const auto& [id, node] : view->metadata.nodes) {
      if (node.state != cluster::NodeState::kDraining) continue;
      cluster_.Order(cluster::SetNodeState{id, cluster::NodeState::kActive, 0});
    }
  }

  StepCheck& steps_;
  std::string name_;  // of the round's topic
  GroupId group_;
  Machine* victim_ = nullptr;  // null: nothing is broken
  NodeId victim_id_;
};

}  // namespace

std::unique_ptr<FeatureWorkload> NewChangeWorkload(const RunParts& run) {
  return std::make_unique<ChangeWorkload>(run);
}

}  // namespace cairn::sim
