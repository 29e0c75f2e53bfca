// RaftReplica: an idle group stops its heartbeats and timers, and relies on the heartbeats of its
// nodes (docs/adr/0046).
#include <algorithm>
#include <utility>

#include "consensus/peer/peer_outbox.h"
#include "consensus/raft/raft_replica.h"

namespace cairn::consensus {

void RaftReplica::NoteChange() {
  for (const NodeId peer : quiescence_.NoteChange()) {
    if (!outboxes_.contains(peer)) SendWake(peer);
  }
  for (const auto& [node, outbox] : outboxes_) {
    SendWake(node);
    if (Runs()) outbox->Wake();
  }
}

void RaftReplica::SendWake(NodeId peer) {
  if (dependencies_.heartbeats == nullptr) return;
  if (!dependencies_.peers->Send(peer, options_.group, Wake(), Urgency::kSoon)) {
    dependencies_.heartbeats->NoteChange(peer);
  }
}

bool RaftReplica::HearsNodeOf(NodeId peer) const {
  return dependencies_.heartbeats != nullptr && dependencies_.heartbeats->Hears(peer);
}

// ---- the leader ----

void RaftReplica::AnnounceCommitTo(NodeId node, PeerOutbox& outbox) {
  const Index last = core_->last_index();
  if (options_.quiesces && Runs() && HearsNodeOf(node) && core_->own_term_committed() &&
      core_->commit_index() == last) {
    if (outbox.MayQuiesceAt(last)) return outbox.Quiesce(Urgency::kNow);
    if (outbox.DeferCommitNotice()) return;
  }
  outbox.AnnounceCommit();
}

std::optional<int64_t> RaftReplica::AbsentSinceMs(NodeId node, const PeerOutbox& outbox) const {
  if (!options_.quiesces || dependencies_.heartbeats == nullptr) return std::nullopt;
  const std::optional<int64_t> since_ms = dependencies_.heartbeats->SilentSinceMs(node);
  return since_ms && outbox.answered_ms() < *since_ms ? since_ms : std::nullopt;
}

int64_t RaftReplica::SilentMs(NodeId node, const PeerOutbox& outbox) const {
  const std::optional<int64_t> since_ms = AbsentSinceMs(node, outbox);
  return std::max(outbox.SilentMs(), since_ms ? NowMs() - *since_ms : 0);
}

// A follower that answers although its node sends no heartbeats needs those of the group.
bool RaftReplica::IsAtRest(NodeId node, const PeerOutbox& outbox) const {
  if (HearsNodeOf(node)) return outbox.IsQuiescedAt(core_->last_index());
  return AbsentSinceMs(node, outbox).has_value() || outbox.SilentMs() >= kInSyncMs;
}

bool RaftReplica::HearsMajority() const {
  const Configuration configuration = core_->configuration();
  const auto live = std::ranges::count_if(outboxes_, [&](const auto& outbox) {
    return configuration.IsVoter(outbox.first) && HearsNodeOf(outbox.first);
  });
  return static_cast<size_t>(live) >= configuration.voter_count() / 2;
}

// A follower on a silent node is left out. That node's next heartbeat wakes the group if need be.
bool RaftReplica::QuiesceAsLeader() {
  if (!options_.quiesces || dependencies_.heartbeats == nullptr || !Runs() || outboxes_.empty() ||
      !outputs_.empty() || !core_->IsIdle()) {
    return false;
  }

  bool all_rest = true;
  for (const auto& [node, outbox] : outboxes_) {
    if (HearsNodeOf(node) && outbox->MayQuiesceAt(core_->last_index())) {
      outbox->Quiesce(Urgency::kSoon);
    }
    all_rest = all_rest && IsAtRest(node, *outbox);
  }
  if (!all_rest || outboxes_.size() + 1 != core_->configuration().members().size() ||
      !HearsMajority()) {
    return false;
  }

  for (const auto& [node, outbox] : outboxes_) {
    if (!HearsNodeOf(node)) outbox->Park();
  }
  quiescence_.Sleep();
  return true;
}

bool RaftReplica::WatchSleep(std::function<void()> on_wake) {
  if (!Runs() || !serves() || space_.quorum_lacks_space()) return false;
  if (!quiescence_.sleeps() && (!core_->IsIdle() || core_->configuration().members().size() > 1))
    return false;
  quiescence_.Watch(std::move(on_wake));
  return true;
}

void RaftReplica::WakeAsLeader() {
  if (!quiescence_.Wake(NowMs())) return;
  // The followers owed no answers, so they get a whole election timeout for the next ones.
  core_->RestartElectionTimer(quiescence_.woken_ms());
}

void RaftReplica::WakeOutbox(NodeId node) {
  if (const auto outbox = outboxes_.find(node); outbox != outboxes_.end()) {
    outbox->second->Wake();
    ArmTimer();
  }
}

// ---- followers ----

void RaftReplica::ReceiveQuiesce(NodeId from, const Quiesce& quiesce) {
  core_->Receive(from, quiesce, NowMs());
  // Otherwise it is answered like any heartbeat, which keeps the leader awake.
  const bool accepted = Runs() && HearsNodeOf(from) && outputs_.empty() && core_->IsIdle() &&
                        core_->leader() == from && core_->term() == quiesce.term &&
                        core_->last_index() == quiesce.last_index;
  answer_urgency_ = accepted ? std::nullopt : std::optional(Urgency::kSoon);
  Drain();
  answer_urgency_ = Urgency::kNow;
  quiescence_.NoteQuiesce(accepted && Runs() ? from : NodeId(), NowMs());
}

void RaftReplica::StopRelyingOn(NodeId peer) {
  if (Runs() && quiescence_.trusted_leader() == peer) {
    RunElectionTimer();
  } else if (Runs()) {
    WakeOutbox(peer);
  }
  quiescence_.Distrust(peer);
}

void RaftReplica::RunElectionTimer() {
  CreditNodeHeartbeats();
  ArmTimer();
}

// ---- ShardHeartbeats::Listener ----

// The heartbeat may be older than a Quiesce on another connection. A peer that
// knows no Wake has only one connection.
void RaftReplica::OnPeerChanged(NodeId peer) {
  if (quiescence_.quiesced_by() == peer)
    (void)dependencies_.peers->Send(peer, options_.group, Wake(), Urgency::kSoon);
  StopRelyingOn(peer);
}

// A follower stays quiesced, in case the heartbeats resume before its timer ends. A leader sleeps
// on while it hears a majority.
void RaftReplica::OnPeerSilent(NodeId peer) {
  if (!Runs()) return;
  if (quiescence_.trusted_leader() == peer) return RunElectionTimer();
  if (outboxes_.contains(peer) && !HearsMajority()) WakeOutbox(peer);
}

// The follower has left the in-sync list, or has returned to it.
void RaftReplica::OnPeerAbsent(NodeId peer) {
  if (outboxes_.contains(peer)) quiescence_.CallWatcher();
}

void RaftReplica::OnPeerBack(NodeId peer) {
  const auto outbox = outboxes_.find(peer);
  if (!Runs() || outbox == outboxes_.end()) return;
  if (!outbox->second->IsQuiescedAt(core_->last_index())) WakeOutbox(peer);
}

void RaftReplica::OnPeerExpectsHeartbeats(NodeId peer) {
  if (Runs()) WakeOutbox(peer);
}

}  // namespace cairn::consensus
