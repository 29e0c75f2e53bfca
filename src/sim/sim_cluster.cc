#include "sim/sim_cluster.h"

#include <algorithm>
#include <utility>

#include "base/strings.h"

namespace cairn::sim {
namespace {

constexpr int64_t kLookEveryMs = 40;
// The answer to a command may be lost with its machine.
constexpr int64_t kOrderAgainMs = 2'000;
constexpr int64_t kOrderMs = 30'000;
// Small, so that logs roll, retention has something to delete and reads go to the disk.
constexpr int64_t kSegmentBytes = 128 << 10;
constexpr int64_t kSegmentMs = 20'000;
constexpr uint64_t kTailCacheBytes = 256 << 10;
constexpr int64_t kRetentionIntervalMs = 5'000;
constexpr cluster::MetadataLogOptions kMetadataLog = {.segment_bytes = 4 << 10,
                                                      .compact_every = 16};

std::vector<NodeId> Sorted(std::vector<NodeId> nodes) {
  std::sort(nodes.begin(), nodes.end());
  return nodes;
}

}  // namespace

Machine::Options SimCluster::OptionsOf(std::string name) {
  Machine::Options options;
  options.name = std::move(name);
  options.broker.data_dir = "/data";
  options.broker.default_settings.segment_bytes = kSegmentBytes;
  options.broker.default_settings.segment_ms = kSegmentMs;
  options.broker.default_partitions = 2;
  options.broker.tail_cache_bytes = kTailCacheBytes;
  options.broker.retention_interval_ms = kRetentionIntervalMs;
  options.metadata_log = kMetadataLog;
  return options;
}

SimCluster::SimCluster(World& world, size_t machines, std::string name)
    : world_(world), name_(std::move(name)), history_(world) {
  for (size_t i = 0; i < machines; ++i) {
    Machine::Options options = OptionsOf(base::StrCat(name_, i));
    for (size_t other = 0; other < machines; ++other) {
      if (other != i) options.others.push_back(base::StrCat(name_, other, ":7000"));
    }
    options.founds = i == 0;
    machines_.push_back(std::make_unique<Machine>(world, std::move(options), world.dice.Next()));
  }
}

Machine& SimCluster::Add(std::vector<std::string> join) {
  Machine::Options options = OptionsOf(base::StrCat(name_, machines_.size()));
  options.others = std::move(join);
  machines_.push_back(std::make_unique<Machine>(world_, std::move(options), world_.dice.Next()));
  PutInRack(*machines_.back());
  return *machines_.back();
}

void SimCluster::UseRacks(int64_t racks) {
  racks_ = racks;
  for (const auto& machine : machines_) PutInRack(*machine);
}

void SimCluster::PutInRack(Machine& machine) {
  if (racks_ > 0) machine.SetRack(base::StrCat("r", world_.Between(1, racks_)));
}

void SimCluster::Order(const cluster::Command& command, const std::function<void()>& then) {
  const auto open = std::make_shared<bool>(true);  // shared by the answer and the timeout
  world_.After(kOrderAgainMs, [this, open, command, then] {
    if (std::exchange(*open, false)) Order(command, then);
  });
  const auto number = AnyWorking();
  if (!number) return;
  machine(*number).node().commands().Run(
      command, [world = &world_, open, then](const absl::StatusOr<cluster::CommandResult>& result) {
        if (absl::IsUnavailable(result.status()) || !std::exchange(*open, false)) return;
        if (!result.ok()) return world->Note("a command failed: " + result.status().ToString());
        if (then) world->fabric.Post(then);
      });
}

void SimCluster::OrderAndWait(const cluster::Command& command) {
  const auto done = std::make_shared<bool>(false);  // the answer may come after this function
  Order(command, [done] { *done = true; });
  world_.Expect(kOrderMs, "a command is not committed",
                [&] { return *done ? "" : "it has not succeeded"; });
}

std::vector<size_t> SimCluster::InService() const {
  std::vector<size_t> numbers;
  for (size_t i = 0; i < machines_.size(); ++i) {
    if (machines_[i]->in_service()) numbers.push_back(i);
  }
  return numbers;
}

bool SimCluster::Belongs(const Machine& machine) const {
  const base::Uuid cluster = machine.node().cluster_id();
  return cluster.is_nil() || cluster_id_.is_nil() || cluster == cluster_id_;
}

bool SimCluster::IsKnownAt(const Machine& machine) {
  const auto view = Metadata();
  if (!machine.works() || view == nullptr) return false;
  const cluster::NodeInfo* node = view->metadata.FindNode(machine.node().id());
  return node != nullptr && node->description.rpc_address == machine.address();
}

std::optional<size_t> SimCluster::AnyWorking() {
  std::vector<size_t> working;
  for (size_t i = 0; i < machines_.size(); ++i) {
    const Machine& machine = *machines_[i];
    if (machine.works() && machine.node().id().value() != 0 && Belongs(machine)) {
      working.push_back(i);
    }
  }
  if (working.empty()) return std::nullopt;
  return working[world_.dice.Below(working.size())];
}

std::optional<size_t> SimCluster::MachineOf(NodeId node) const {
  for (size_t i = 0; i < machines_.size(); ++i) {
    const Machine& machine = *machines_[i];
    if (machine.up() && machine.node().id() == node && Belongs(machine)) return i;
  }
  return std::nullopt;
}

std::shared_ptr<const cluster::MetadataView> SimCluster::Metadata() const {
  std::shared_ptr<const cluster::MetadataView> newest;
  for (const auto& machine : machines_) {
    if (!machine->up() || !Belongs(*machine)) continue;
    auto view = machine->node().metadata();
    if (newest == nullptr || view->applied > newest->applied) newest = std::move(view);
  }
  return newest;
}

void SimCluster::StartLooking() {
  LookAtAll();
  world_.After(kLookEveryMs, [this] { StartLooking(); });
}

void SimCluster::LookAtAll() {
  for (size_t i = 0; i < machines_.size(); ++i) {
    if (!machines_[i]->up()) continue;
    if (cluster_id_.is_nil()) cluster_id_ = machines_[i]->node().cluster_id();
    if (Belongs(*machines_[i])) history_.Look(*machines_[i], i);
  }
}

// All members are there, and hold the configuration that is in force: whichever of them is lost,
// the others know who they are.
std::string SimCluster::UnsettledMembers(
    const consensus::Configuration& configuration,
    const std::function<std::shared_ptr<consensus::RaftReplica>(Machine&)>& replica_on) const {
  for (const consensus::Member& member : configuration.members()) {
    const auto number = MachineOf(member.node);
    if (!number) {
      return base::StrCat("node ", member.node.value(), " is still among its members ",
                          configuration.ToString());
    }
    const auto replica = replica_on(*machines_[*number]);
    const consensus::ReplicaStatus status =
        replica != nullptr ? replica->Status() : consensus::ReplicaStatus();
    if (status.configuration != configuration || !status.configuration_committed) {
      return base::StrCat(machines_[*number]->name(), " has the members ",
                          status.configuration.ToString(), " of ", configuration.ToString());
    }
  }
  return "";
}

std::string SimCluster::UnsettledController() const {
  for (const auto& machine : machines_) {
    if (!machine->in_service()) continue;
    const auto replica = machine->node().controller_replica();
    if (!replica->serves()) continue;
    return UnsettledMembers(replica->Status().configuration,
                            [](Machine& member) { return member.node().controller_replica(); });
  }
  return "nobody leads";
}

std::string SimCluster::UnsettledMachine(const Machine& machine) const {
  if (!machine.works()) return " is not up";
  if (!Belongs(machine)) return " has founded a cluster of its own";
  if (machine.node().controller_replica() == nullptr) return " is not a member";
  if (const auto first = MachineOf(machine.node().id()); machines_[*first].get() != &machine) {
    return base::StrCat(" runs with a copy of the data directory of ", machines_[*first]->name());
  }
  return "";
}

std::string SimCluster::UnsettledFor(Goal goal) {
  for (const auto& machine : machines_) {
    if (!machine->in_service()) continue;
    if (const std::string why = UnsettledMachine(*machine); !why.empty()) {
      return machine->name() + why;
    }
  }
  const auto view = Metadata();
  if (view->metadata.topics.size() < least_topics_) return "the metadata are not known";
  for (const auto& machine : machines_) {
    if (!machine->in_service()) continue;
    if (machine->node().own_metadata()->applied != view->applied) {
      return machine->name() + " has old metadata";
    }
    const auto controller = machine->node().controller_replica();
    if (controller->log()->damaged()) {
      return machine->name() + " has not repaired the controller's log";
    }
    const consensus::ReplicaStatus status = controller->Status();
    if (!status.open || !history_.IsComplete(controller->group(), status.high_watermark)) {
      return base::StrCat(machine->name(), " has the controller's log up to ",
                          status.high_watermark.value(), " only, trouble: ", status.trouble);
    }
  }
  if (goal == Goal::kPlacement) {
    if (std::string why = UnsettledController(); !why.empty()) {
      return base::StrCat("the controller's group: ", why);
    }
  }
  for (const auto& [number, topic] : view->metadata.topics) {
    for (size_t i = 0; i < topic.partitions.size(); ++i) {
      std::string why = UnsettledPartition(view->metadata, topic, i, goal);
      if (!why.empty()) return base::StrCat(view->metadata.GroupText(topic.group(i)), ": ", why);
    }
  }
  return "";
}

std::string SimCluster::UnsettledPartition(const cluster::Metadata& metadata,
                                           const cluster::Topic& topic, size_t partition,
                                           Goal goal) {
  const GroupId group = topic.group(partition);
  const cluster::PartitionInfo& info = topic.partitions[partition];
  std::optional<consensus::ReplicaStatus> leading;
  for (const auto& machine : machines_) {
    if (!machine->in_service()) continue;
    const auto hosted = machine->node().host().Find(group);
    if (hosted == nullptr || hosted->replica == nullptr || !hosted->replica->serves()) continue;
    leading = hosted->replica->Status();
  }
  if (!leading) return "nobody leads";
  for (const consensus::Member& member : leading->configuration.members()) {
    if (goal == Goal::kVoters && !leading->configuration.IsVoter(member.node)) continue;
    const auto number = MachineOf(member.node);
    if (!number) {
      if (goal == Goal::kPlacement) {
        return base::StrCat(metadata.NodeText(member.node), " is still among its members ",
                            leading->configuration.ToString(), ", led by node ",
                            leading->leader.value(), ", wanted ",
                            consensus::Configuration::OfVoters(Sorted(info.replicas)).ToString());
      }
      continue;
    }
    Machine& machine = *machines_[*number];
    const auto hosted = machine.node().host().Find(group);
    if (hosted == nullptr) {
      return base::StrCat(machine.name(), " has not opened it; members ",
                          leading->configuration.ToString(), ", wanted ",
                          consensus::Configuration::OfVoters(Sorted(info.replicas)).ToString());
    }
    if (hosted->replica != nullptr && hosted->replica->went_back()) {
      return machine.name() + " has not rebuilt it";
    }
    // In a partition without records, the offsets do not show this.
    if (hosted->replica != nullptr &&
        (hosted->replica->awaits_lost_entries() || hosted->replica->awaits_forgotten_entries())) {
      return machine.name() + " awaits its lost entries";
    }
    if (hosted->damaged_log != nullptr) return machine.name() + " has not repaired its log";
    if (hosted->partition != nullptr && hosted->replica->log()->damaged()) {
      return machine.name() + " has not repaired its log, which it uses";
    }
    if (hosted->partition == nullptr) {
      return base::StrCat(machine.name(), " cannot open it: ", hosted->status.ToString());
    }
    if (std::string why = history_.ShowsDeleted(group, hosted->partition->log_start());
        !why.empty()) {
      return base::StrCat(machine.name(), " ", why);
    }
    if (!history_.IsComplete(group, hosted->partition->high_watermark())) {
      return base::StrCat(machine.name(), " has it up to ",
                          hosted->partition->high_watermark().value(),
                          " only, trouble: ", hosted->replica->Status().trouble);
    }
  }
  if (goal != Goal::kPlacement) return "";
  if (static_cast<int32_t>(info.replicas.size()) < metadata.ReplicationFactor(topic)) {
    return base::StrCat("has ", info.replicas.size(), " replicas of ",
                        metadata.ReplicationFactor(topic));
  }
  const auto wanted = consensus::Configuration::OfVoters(Sorted(info.replicas));
  if (leading->configuration != wanted) {
    return base::StrCat("its members are ", leading->configuration.ToString(), ", wanted ",
                        wanted.ToString());
  }
  return UnsettledMembers(
      wanted, [group](Machine& member) { return member.node().host().Find(group)->replica; });
}

}  // namespace cairn::sim
