#include "sim/operators/operators.h"

#include <algorithm>
#include <utility>

#include "base/strings.h"
#include "cluster/plan/command.h"
#include "consensus/raft/raft_replica.h"
#include "env/random_uuid.h"
#include "sim/operators/restored_topic.h"
#include "sim/workload.h"

namespace cairn::sim {
namespace {

// The most machines that operators add to those at the start.
constexpr size_t kMostMore = 3;
// The least number of active nodes that a drain leaves.
constexpr size_t kLeastActive = 3;
// How often it is tried to remove a node that is being drained.
constexpr int kRemoveTries = 60;
// The grace time of a run is 20 s.
constexpr int64_t kLeastAwayMs = 22'000;
constexpr int64_t kMostAwayMs = 60'000;
constexpr size_t kMostCopies = 4;

const auto kIgnore = [](const absl::StatusOr<cluster::CommandResult>&) {};

bool IsSoleVoterSomewhere(const Machine& machine) {
  return std::ranges::any_of(machine.Replicas(), [&](const auto& replica) {
    return replica->Status().configuration.IsSoleVoter(machine.node().id());
  });
}

bool HasMemberNamed(const cluster::Metadata& metadata, const std::string& name) {
  return std::ranges::any_of(metadata.nodes, [&](const auto& node) {
    return node.second.is_member() && node.second.description.name == name;
  });
}

}  // namespace

// ---- machines come and go ----

void Operators::Scale() {
  const std::vector<size_t> machines = cluster_.InService();
  if (machines.size() >= usual_ + kMostMore || world_.Chance(500)) return Drain();
  // A node that lost its disk may have founded a cluster before the others were back. It gives way
  // to them, but not when another node has joined it.
  if (faults_.losing()) return;
  Machine& fresh = cluster_.Add({});
  world_.Note("a machine more: " + fresh.name());
  TellWhereOthersAre(cluster_.size() - 1);
  fresh.Boot();
}

void Operators::Drain() {
  const auto view = cluster_.Metadata();
  const auto through = cluster_.AnyWorking();
  if (view == nullptr || !through || faults_.losing()) return;
  for (const auto& [id, node] : view->metadata.nodes) {
    if (node.state != cluster::NodeState::kDraining) continue;
    if (!world_.Chance(500)) return;
    world_.Note(base::StrCat("take back node ", id.value()));
    cluster_.machine(*through).node().commands().Run(
        cluster::SetNodeState{.node = id, .state = cluster::NodeState::kActive, .time_ms = 0},
        kIgnore);
    return;
  }
  if (view->metadata.node_count(cluster::NodeState::kActive) <= kLeastActive) return;
  const auto victim = cluster_.AnyWorking();
  const NodeId id = cluster_.machine(*victim).node().id();
  world_.Note(base::StrCat("drain node ", id.value()));
  cluster_.machine(*through).node().commands().Run(
      cluster::SetNodeState{.node = id, .state = cluster::NodeState::kDraining, .time_ms = 0},
      kIgnore);
  if (faults_.set().Has(Fault::kScale)) Remove(id, kRemoveTries);
}

// As `cairn cluster remove`, again until it is done.
void Operators::Remove(NodeId node, int tries) {
  faults_.Later(500, 3'000, [this, node, tries] {
    const auto view = cluster_.Metadata();
    const cluster::NodeInfo* info = view == nullptr ? nullptr : view->metadata.FindNode(node);
    const bool over = info != nullptr && info->state != cluster::NodeState::kDraining;
    if (over || tries == 0) return;
    if (const auto through = cluster_.AnyWorking()) {
      cluster_.machine(*through).node().commands().Run(
          cluster::RemoveNode{.node = node, .time_ms = 0}, kIgnore);
    }
    Remove(node, tries - 1);
  });
}

