#include "cluster/plan/next_step.h"

#include <algorithm>
#include <string_view>
#include <tuple>

#include "base/strings.h"
#include "cluster/plan/placement.h"
#include "cluster/plan/recovery/voter_notes.h"

namespace cairn::cluster {
namespace {

using consensus::Configuration;
using consensus::Member;
using consensus::MemberRole;
using Kind = MembershipStep::Kind;

class Planner {
 public:
  Planner(const GroupView& view, const GroupTarget& target, const NodeNamer& name)
      : view_(view), now_(view.configuration), target_(target), name_(name) {}

  StepPlan Plan() {
    if (target_.voters.empty()) return {};  // the topic is gone: its nodes drop their replicas
    if (auto step = LeaveStartingNode()) return Do(*step);
    if (!view_.may_change) {
      Note("the last leader or membership change is not committed yet");
      return Wait();
    }
    if (auto step = LeaveTroubledDisk()) return Do(*step);
    if (auto step = DropStandby()) return Do(*step);
    if (auto step = AddStandby()) return Do(*step);
    if (auto step = Promote()) return Do(*step);
    // Voters go only when those that replace them are there.
    const bool complete = std::all_of(target_.voters.begin(), target_.voters.end(),
                                      [&](NodeId node) { return now_.IsVoter(node); });
    if (complete) {
      if (auto step = DropVoter()) return Do(*step);
    }
    if (wait_.waits_for.empty()) {
      if (auto step = PreferLeader()) return Do(*step);
    }
    NoteWhoIsBehind();
    return Wait();
  }

 private:
  static StepPlan Do(MembershipStep step) { return {.step = std::move(step)}; }
  StepPlan Wait() { return std::move(wait_); }
  // The first reason counts. `cause` is `why` without its numbers.
  void Note(std::string why, std::string cause = "") {
    if (!wait_.waits_for.empty()) return;
    wait_.cause = cause.empty() ? why : std::move(cause);
    wait_.waits_for = std::move(why);
  }
  void NoteSilent(NodeId node, std::string why) {
    if (wait_.waits_for.empty()) wait_.silent = node;
    Note(std::move(why));
  }

  MemberView ViewOf(NodeId node) const {
    if (node == view_.leader) {
      return {.reachable = true, .reachable_for_ms = kPreferredLeaderStableMs, .lag_entries = 0};
    }
    const auto it = view_.members.find(node);
    return it == view_.members.end() ? MemberView() : it->second;
  }
  bool IsLive(NodeId node) const {
    const MemberView view = ViewOf(node);
    return view.reachable && !view.damaged;
  }
  bool IsWanted(NodeId node) const {
    return Contains(target_.voters, node) || Contains(target_.standbys, node);
  }

  // Notes why a member that answers does not keep up. `who` names it.
  void NoteLag(const std::string& who, const MemberView& view, std::string_view state) {
    if (view.disk_trouble) return Note(who + " has a full or failing disk");
    if (!view.lag_entries.has_value()) return Note(who + " has not reported its progress");
    if (*view.lag_entries == 0) return Note(who + " is running, but its replica does not answer");
    const uint64_t mib = view.lag_bytes.value_or(0) >> 20;
    Note(base::StrCat(who, state, " is ", WithCommas(*view.lag_entries), " entries behind",
                      mib == 0 ? "" : base::StrCat(" (about ", WithCommas(mib), " MiB)")),
         who + " is behind");
  }

  // Whether a voter counts for the majority that a step must leave. Where full disks have stopped
  // the writes already, a full one counts, so that a change can free space. The proof then decides.
  bool Works(NodeId node) const {
    if (target_.is_forced) return IsLive(node);
    if (Contains(target_.stopping, node)) return false;
    if (HasDiskTrouble(node)) return IsLive(node) && !MajorityHasSpace();
    return ViewOf(node).keeps_up();
  }
  bool HasDiskTrouble(NodeId node) const {
    return node == view_.leader ? LeaderHasDiskTrouble() : ViewOf(node).disk_trouble;
  }
  bool MajorityHasSpace() const {
    const auto with_space = std::ranges::count_if(
        VotersOf(now_), [this](NodeId node) { return !HasDiskTrouble(node); });
    return static_cast<size_t>(with_space) > now_.voter_count() / 2;
  }
  std::vector<NodeId> Working(std::vector<NodeId> nodes) const {
    std::erase_if(nodes, [this](NodeId node) { return !Works(node); });
    return nodes;
  }
  bool HasWorkingMajority(const std::vector<NodeId>& voters) const {
    return Working(voters).size() > voters.size() / 2;
  }

