// RaftReplica: an idle group stops its heartbeats and timers, and relies on the heartbeats of its
// nodes (docs/adr/0046).
#include <algorithm>
#include <utility>

#include "consensus/peer/peer_outbox.h"
#include "consensus/raft/raft_replica.h"

namespace cairn::consensus {

void RaftReplica::NoteChange() {
  quiesced_by_ = NodeId();
  if (dependencies_.heartbeats != nullptr) dependencies_.heartbeats->NoteChange();
}

bool RaftReplica::HearsNodeOf(NodeId peer) const {
  return dependencies_.heartbeats != nullptr && dependencies_.heartbeats->Hears(peer);
}

// ---- the leader ----

void RaftReplica::AnnounceCommitTo(NodeId node, PeerOutbox& outbox) {
  const Index last = core_->last_index();
  if (Runs() && HearsNodeOf(node) && core_->own_term_committed() && core_->commit_index() == last) {
    if (outbox.MayQuiesceAt(last)) return outbox.Quiesce(Urgency::kNow);
    if (outbox.DeferCommitNotice()) return;
  }
  outbox.AnnounceCommit();
}

bool RaftReplica::QuiesceAsLeader() {
  const auto may_quiesce = [this](const auto& outbox) {
    return HearsNodeOf(outbox.first) && outbox.second->MayQuiesceAt(core_->last_index());
  };
  if (!Runs() || outboxes_.empty() || !outputs_.empty() || !core_->IsIdle() ||
      !std::ranges::all_of(outboxes_, may_quiesce)) {
    return false;
  }
  for (const auto& [node, outbox] : outboxes_) outbox->Quiesce(Urgency::kSoon);
  leads_quiesced_ =
      std::ranges::all_of(outboxes_, [](const auto& outbox) { return outbox.second->quiesced(); });
  return leads_quiesced_;
}

void RaftReplica::WakeAsLeader() {
  if (!std::exchange(leads_quiesced_, false)) return;
  woken_ms_ = NowMs();
  // The followers owed no answers, so they get a whole election timeout for the next ones.
  core_->RestartElectionTimer(woken_ms_);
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
  quiesced_by_ = accepted && Runs() ? from : NodeId();
}

void RaftReplica::CreditNodeHeartbeats() {
  if (quiesced_by_.value() != 0)
    core_->RestartElectionTimer(dependencies_.heartbeats->HeardMs(quiesced_by_));
}

// ---- ShardHeartbeats::Listener ----

void RaftReplica::OnPeerChanged(NodeId peer) {
  OnPeerSilent(peer);
  if (quiesced_by_ == peer) quiesced_by_ = NodeId();
}

// A follower stays quiesced, in case the heartbeats resume before its timer ends.
void RaftReplica::OnPeerSilent(NodeId peer) {
  if (!Runs()) return;
  if (quiesced_by_ != peer) return WakeOutbox(peer);
  CreditNodeHeartbeats();
  ArmTimer();
}

void RaftReplica::OnEpochAnnounced() {
  if (!Runs()) return;
  for (const auto& [node, outbox] : outboxes_) WakeOutbox(node);
}

}  // namespace cairn::consensus