void Operators::LookAfterEnded() {
  if (pair_) EndCopy();
  const auto view = cluster_.Metadata();
  if (view == nullptr) return;
  for (const size_t i : cluster_.InService()) {
    Machine& machine = cluster_.machine(i);
    if (machine.ended() == cluster::NodeEnd::kOtherCluster) machine.Retire();
    if (!machine.works()) continue;
    if (faults_.healed() && IsStranded(machine)) {
      world_.Note(machine.name() + " restarts with the current addresses");
      machine.Crash(false);
      TellWhereOthersAre(i);
      machine.Boot();
      continue;
    }
    if (!cluster_.Belongs(machine)) continue;
    if (machine.node().id().value() != 0) lost_.erase(i);
    const auto* info = view->metadata.FindNode(machine.node().id());
    if (info == nullptr || info->is_member()) continue;
    OnRemoved(i);
  }
}

void Operators::OnRemoved(size_t number) {
  Machine& machine = cluster_.machine(number);
  if (restored_.contains(number)) {
    // The node has to learn by itself that it is no member any more.
    if (!machine.ended()) return;
    restored_.erase(number);
    return machine.Retire();
  }
  if (faults_.set().Has(Fault::kScale) && cluster_.InService().size() > kLeastActive &&
      world_.Chance(600)) {
    world_.Note("a machine less: " + machine.name());
    return machine.Retire();
  }
  machine.Wipe();
  // Only a member is taken back without join addresses.
  machine.SetFounding(Machine::Founding::kNever);
  machine.Boot();
}

