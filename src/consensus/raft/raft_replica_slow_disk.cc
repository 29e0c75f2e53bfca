// RaftReplica: a leader whose disk falls behind its followers' hands over (docs/adr/0082), unless
// their disks are no better (docs/adr/0096).
#include <algorithm>
#include <variant>
#include <vector>

#include "consensus/peer/peer_outbox.h"
#include "consensus/raft/raft_replica.h"

namespace cairn::consensus {
namespace {

// A disk that makes progress may be late for so many of its peers' stalls.
constexpr int64_t kStallsInARow = 3;

}  // namespace

SlowDiskWatch::Wait RaftReplica::DiskWait() const {
  if (core_->last_index() <= persisted_) return SlowDiskWatch::Wait::kNothing;
  const bool is_overtaken = std::max(core_->commit_index(), leader_commit_) > persisted_;
  // A leader sends a configuration only once it has stored it.
  const bool holds_up_others =
      core_->state() == RaftState::kLeader && core_->configuration_index() > persisted_;
  return is_overtaken || holds_up_others ? SlowDiskWatch::Wait::kAlone
                                         : SlowDiskWatch::Wait::kWithOthers;
}

void RaftReplica::CreditDisk() {
  const int64_t progress_ms = dependencies_.group_commit->progress_ms(*log_);
  const int64_t now_ms = NowMs();
  const int64_t stalled_ms =
      now_ms - std::max(progress_ms, slow_disk_.waits_since_ms().value_or(now_ms));

  int64_t peer_stall_ms = 0;
  // This spares the usual message the lock of the comparison.
  if (stalled_ms >= DiskComparison::kStallMs) {
    DiskComparison& disks = dependencies_.counters->disks;
    disks.NoteWait(stalled_ms, now_ms);
    peer_stall_ms = disks.BestPeerStallMs(now_ms);
  }
  core_->OnDiskProgress(slow_disk_.StallStartMs(progress_ms, peer_stall_ms, now_ms));
}

// The engine commits an entry without this disk only if a majority of the other voters has it.
void RaftReplica::WatchOwnDisk() {
  const int64_t now_ms = NowMs();
  slow_disk_.NoteWait(DiskWait(), now_ms);
  if (!Runs() || core_->state() != RaftState::kLeader) return;

  RaftCounters& counters = *dependencies_.counters;
  const int64_t late_ms =
      slow_disk_.Update(persisted_, core_->commit_index(), counters.slow_disk, now_ms);
  if (late_ms == 0 || space_.is_held()) return;
  const int64_t stalled_ms = now_ms - std::max(dependencies_.group_commit->progress_ms(*log_),
                                               slow_disk_.waits_since_ms().value_or(now_ms));
  if (stalled_ms < counters.cpu_delay.ExcusedMs(now_ms)) return;
  // Peers report single stalls, and a disk with the same jitter may have a few in a row.
  const int64_t compared_ms = std::max(std::min(late_ms, stalled_ms), late_ms / kStallsInARow);
  const std::vector<NodeId> successors = BetterSuccessors(compared_ms);
  if (successors.empty()) return;

  // The successors take turns. If one of them got all of this node's groups, it would be
  // overloaded, and the balancer would interrupt the producers a second time.
  slow_disk_.NoteHandover(counters.slow_disk, now_ms);
  const NodeId successor = successors[counters.slow_disk.TakeTurn() % successors.size()];
  // The decision log has the cause of a failure, and the next attempt follows.
  if (BeginTransfer(successor, "its disk is much slower than those of a majority").ok()) {
    counters.slow_disk_handovers.Add();
  }
}

std::vector<NodeId> RaftReplica::BetterSuccessors(int64_t late_ms) const {
  std::vector<NodeId> successors;
  const Configuration configuration = core_->configuration();
  for (const auto& [node, outbox] : outboxes_) {
    const bool is_ready = configuration.IsVoter(node) &&
                          SilentMs(node, *outbox) < options_.timeouts.election_ms &&
                          core_->MatchIndex(node).value_or(Index()) >= core_->commit_index();
    if (is_ready && dependencies_.counters->disks.IsBetter(node, late_ms, NowMs())) {
      successors.push_back(node);
    }
  }
  return successors;
}

// A follower's new term waits for the slow disk. Producers need not wait with it: that another node
// leads is true whatever this node stores. Nothing is sent or voted before the term is durable.
void RaftReplica::FollowBeforeTermIsStored() {
  if (!stable_write_ || core_->state() != RaftState::kFollower) return;
  const int64_t now_ms = NowMs();
  const bool is_stalled = now_ms - stable_write_began_ms_ >= DiskComparison::kStallMs;
  if (!is_stalled && !dependencies_.counters->slow_disk.IsSet(now_ms)) return;

  const StateChanged following{
      .state = RaftState::kFollower, .term = core_->term(), .leader = core_->leader()};
  const bool is_known =
      !is_leader() && leader() == following.leader && published_term() == following.term;
  if (is_known) return;

  // The earlier changes must not be announced after this one.
  for (Action& action : outputs_) {
    if (std::holds_alternative<StateChanged>(action)) action = following;
  }
  OnStateChanged(following);
}

}  // namespace cairn::consensus
