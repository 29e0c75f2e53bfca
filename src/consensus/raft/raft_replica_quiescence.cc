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

// A follower on a silent node is left out once it has left the in-sync list. Its node's next
// heartbeat wakes the group.
bool RaftReplica::QuiesceAsLeader() {
  const auto is_at_rest = [this](const auto& outbox) {
    return HearsNodeOf(outbox.first) ? outbox.second->MayQuiesceAt(core_->last_index())
                                     : outbox.second->SilentMs() >= kInSyncMs;
  };
  if (!options_.quiesces || dependencies_.heartbeats == nullptr || !Runs() || outboxes_.empty() ||
      !outputs_.empty() || !core_->IsIdle() || !std::ranges::all_of(outboxes_, is_at_rest)) {
    return false;
  }
  const Configuration configuration = core_->configuration();
  const auto live = std::ranges::count_if(outboxes_, [&](const auto& outbox) {
    return configuration.IsVoter(outbox.first) && HearsNodeOf(outbox.first);
  });
  if (outboxes_.size() + 1 != configuration.members().size() ||
      static_cast<size_t>(live) < configuration.voter_count() / 2) {
    return false;
  }
  bool sleeps = true;
  for (const auto& [node, outbox] : outboxes_) {
    if (HearsNodeOf(node)) {
      outbox->Quiesce(Urgency::kSoon);
      sleeps = sleeps && outbox->quiesced();
    } else {
      outbox->Park();
    }
  }
  quiescence_.SetSleeps(sleeps);
  return sleeps;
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
  OnPeerSilent(peer);
  quiescence_.Distrust(peer);
}

// ---- ShardHeartbeats::Listener ----

// The heartbeat may be older than a Quiesce on another connection. A peer that
// knows no Wake has only one connection.
void RaftReplica::OnPeerChanged(NodeId peer) {
  if (quiescence_.quiesced_by() == peer)
    (void)dependencies_.peers->Send(peer, options_.group, Wake(), Urgency::kSoon);
  StopRelyingOn(peer);
}

// A follower stays quiesced, in case the heartbeats resume before its timer ends.
void RaftReplica::OnPeerSilent(NodeId peer) {
  if (!Runs()) return;
  if (quiescence_.trusted_leader() != peer) return WakeOutbox(peer);
  CreditNodeHeartbeats();
  ArmTimer();
}

void RaftReplica::OnPeerExpectsHeartbeats(NodeId peer) {
  if (Runs()) WakeOutbox(peer);
}

}  // namespace cairn::consensus
