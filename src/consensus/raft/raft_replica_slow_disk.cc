// RaftReplica: a leader whose disk falls behind its followers' hands over (docs/adr/0082).
#include <variant>
#include <vector>

#include "consensus/peer/peer_outbox.h"
#include "consensus/raft/raft_replica.h"

namespace cairn::consensus {

// The engine commits an entry without this disk only if a majority of the other voters has it.
void RaftReplica::WatchOwnDisk() {
  if (!Runs() || core_->state() != RaftState::kLeader) return;
  const int64_t now_ms = NowMs();
  SlowDiskMark& mark = dependencies_.counters->slow_disk;
  const int64_t late_ms = slow_disk_.Update(persisted_, core_->commit_index(), mark, now_ms);
  if (late_ms == 0 || space_.is_held()) return;

  slow_disk_.NoteHandover(mark, now_ms);
  const NodeId successor = SuccessorInTurn(mark.TakeTurn());
  // The decision log has the cause of a failure, and the next attempt follows.
  if (BeginTransfer(successor, "its disk is much slower than those of a majority").ok()) {
    dependencies_.counters->slow_disk_handovers.Add();
  }
}

// The voters that have all committed entries take turns. If one of them got all of this node's
// groups, it would be overloaded, and the balancer would interrupt the producers a second time.
NodeId RaftReplica::SuccessorInTurn(uint64_t turn) const {
  std::vector<NodeId> candidates;
  const Configuration configuration = core_->configuration();
  for (const auto& [node, outbox] : outboxes_) {
    if (configuration.IsVoter(node) && SilentMs(node, *outbox) < options_.timeouts.election_ms &&
        core_->MatchIndex(node).value_or(Index()) >= core_->commit_index()) {
      candidates.push_back(node);
    }
  }
  return candidates.empty() ? BestSuccessor() : candidates[turn % candidates.size()];
}

// A follower's new term waits for the slow disk. Producers need not wait with it: that another node
// leads is true whatever this node stores. Nothing is sent or voted before the term is durable.
void RaftReplica::FollowBeforeTermIsStored() {
  if (!stable_write_ || core_->state() != RaftState::kFollower) return;
  if (!dependencies_.counters->slow_disk.IsSet(NowMs())) return;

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
