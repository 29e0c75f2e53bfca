#include "sim/checks/write_check.h"

#include <algorithm>
#include <set>
#include <utility>

#include "base/strings.h"
#include "cluster/plan/placement.h"
#include "cluster/plan/recovery/voter_notes.h"

namespace cairn::sim {
namespace {

constexpr int64_t kWriteLookMs = 500;
// A disk's new size has been probed and reported by then.
constexpr int64_t kSizeKnownMs = 20'000;
// Ten points above the mark for repairs.
constexpr double kOverfilledPercent = 90;

}  // namespace

void WriteCheck::Start() {
  if (stopped_) return;
  Poll();
  world_.After(kWriteLookMs, [this] { Start(); });
}

void WriteCheck::Poll() {
  for (size_t number = 0; number < cluster_.size(); ++number) LookAtMachine(number);
  const auto view = cluster_.Metadata();
  if (view == nullptr) return;
  for (const auto& [number, topic] : view->metadata.topics) {
    for (size_t i = 0; i < topic.partitions.size(); ++i) {
      LookAtPartition(view->metadata, topic.group(i), topic.partitions[i].replicas);
    }
  }
}

void WriteCheck::LookAtMachine(size_t number) {
  Machine& machine = cluster_.machine(number);
  MachineState& state = machines_[number];
  if (std::exchange(state.disk_bytes, machine.disk_bytes()) != machine.disk_bytes()) {
    state.sized_ms = world_.now_ms();
    state.overfilled = false;
  }
  const uint64_t interruptions = machine.boot_number() + machine.pauses();
  const bool healthy = machine.is_healthy() && cluster_.Belongs(machine) &&
                       world_.network.whole() && !world_.network.HasSlowLink(machine.host()) &&
                       (state.overfilled || !machine.disk_at_reserve());
  if (interruptions != state.interruptions || (state.healthy && !healthy)) {
    state.struck_ms = world_.now_ms();
  }
  state.interruptions = interruptions;
  state.healthy = healthy;
  if (healthy) machine_of_[machine.node().id()] = number;
}

std::shared_ptr<consensus::RaftReplica> WriteCheck::ReplicaOn(NodeId node, GroupId group) const {
  const auto number = cluster_.MachineOf(node);
  const auto hosted = number ? cluster_.machine(*number).node().host().Find(group) : nullptr;
  return hosted == nullptr ? nullptr : hosted->replica;
}

bool WriteCheck::HasHealthyMajority(GroupId group, const std::vector<NodeId>& voters) const {
  const auto healthy = std::ranges::count_if(voters, [&](NodeId node) {
    const auto replica = ReplicaOn(node, group);
    return replica != nullptr && !replica->awaits_lost_entries() &&
           !replica->awaits_forgotten_entries() && machines_.at(*cluster_.MachineOf(node)).healthy;
  });
  return 2 * static_cast<size_t>(healthy) > voters.size();
}

void WriteCheck::NoteArrivals(GroupId group, const std::vector<NodeId>& before,
                              const std::vector<NodeId>& after) {
  uint64_t bytes = 0;
  for (const NodeId node : before) {
    if (const auto replica = ReplicaOn(node, group))
      bytes = std::max(bytes, replica->log()->size_bytes());
  }
  for (const NodeId node : after) {
    const auto number = cluster_.MachineOf(node);
    if (before.empty() || cluster::Contains(before, node) || !number) continue;
    MachineState& state = machines_.at(*number);
    const double percent =
        cluster_.machine(*number).percent_full() +
        100.0 * static_cast<double>(bytes) / static_cast<double>(state.disk_bytes);
    if (world_.now_ms() - state.sized_ms >= kSizeKnownMs && percent > kOverfilledPercent) {
      state.overfilled = true;
    }
  }
}

void WriteCheck::LookAtPartition(const cluster::Metadata& metadata, GroupId group,
                                 const std::vector<NodeId>& replicas) {
  const int64_t now_ms = world_.now_ms();
  PartitionState& state = partitions_[group];
  if (state.replicas != replicas) NoteArrivals(group, state.replicas, replicas);
  state.replicas = replicas;
  // During a change, the replicas may differ in whom they take for the voters.
  std::set<NodeId> involved(replicas.begin(), replicas.end());
  bool has_majority = HasHealthyMajority(group, replicas);
  for (const auto& [node, number] : machine_of_) {
    const auto replica = ReplicaOn(node, group);
    if (replica == nullptr) continue;
    const std::vector<NodeId> voters = cluster::VotersOf(replica->Status().configuration);
    involved.insert(voters.begin(), voters.end());
    has_majority = has_majority && HasHealthyMajority(group, voters);
  }
  for (const NodeId node : involved) {
    const auto number = machine_of_.find(node);
    if (number != machine_of_.end() && machines_.at(number->second).struck_ms > state.owes_since_ms)
      state.owes_since_ms = -1;
  }
  if (state.owes_since_ms < 0 && has_majority) state.owes_since_ms = now_ms;
  const Offset committed = cluster_.history().Shown(group);
  const bool has_written = std::exchange(state.committed, committed) != committed;
  if (has_written || !workload_.TakesNothing(group)) state.committed_ms = now_ms;
  if (state.owes_since_ms < 0 || now_ms - state.owes_since_ms < kGraceMs) return;
  if (has_written) world_.coverage.Judged("writes-with-a-majority");
  if (now_ms - state.committed_ms < kGraceMs) return;
  world_.Find(base::StrCat(metadata.GroupText(group), " has taken no write for ", kGraceMs / 1000,
                           " s, although no fault has struck it since it had a healthy majority"));
}

}  // namespace cairn::sim