  // Why a node does not work, as the end of a sentence about it.
  std::string_view FaultOf(NodeId node) const {
    const MemberView view = ViewOf(node);
    if (!view.reachable) return " does not answer";
    if (view.damaged) return " is repairing its damaged log";
    if (HasDiskTrouble(node)) return " has a full or failing disk";
    if (Contains(target_.stopping, node)) return " has a stop lease";
    return " is not in sync";
  }

  // Whether a new leader could commit. One that cannot would serve no reads, either.
  bool MajorityKeepsUp() const {
    const auto healthy = std::ranges::count_if(now_.members(), [this](const Member& member) {
      if (member.role != MemberRole::kVoter) return false;
      return member.node == view_.leader ? !LeaderHasDiskTrouble() : view_.KeepsUp(member.node);
    });
    return static_cast<size_t>(healthy) > now_.voter_count() / 2;
  }
  bool LeaderHasDiskTrouble() const {
    const auto own = view_.members.find(view_.leader);
    return own != view_.members.end() && own->second.disk_trouble;
  }

  std::optional<MembershipStep> DropStandby() {
    for (const Member& member : now_.members()) {
      if (member.role == MemberRole::kVoter || IsWanted(member.node)) continue;
      return MembershipStep{Kind::kRemove, member.node, now_.Without(member.node)};
    }
    return std::nullopt;
  }

  std::optional<MembershipStep> AddStandby() {
    for (const auto* wanted : {&target_.voters, &target_.standbys}) {
      for (const NodeId node : *wanted) {
        if (now_.Contains(node)) continue;
        const MemberView view = ViewOf(node);
        if (!view_.members.contains(node)) {
          NoteSilent(node, "the leader has not reported yet whether it can add " + name_(node));
        } else if (!view.reachable) {
          NoteSilent(node, name_(node) + " does not answer and cannot be added");
        } else if (view.may_hold_old_log) {
          Note(name_(node) + " must first discard its outdated log of this compacted topic");
        } else {
          return MembershipStep{Kind::kAddStandby, node, now_.With(node, MemberRole::kStandby)};
        }
      }
    }
    return std::nullopt;
  }

  // An even number of voters tolerates no more failures than one voter fewer, and needs one more
  // to work. So a healthy group that grows waits until it can pass through that state at once.
  std::optional<NodeId> FindAwaitedVoter() const {
    const std::vector<NodeId> voters = VotersOf(now_);
    const bool grows = voters.size() % 2 == 1 && target_.voters.size() > voters.size();
    const bool is_repair =
        target_.is_recovering ||
        std::ranges::any_of(voters, [this](NodeId node) { return view_.IsImpaired(node); });
    if (!grows || is_repair) return std::nullopt;

    const auto awaited = std::ranges::find_if(target_.voters, [this](NodeId node) {
      return !now_.IsVoter(node) && !IsReadyToVote(node);
    });
    return awaited == target_.voters.end() ? std::nullopt : std::optional(*awaited);
  }
  bool IsReadyToVote(NodeId node) const {
    return now_.Contains(node) && ViewOf(node).keeps_up() && !Contains(target_.stopping, node);
  }

