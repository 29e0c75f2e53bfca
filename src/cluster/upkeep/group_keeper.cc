#include "cluster/upkeep/group_keeper.h"

#include <algorithm>
#include <optional>
#include <string_view>
#include <tuple>
#include <utility>

#include "base/strings.h"
#include "cluster/plan/group_id.h"
#include "cluster/plan/placement.h"
#include "cluster/plan/recovery/voter_notes.h"
#include "consensus/raft/raft_replica.h"

namespace cairn::cluster {
namespace {

// A voter that is in sync may take two seconds for the entry, and the step needs a round or two.
constexpr int64_t kProofFreshMs = 3'000;
// A full disk syncs the entry, too, from its reserve. Its node reports that in its next round, and
// the leader takes the report in its own next round.
constexpr int64_t kFullDiskKnownMs = 700;

GroupView ViewOfLedGroup(const GroupKeeper& keeper, GroupId group,
                         const consensus::ReplicaStatus& status, const GroupTarget& target,
                         bool compacted) {
  const Reachability& reachability = *keeper.reachability;
  GroupView view;
  view.leader = keeper.self;
  view.reported_ms = keeper.now_ms;
  view.configuration = status.configuration;
  view.may_change = keeper.informed && status.own_term_committed && status.configuration_committed;

  const auto damaged = reachability.damaged.find(group);
  const auto add = [&](NodeId node) {
    if (view.members.contains(node)) return;
    MemberView member = reachability.ViewOf(node, keeper.now_ms);
    member.damaged = damaged != reachability.damaged.end() && damaged->second.contains(node);
    member.may_hold_old_log =
        compacted && !reachability.empty.Has(group, status.configuration_index, node);
    // The controller's group writes to space that is reserved for it.
    member.disk_trouble = group == kControllerGroup ? reachability.disk_failed.contains(node)
                                                    : reachability.disk_trouble.contains(node);
    member.lacks_proof = status.proof && !Contains(status.proof->synced, node);
    member.unfit_to_lead = node == keeper.self
                               ? keeper.is_starting
                               : !reachability.contacts->MayLead(node, status.configuration);

    const auto follower = status.followers.find(node);
    if (node == keeper.self) {
      member.lag_entries = 0;
    } else if (follower != status.followers.end() &&
               follower->second.sync != consensus::FollowerSync::kUnknown) {
      member.lag_entries = status.last_index - std::min(status.match.at(node), status.last_index);
      member.lag_bytes = follower->second.lag_bytes;
      member.behind = keeper.steps->IsBehind(follower->second.sync, *member.lag_entries);
      member.offered_lead = follower->second.offered_lead;
      member.loads_from_archive = follower->second.loads_from_archive;
    }
    view.members[node] = member;
  };

  for (const consensus::Member& member : status.configuration.members()) add(member.node);
  for (const NodeId node : target.voters) add(node);
  for (const NodeId node : target.standbys) add(node);
  return view;
}

std::string_view MembershipDecisionOf(MembershipStep::Kind kind) {
  if (kind == MembershipStep::Kind::kAddStandby) return "added a standby";
  if (kind == MembershipStep::Kind::kPromote) return "promoted a standby";
  if (kind == MembershipStep::Kind::kDemote) return "demoted a voter";
  return "removed a replica";
}

// The causes are in the order in which NextStep considers them.
std::string_view ReasonForTransfer(const GroupView& view, const GroupTarget& target) {
  if (const auto own = view.members.find(view.leader); own != view.members.end()) {
    if (own->second.unfit_to_lead) return "the leader is starting, and serves no Kafka client";
    if (own->second.disk_trouble) return "the leader has a full or failing disk";
  }
  if (!std::ranges::contains(target.voters, view.leader)) {
    return "the metadata no longer assigns a vote to the leader";
  }
  return "the preferred leader is in sync";
}

std::string_view ReasonForChange(MembershipStep::Kind kind) {
  if (kind == MembershipStep::Kind::kAddStandby) return "the metadata assigns it a replica";
  if (kind == MembershipStep::Kind::kPromote) return "it has caught up";
  if (kind == MembershipStep::Kind::kDemote) return "the metadata no longer assigns it a vote";
  return "the metadata no longer assigns it a replica";
}

void TakeStep(consensus::RaftReplica& replica, const std::optional<MembershipStep>& step,
              const GroupView& view, const GroupTarget& target) {
  if (!step) return;

  // A step that the core refuses now is planned again in the next round.
  if (step->kind == MembershipStep::Kind::kTransfer) {
    const auto own = view.members.find(view.leader);
    const bool is_urgent =
        own != view.members.end() && (own->second.unfit_to_lead || own->second.disk_trouble);
    const std::string_view reason = ReasonForTransfer(view, target);
    if (!is_urgent) return replica.TransferInTurn(step->node, reason);
    replica.Transfer(step->node, reason).IgnoreError();  // the next round tries again
    return;
  }

  const absl::Status changed = replica.ChangeConfiguration(step->to);
  if (changed.ok()) {
    replica.decisions().Log({replica.group(), MembershipDecisionOf(step->kind), step->node,
                             ReasonForChange(step->kind)});
  } else {
    replica.decisions().Log({replica.group(), "postponed a membership change", step->node,
                             base::StdView(changed.message())});
  }
}

void BeginProof(consensus::RaftReplica& replica, const MembershipStep& step) {
  // A leader that cannot append the entry tries again in the next round.
  if (!replica.BeginSyncProof().ok()) return;
  replica.decisions().Log({replica.group(), "postponed a membership change", step.node,
                           "the voters must first sync a fresh entry"});
}

// Whether the witnesses of the step have synced an entry that was appended for it. A step that
// keeps waiting appends no further entry, because disks may be full.
bool CollectProof(consensus::RaftReplica& replica, const consensus::ReplicaStatus& status,
                  const std::optional<MembershipStep>& step) {
  if (!step || step->witnesses.empty()) {
    replica.EndSyncProof();
    return true;
  }
  if (!status.proof) {
    BeginProof(replica, *step);
    return false;
  }

  const auto has_synced = [&](NodeId node) { return Contains(status.proof->synced, node); };
  const auto proven = static_cast<size_t>(std::ranges::count_if(step->witnesses, has_synced));
  const size_t majority = step->to.voter_count() / 2 + 1;
  if (proven < majority) return false;

  // The controller's group works on full disks, and a sole voter has been needed before.
  const bool needs_each_disk =
      replica.group() != kControllerGroup && majority > 1 && proven == majority;
  return !needs_each_disk || status.proof->age_ms >= kFullDiskKnownMs;
}

// For a proven step that waits for nothing else. Begins another proof if this one is too old.
bool RequireFreshProof(consensus::RaftReplica& replica, const consensus::ReplicaStatus& status,
                       const MembershipStep& step) {
  if (step.witnesses.empty() || status.proof->age_ms <= kProofFreshMs) return true;
  BeginProof(replica, step);
  return false;
}

// Asks for the verifications that the step needs, and returns whether they are complete.
bool CollectVerifications(const Shrinks& verified, GroupId group, const GroupView& view,
                          const GroupTarget& target, const std::optional<MembershipStep>& step,
                          KeptGroups& kept) {
  if (!target.deletes_copies || IsSettled(view.configuration, target)) return true;
  Shrink& wanted = kept.shrinks[group];
  wanted.voters = target.voters;
  std::ranges::sort(wanted.voters);
  if (!step || step->to_verify.empty()) return true;

  wanted.nodes = step->to_verify;
  const auto found = verified.find(group);
  if (found == verified.end() || found->second.voters != wanted.voters) return false;
  return std::ranges::all_of(wanted.nodes,
                             [&](NodeId node) { return Contains(found->second.nodes, node); });
}

// True if time alone cannot bring a step.
bool IsAtTarget(const GroupView& view, const GroupTarget& target) {
  const auto is_voter = [&view](NodeId node) { return view.configuration.IsVoter(node); };
  const auto preferred = view.members.find(target.preferred_leader);
  return view.may_change && view.members.contains(view.leader) &&
         !view.members.at(view.leader).disk_trouble &&
         view.members.size() == target.voters.size() &&
         std::ranges::all_of(target.voters, is_voter) &&
         (preferred == view.members.end() || preferred->first == view.leader ||
          !preferred->second.reachable || preferred->second.unfit_to_lead);
}

}  // namespace

bool GroupKeeper::JudgesLike(const GroupKeeper& other) const {
  const auto inputs = [](const GroupKeeper& of) {
    return std::tie(of.informed, of.is_starting, of.knows_preferred_leaders, of.records_voters,
                    of.reachability->since_ms, of.reachability->damaged,
                    of.reachability->disk_trouble, of.reachability->contacts);
  };
  return inputs(*this) == inputs(other);
}

MemberView Reachability::ViewOf(NodeId node, int64_t now_ms) const {
  MemberView member;
  const auto since = since_ms.find(node);
  member.reachable = since != since_ms.end();
  if (member.reachable) member.reachable_for_ms = now_ms - since->second;
  return member;
}

GroupView GroupKeeper::KeepController(consensus::RaftReplica& replica, GroupTarget target) const {
  const consensus::ReplicaStatus status = replica.Status();
  target.is_recovering = replica.recovered_alone();
  GroupView view = ViewOfLedGroup(*this, kControllerGroup, status, target, /*compacted=*/false);

  const std::optional<MembershipStep> step = NextStep(view, target).step;
  const bool is_proven = CollectProof(replica, status, step);
  if (step && is_proven && RequireFreshProof(replica, status, *step)) {
    TakeStep(replica, step, view, target);
  }
  return view;
}

void GroupKeeper::KeepPartition(consensus::RaftReplica& replica, const Topic& topic,
                                KeptGroups& kept) const {
  const GroupId group = replica.group();
  const PartitionInfo& partition =
      topic.partitions[static_cast<size_t>(PartitionOf(group).value())];
  replica.NoteFullDisks(reachability->disk_trouble);
  const consensus::ReplicaStatus status = replica.Status();
  GroupTarget target = TargetOf(partition, status.configuration);
  // The replicas in its metadata may be outdated, and any voter will do as a successor.
  if (is_starting) target.voters = VotersOf(status.configuration);
  if (!knows_preferred_leaders) target.preferred_leader = NodeId();
  if (replica.recovered_alone()) target.is_recovering = true;
  target.stopping = stopping;
  const GroupView& view = kept.views[group] =
      ViewOfLedGroup(*this, group, status, target, broker::MayLackRecords(topic.settings));
  std::optional<MembershipStep> step = NextStep(view, target).step;
  bool may_sleep = !step && IsAtTarget(view, target);

  // The evidence comes first, because the record of a step that is never taken hinders recoveries.
  const bool is_proven = CollectProof(replica, status, step);
  const bool is_verified = CollectVerifications(*verified, group, view, target, step, kept);
  if (!is_proven || !is_verified) step.reset();

  // Once there is a record, the controller relies on it, even if an older node has returned.
  const bool keeps_record = records_voters || !partition.recorded.voters.empty();
  if (view.may_change && keeps_record) {
    const CommittedVoters committed{
        .group = group,
        .voters = VotersOf(status.configuration),
        .commit_index = status.commit_index,
        .configuration_index = status.configuration_index,
        .is_index_of_entry = status.configuration_index >= status.first_index};
    if (std::optional<VoterNoteDue> due = FindVoterNoteDue(partition, committed, step)) {
      kept.notes.push_back(std::move(due->note));
      may_sleep = false;
      if (due->holds_step) step.reset();
    }
  }

  if (!step || step->kind != MembershipStep::Kind::kTransfer) replica.CancelWaitingTransfer();
  if (step && RequireFreshProof(replica, status, *step)) TakeStep(replica, step, view, target);
  if (!may_sleep || !replica.WatchSleep(std::bind_front(on_wake, group)))
    kept.awake.push_back(group);
}

}  // namespace cairn::cluster
