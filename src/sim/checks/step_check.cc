#include "sim/checks/step_check.h"

#include <algorithm>
#include <set>
#include <utility>

#include "base/strings.h"
#include "cluster/plan/recovery/voter_notes.h"

namespace cairn::sim {
namespace {

constexpr int64_t kStepLookMs = 40;
// The longest time from the beginning of a step to its entry, and until the check sees that.
constexpr int64_t kLongestStepMs = 3'000 + 2 * kStepLookMs;

void NoteFault(bool holds, int64_t now_ms, int64_t& since_ms) {
  since_ms = holds ? std::min(since_ms, now_ms) : INT64_MAX;
}

}  // namespace

void StepCheck::Start() {
  LookAtNodes();
  for (const size_t number : cluster_.InService()) {
    const Machine& machine = cluster_.machine(number);
    if (!machine.up() || !cluster_.Belongs(machine)) continue;
    const auto view = machine.node().metadata();
    for (const auto& replica : machine.Replicas()) {
      if (replica->is_leader()) LookAtLeader(view->metadata, *replica);
    }
  }
  world_.After(kStepLookMs, [this] { Start(); });
}

void StepCheck::NoteFaultsAtRest() {
  LookAtNodes();
  rest_ms_ = world_.now_ms();
}

// A node may run on two machines, with copies of its disk. Then the better one counts.
void StepCheck::LookAtNodes() {
  std::set<NodeId> running;
  std::set<NodeId> with_space;
  for (const size_t number : cluster_.InService()) {
    Machine& machine = cluster_.machine(number);
    // A starved machine may have run between two looks, and been paused again.
    const bool has_run = std::exchange(pauses_[number], machine.pauses()) != machine.pauses();
    if (!(machine.works() || (has_run && machine.up())) || !machine.takes_writes()) continue;
    const NodeId node = machine.node().id();
    nodes_.try_emplace(node);
    running.insert(node);
    if (!machine.disk_at_reserve()) with_space.insert(node);
  }

  for (auto& [node, faults] : nodes_) {
    NoteFault(!running.contains(node), world_.now_ms(), faults.stopped_ms);
    NoteFault(!with_space.contains(node), world_.now_ms(), faults.full_ms);
  }
}

void StepCheck::LookAtLeader(const cluster::Metadata& metadata,
                             const consensus::RaftReplica& replica) {
  const consensus::ReplicaStatus status = replica.Status();
  const int64_t now_ms = world_.now_ms();
  LedGroup& known = groups_[replica.group()];
  const bool is_outdated = status.term < known.term && now_ms - known.seen_ms <= kStepLookMs;
  if (is_outdated || status.state != consensus::RaftState::kLeader) return;

  const cluster::PartitionInfo* const partition = metadata.FindPartition(replica.group());
  LedGroup now{
      .leader = replica.self(),
      .term = status.term,
      .seen_ms = now_ms,
      .voters = cluster::VotersOf(status.configuration),
      .resting_ms = known.resting_ms,
      .recovers = partition != nullptr && partition->recovery != cluster::PartitionRecovery()};

  // A step that was first seen on another leader was taken at an unknown time.
  const bool is_same_leader =
      known.leader == now.leader && known.term == now.term && now_ms - known.seen_ms <= kStepLookMs;
  if (is_same_leader && now.voters != known.voters) {
    if (!known.recovers && !now.recovers) {
      Judge(metadata.GroupText(replica.group()), replica.group(), known, now.voters);
    }
    now.resting_ms = known.seen_ms;
  }
  known = std::move(now);
}

void StepCheck::Judge(const std::string& name, GroupId group, const LedGroup& before,
                      const std::vector<NodeId>& voters) {
  const int64_t began_ms =
      std::max({world_.now_ms() - kLongestStepMs, before.resting_ms, rest_ms_});
  // Only its node's report reveals a full disk, and other faults can delay that without a limit.
  const bool counts_full = group != cluster::kControllerGroup;
  const auto works = [&](NodeId node) {
    const NodeFaults& faults = nodes_[node];
    return faults.stopped_ms > began_ms && !(counts_full && faults.full_ms <= rest_ms_);
  };
  const auto has_majority = [&works](const std::vector<NodeId>& nodes) {
    return static_cast<size_t>(std::ranges::count_if(nodes, works)) > nodes.size() / 2;
  };
  if (!has_majority(before.voters)) return;

  world_.coverage.Judged("membership-step");
  if (!std::ranges::all_of(before.voters, works)) world_.coverage.Reached("step-beside-fault");
  if (has_majority(voters)) return;
  world_.Find(base::StrCat(name, " has lost its working majority to a planned step, from ",
                           consensus::Configuration::OfVoters(before.voters).ToString(), " to ",
                           consensus::Configuration::OfVoters(voters).ToString()));
}

}  // namespace cairn::sim