  std::optional<MembershipStep> Promote() {
    for (const NodeId node : target_.voters) {
      if (now_.RoleOf(node) != MemberRole::kStandby) continue;
      const MemberView view = ViewOf(node);
      const std::string who = "standby " + name_(node);
      const Configuration to = now_.With(node, MemberRole::kVoter);
      const bool raises_quorum = to.voter_count() % 2 == 0;
      if (!view.reachable) {
        NoteSilent(node, who + " does not answer");
      } else if (view.damaged) {
        Note(who + " is repairing its damaged log");
      } else if (!view.keeps_up()) {
        NoteLag(who, view, "");
      } else if (!raises_quorum) {
        return MembershipStep{Kind::kPromote, node, to};
      } else if (const auto awaited = FindAwaitedVoter()) {
        // The other faults of that node have their own notes.
        if (Contains(target_.stopping, *awaited)) {
          Note(base::StrCat(who, " has caught up, but ", name_(*awaited), FaultOf(*awaited)));
        }
      } else if (!HasWorkingMajority(VotersOf(to))) {
        Note(who + " has caught up, but adding it would leave too few live voters");
      } else {
        return MembershipStep{Kind::kPromote, node, to, Working(VotersOf(to))};
      }
    }
    return std::nullopt;
  }

  std::optional<MembershipStep> DropVoter() {
    std::vector<NodeId> extra = VotersOf(now_);
    std::erase_if(extra, [this](NodeId node) { return Contains(target_.voters, node); });
    if (extra.empty()) return std::nullopt;

    // Those that do not work first: that makes the group safer at once. The leader itself last.
    std::ranges::stable_sort(extra, {}, [this](NodeId node) {
      const MemberView view = ViewOf(node);
      return std::tuple(node == view_.leader, view.reachable, !view.lags(), Works(node),
                        !view.lacks_proof);
    });
    const NodeId node = extra.front();
    const bool follows_on = Contains(target_.standbys, node);
    MembershipStep step{follows_on ? Kind::kDemote : Kind::kRemove, node,
                        follows_on ? now_.With(node, MemberRole::kStandby) : now_.Without(node)};
    if (const auto blocker = FindBlocker(step.to)) {
      if (wait_.waits_for.empty()) wait_.blocker = *blocker;
      Note(base::StrCat("voter ", name_(node),
                        " must be removed, but that would leave too few live voters: ",
                        name_(*blocker), FaultOf(*blocker)));
      return std::nullopt;
    }
    if (node == view_.leader) return HandOver();
    if (target_.is_forced) return step;

    // A later handover would repeat the verification, or prolong the time with two voters.
    const bool leaves_first = target_.deletes_copies || step.to.voter_count() == 2;
    if (leaves_first && extra.back() == view_.leader) {
      if (auto transfer = ChooseSuccessor(0)) return transfer;
      if (!ViewOf(node).lags()) return HandOver();
    }

    step.witnesses = Working(VotersOf(step.to));
    if (target_.deletes_copies) step.to_verify = Working(target_.voters);
    return step;
  }

  // The node that makes the removal of a voter unsafe. The voters of the target must work, too, or
  // the group would be weakened on its way to a target that it cannot reach.
  std::optional<NodeId> FindBlocker(const Configuration& to) const {
    if (target_.deletes_copies && !target_.is_forced) {
      for (const NodeId node : target_.voters) {
        // Its repair may need the copies that leave.
        if (ViewOf(node).reachable && ViewOf(node).damaged) return node;
      }
    }
    for (const std::vector<NodeId>& voters : {target_.voters, VotersOf(to)}) {
      if (HasWorkingMajority(voters)) continue;
      return *std::ranges::find_if(voters, [this](NodeId node) { return !Works(node); });
    }
    return std::nullopt;
  }

  // The preferred leader, or the closest voter, among those that keep up and have answered for
  // `stable_ms`.
  std::optional<MembershipStep> ChooseSuccessor(int64_t stable_ms) const {
    std::optional<NodeId> best;
    std::tuple<bool, uint64_t> best_cost;
    for (const NodeId node : target_.voters) {
      const MemberView view = ViewOf(node);
      if (node == view_.leader || !now_.IsVoter(node) || !view.keeps_up()) continue;
      if (view.offered_lead || view.unfit_to_lead || view.reachable_for_ms < stable_ms) continue;
      const std::tuple cost(node != target_.preferred_leader, *view.lag_entries);
      if (best.has_value() && cost >= best_cost) continue;
      best = node;
      best_cost = cost;
    }
    if (!best.has_value()) return std::nullopt;
    return MembershipStep{Kind::kTransfer, *best, now_};
  }