void Operators::KeepOff(size_t number) {
  kept_off_.insert(number);
  faults_.Later(kLeastAwayMs, kMostAwayMs, [this, number] {
    kept_off_.erase(number);
    faults_.Restart(number, 0, 1'000);
  });
}

// ---- other addresses ----

void Operators::Move() {
  std::vector<size_t> machines = cluster_.InService();
  std::erase_if(machines, [this](size_t number) { return lost_.contains(number); });
  if (machines.empty()) return;
  for (size_t i = machines.size(); i > 1; --i) {
    std::swap(machines[i - 1], machines[world_.dice.Below(i)]);
  }
  const uint64_t how = world_.dice.Below(10);
  if (how < 6) {
    machines.resize(1);
  } else if (how < 8) {
    machines.resize(std::min<size_t>(2, machines.size()));
  }
  std::vector<std::string> hosts;
  hosts.reserve(machines.size());
  const bool swap = machines.size() > 1 && world_.Chance(500);
  for (const size_t number : machines) {
    hosts.push_back(swap ? cluster_.machine(number).host() : cluster_.NewHost());
  }
  std::rotate(hosts.begin(), hosts.begin() + 1, hosts.end());
  Relocate(machines, hosts);
}

void Operators::Relocate(const std::vector<size_t>& numbers,
                         const std::vector<std::string>& hosts) {
  for (const size_t number : numbers) faults_.PowerCut(number);
  for (size_t i = 0; i < numbers.size(); ++i) {
    Machine& machine = cluster_.machine(numbers[i]);
    machine.SetHost(hosts[i]);
    world_.Note(base::StrCat(machine.name(), " moves to ", hosts[i]));
  }
  for (const size_t number : numbers) {
    TellWhereOthersAre(number);
    faults_.Restart(number, 100, 8'000);
  }
}

// The node that moved last gets the addresses of all others, which find each other through it.
void Operators::TellWhereOthersAre(size_t number) {
  std::vector<std::string> addresses;
  for (const size_t other : cluster_.InService()) {
    // A node that joins the short-lived installation stays its member.
    if (other == number || other == installation_) continue;
    addresses.push_back(cluster_.machine(other).address());
  }
  cluster_.machine(number).Tell(std::move(addresses));
  cluster_.machine(number).SetFounding(Machine::Founding::kNever);
}

// Whether the node has not joined, and no machine is at any of its join addresses. A real node
// hears of the new addresses through gossip, which is not simulated.
bool Operators::IsStranded(const Machine& machine) const {
  const std::vector<std::string>& addresses = machine.join_addresses();
  const bool has_joined =
      cluster_.Belongs(machine) && machine.node().controller_replica() != nullptr;
  if (addresses.empty() || has_joined) return false;
  return std::ranges::none_of(cluster_.InService(), [&](size_t other) {
    return std::ranges::contains(addresses, cluster_.machine(other).address());
  });
}

// ---- data directories ----

bool Operators::IsDraining(NodeId node) const {
  const auto view = cluster_.Metadata();
  const auto* info = view == nullptr ? nullptr : view->metadata.FindNode(node);
  return info != nullptr && info->state == cluster::NodeState::kDraining;
}

void Operators::ForgetFlags(size_t number) {
  lost_.insert(number);
  cluster_.machine(number).SetFounding(world_.Chance(500) ? Machine::Founding::kBootstrap
                                                          : Machine::Founding::kAlone);
}

bool Operators::Copy(size_t number) {
  if (pair_) return false;
  Machine& original = cluster_.machine(number);
  original.CrashAt(0);
  original.NoteCopyRuns();
  Machine& copy = cluster_.Add({});
  copy.SetHost(cluster_.NewHost());
  copy.SetRack(original.rack());
  copy.Tell(original.join_addresses());
  copy.Insert(original.CopyDisk());
  world_.Note(base::StrCat(copy.name(), " starts with a copy of the disk of ", original.name()));
  pair_ = Pair{.original = number, .copy = cluster_.size() - 1};
  copy.Boot();
  return true;
}

// The machine that ended by itself is of no use any more.
void Operators::EndCopy() {
  for (const size_t number : {pair_->original, pair_->copy}) {
    Machine& machine = cluster_.machine(number);
    if (machine.ended() != cluster::NodeEnd::kCopied) continue;
    machine.Retire();
    return pair_.reset();
  }
}

// If both still run, the copy has to go. A copy that has outlived the original is the node.
void Operators::BeforeCrash(size_t number) {
  if (pair_) EndCopy();
  if (!pair_ || (pair_->original != number && pair_->copy != number)) return;
  cluster_.machine(pair_->copy).Retire();
  pair_.reset();
}

void Operators::Restore() {
  const auto view = cluster_.Metadata();
  for (auto& [node, disk] : copies_) {
    const auto* info = view == nullptr ? nullptr : view->metadata.FindNode(node);
    if (info == nullptr || info->is_member()) continue;
    const std::vector<size_t> machines = cluster_.InService();
    Machine& machine =
        cluster_.Add({cluster_.machine(machines[world_.dice.Below(machines.size())]).address()});
    machine.Insert(std::move(disk));
    restored_.insert(cluster_.size() - 1);
    world_.Note(base::StrCat(machine.name(), " starts as the removed node ", node.value()));
    copies_.erase(node);
    return machine.Boot();
  }
  const auto number = cluster_.AnyWorking();
  if (!number || copies_.size() >= kMostCopies) return;
  const Machine& machine = cluster_.machine(*number);
  // The copy of a sole voter elects itself before it meets a peer (docs/adr/0087).
  if (machine.rotten() || IsSoleVoterSomewhere(machine)) return;
  copies_[machine.node().id()] = machine.CopyDisk();
}

void Operators::InsertOldVolume() {
  if (!old_volume_) return MakeOldVolume();
  // A node without a cluster ID cannot tell the two clusters apart, and may join either.
  for (const size_t other : cluster_.InService()) {
    if (cluster_.machine(other).works() && cluster_.machine(other).node().cluster_id().is_nil())
      return;
  }
  Machine& machine = cluster_.Add({});
  machine.Insert({.fs = old_volume_->fs->KillImage(), .store = old_volume_->store->Copy()});
  TellWhereOthersAre(cluster_.size() - 1);
  world_.Note(base::StrCat(machine.name(), " starts with the volume of another cluster"));
  machine.Boot();
}

// Makes the volume of a short-lived installation of one node.
void Operators::MakeOldVolume() {
  if (installation_) return;
  Machine& machine = cluster_.Add({});
  installation_ = cluster_.size() - 1;
  machine.SetFounding(Machine::Founding::kAlone);
  machine.Boot();
  faults_.Later(3'000, 5'000, [this, &machine] {
    if (!machine.works() || cluster_.Belongs(machine)) return Heal();
    machine.node().CreateTopic("old", 1, 0, {}, [](const absl::StatusOr<broker::TopicInfo>&) {});
    faults_.Later(1'000, 2'000, [this, &machine] {
      const bool used = machine.works() && !cluster_.Belongs(machine) &&
                        machine.node().metadata()->metadata.FindTopic("old") != nullptr;
      if (used) old_volume_ = machine.CopyDisk();
      Heal();
    });
  });
}

void Operators::Heal() {
  if (!installation_) return;
  Machine& machine = cluster_.machine(*installation_);
  installation_.reset();
  // It may have given way and joined. Only Faults::Lose decides when a member may lose its disk.
  const auto view = cluster_.Metadata();
  if (view == nullptr || !HasMemberNamed(view->metadata, machine.name())) machine.Retire();
}

// ---- topics ----

void Operators::MakeTopics() {
  if (world_.archives && world_.Chance(400)) return RestoreTopic();
  const auto through = cluster_.AnyWorking();
  if (!through) return;
  const std::string prefix = base::StrCat("temporary-many-", next_topics_++, "-");
  const int64_t topics = world_.Between(2, 8);
  for (int64_t i = 0; i < topics; ++i) {
    cluster_.machine(*through).node().CreateTopic(base::StrCat(prefix, i),
                                                  static_cast<int32_t>(world_.Between(1, 6)), 0, {},
                                                  [](const absl::StatusOr<broker::TopicInfo>&) {});
  }
  faults_.Later(1'000, 20'000, [this, prefix] { DeleteTopics(prefix); });
}

void Operators::RestoreTopic() {
  const auto through = cluster_.AnyWorking();
  const auto view = cluster_.Metadata();
  const cluster::Topic* const old =
      view == nullptr ? nullptr : view->metadata.FindTopic(std::string(kKeptTopic));
  if (!through || old == nullptr) return;
  const std::string name = base::StrCat("temporary-again-", next_topics_++);
  const base::Uuid cluster = view->metadata.cluster_id;
  const auto restored =
      LinkTopic(world_, {.cluster = cluster,
                         .name = name,
                         .id = env::RandomUuid(world_.dice),
                         .old_cluster = cluster,
                         .old = {.number = old->number.value(),
                                 .name = old->name,
                                 .id = old->id,
                                 .partition_count = static_cast<int32_t>(old->partitions.size())}});
  if (!restored.ok()) return;  // the store has its faults
  world_.Note("restore " + name);
  std::vector<History::Past> pasts;
  pasts.reserve(restored->cuts.size());
  for (size_t i = 0; i < restored->cuts.size(); ++i) {
    pasts.push_back({.group = old->group(i), .end = restored->cuts[i].end.offset});
  }
  cluster_.history().Restored(name, std::move(pasts));
  cluster_.machine(*through).node().RestoreTopic(name, restored->past, 0, {},
                                                 [](const absl::StatusOr<broker::TopicInfo>&) {});
}

// Repeats until all topics are gone, including those that were created late.
void Operators::DeleteTopics(const std::string& prefix) {
  const auto view = cluster_.Metadata();
  const auto through = cluster_.AnyWorking();
  bool found = false;
  if (view != nullptr && through) {
    for (const auto& [number, topic] : view->metadata.topics) {
      if (!topic.name.starts_with(prefix)) continue;
      found = true;
      for (size_t i = 0; i < topic.partitions.size(); ++i) {
        cluster_.history().Deleted(topic.group(i));
      }
      cluster_.machine(*through).node().DeleteTopic(topic.name, [](const absl::Status&) {});
    }
  }
  if (found || !through) {
    faults_.Later(1'000, 4'000, [this, prefix] { DeleteTopics(prefix); });
  }
}

}  // namespace cairn::sim
