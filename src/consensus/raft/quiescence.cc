#include "consensus/raft/quiescence.h"

#include <algorithm>
#include <utility>

namespace cairn::consensus {

std::vector<NodeId> Quiescence::NoteChange() {
  quiesced_by_ = trusted_leader_ = NodeId();
  CallWatcher();
  return std::exchange(relying_, {});
}

void Quiescence::NoteReliance(NodeId peer) {
  if (!std::ranges::contains(relying_, peer)) relying_.push_back(peer);
}

void Quiescence::CallWatcher() {
  if (on_wake_) std::exchange(on_wake_, nullptr)();
}

bool Quiescence::Wake(int64_t now_ms) {
  CallWatcher();
  if (!sleeps_) return false;
  sleeps_ = false;
  woken_ms_ = now_ms;
  return true;
}

void Quiescence::NoteQuiesce(NodeId leader, int64_t now_ms) {
  quiesced_by_ = trusted_leader_ = leader;
  leader_message_ms_ = now_ms;
}

void Quiescence::NoteMessageFrom(NodeId peer) {
  if (quiesced_by_ == peer) quiesced_by_ = NodeId();
}

void Quiescence::Trust(NodeId leader, int64_t now_ms) {
  trusted_leader_ = leader;
  leader_message_ms_ = now_ms;
}

void Quiescence::Distrust(NodeId peer) {
  if (trusted_leader_ == peer) quiesced_by_ = trusted_leader_ = NodeId();
}

int64_t Quiescence::LeaderHeardMs(int64_t node_heard_ms, int64_t patience_ms) const {
  if (quiesced_by_ == trusted_leader_) return node_heard_ms;
  return std::min(node_heard_ms, leader_message_ms_ + patience_ms);
}

}  // namespace cairn::consensus