  // A node that has not caught up with the metadata serves no Kafka client.
  std::optional<MembershipStep> LeaveStartingNode() const {
    const auto own = view_.members.find(view_.leader);
    const bool is_starting = own != view_.members.end() && own->second.unfit_to_lead;
    if (!is_starting || !MajorityKeepsUp()) return std::nullopt;
    return ChooseSuccessor(0);
  }

  // Otherwise the next record of an idle partition would be rejected.
  std::optional<MembershipStep> LeaveTroubledDisk() const {
    if (!LeaderHasDiskTrouble() || !MajorityKeepsUp()) return std::nullopt;
    return ChooseSuccessor(kPreferredLeaderStableMs);
  }

  // The leader is to go.
  std::optional<MembershipStep> HandOver() {
    if (auto step = ChooseSuccessor(0)) return step;
    Note(base::StrCat("leader ", name_(view_.leader),
                      " must be removed, but no other voter has caught up to take over"));
    return std::nullopt;
  }

  std::optional<MembershipStep> PreferLeader() {
    const NodeId node = target_.preferred_leader;
    if (node == NodeId() || node == view_.leader || !now_.IsVoter(node)) return std::nullopt;
    const MemberView view = ViewOf(node);
    const std::string who = name_(node) + " should lead and ";
    if (!view.reachable) {
      NoteSilent(node, who + "does not answer");
    } else if (view.damaged) {
      Note(who + "is repairing its damaged log");
    } else if (view.disk_trouble) {
      Note(who + "has a full or failing disk");
    } else if (!view.keeps_up()) {
      Note(who + "has not caught up");
    } else if (!MajorityKeepsUp()) {
      Note(who + "will take over once a majority of the replicas is in sync");
    } else if (view.unfit_to_lead) {
      Note(who + "is starting, has a slow disk, or does not reach a majority of the replicas");
    } else if (view.offered_lead) {
      Note(who + "has not taken over; the transfer will be repeated");
    } else if (view.reachable_for_ms < kPreferredLeaderStableMs) {
      Note(base::StrCat(who, "will take over once it has been responsive for ",
                        kPreferredLeaderStableMs / 1000, " s"));
    } else {
      return MembershipStep{Kind::kTransfer, node, now_};
    }
    return std::nullopt;
  }

  // Until it has caught up the group survives less than it should.
  void NoteWhoIsBehind() {
    for (const NodeId node : target_.voters) {
      const MemberView view = ViewOf(node);
      const std::string who = name_(node);
      if (!view.reachable) {
        NoteSilent(node, who + " does not answer the leader");
      } else if (!view.damaged && view.behind) {
        NoteLag(who, view, " is catching up: it");
      }
    }
  }

  const GroupView& view_;
  const Configuration& now_;
  const GroupTarget& target_;
  const NodeNamer& name_;
  StepPlan wait_;  // the first reason
};

}  // namespace

GroupTarget TargetOf(const PartitionInfo& partition) {
  return {.voters = partition.replicas,
          .standbys = {},
          .preferred_leader = partition.replicas.front(),
          .deletes_copies = !partition.replacement.is_known,
          .is_recovering = partition.recovery != PartitionRecovery()};
}

StepPlan NextStep(const GroupView& view, const GroupTarget& target, const NodeNamer& name) {
  return Planner(view, target, name).Plan();
}

bool IsSettled(const Configuration& configuration, const GroupTarget& target) {
  std::vector<Member> members;
  members.reserve(target.voters.size() + target.standbys.size());
  for (const NodeId node : target.voters) members.push_back({node, MemberRole::kVoter});
  for (const NodeId node : target.standbys) members.push_back({node, MemberRole::kStandby});
  return configuration == Configuration(std::move(members));
}

std::string WithCommas(uint64_t number) {
  std::string text = std::to_string(number);
  for (size_t at = text.size(); at > 3;) text.insert(at -= 3, 1, ',');
  return text;
}

}  // namespace cairn::cluster
