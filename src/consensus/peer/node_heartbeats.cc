#include "consensus/peer/node_heartbeats.h"

#include <utility>

namespace cairn::consensus {

void ShardHeartbeats::NoteChange() { node_.NoteChange(); }

bool ShardHeartbeats::Hears(NodeId peer) const {
  const auto found = peers_.find(peer);
  return found != peers_.end() && !found->second.silent;
}

int64_t ShardHeartbeats::HeardMs(NodeId peer) const {
  const auto found = peers_.find(peer);
  return found != peers_.end() ? found->second.heard_ms : 0;
}

void ShardHeartbeats::Notify(const std::function<void(Listener&)>& call) {
  std::erase_if(listeners_, [&](const auto& entry) {
    const auto listener = entry.second.lock();
    if (listener != nullptr) call(*listener);
    return listener == nullptr;
  });
}

void ShardHeartbeats::Receive(NodeId from, const NodeHeartbeat& heartbeat) {
  Peer& peer = peers_[from];
  // The sender does not know what was lost. A new epoch of this node wakes its leaders.
  if (heartbeat.sequence != peer.last.sequence + 1) NoteChange();
  if (heartbeat.epoch != peer.last.epoch) {
    Notify([from](Listener& listener) { listener.OnPeerChanged(from); });
  }
  peer = {.last = heartbeat, .heard_ms = node_.NowMs(), .silent = false};
}

void ShardHeartbeats::Tick() {
  const int64_t now_ms = node_.NowMs();
  const auto [election_ms, interval_ms] = node_.timeouts_;
  for (auto& [id, peer] : peers_) {
    // The last tick before a follower's election timeout can end.
    if (peer.silent || now_ms - peer.heard_ms <= election_ms - interval_ms) continue;
    peer.silent = true;
    Notify([silent = id](Listener& listener) { listener.OnPeerSilent(silent); });
  }
  node_.OnTick(*this);
  // All shards tick at the same instants.
  scope_.After((interval_ms - now_ms % interval_ms) * 1'000'000, [this] { Tick(); });
}

ShardHeartbeats& NodeHeartbeats::AddShard(env::Executor& loop) {
  return *shards_.emplace_back(std::make_unique<ShardHeartbeats>(*this, loop));
}

void NodeHeartbeats::Start(std::function<std::vector<NodeId>()> peers) {
  peers_ = std::move(peers);
  for (const auto& shard : shards_) shard->scope_.Post([&one = *shard] { one.Tick(); });
}

void NodeHeartbeats::OnTick(const ShardHeartbeats& shard) {
  NodeHeartbeat heartbeat{.epoch = epoch_};
  bool changed = false;
  {
    base::MutexLock lock(mutex_);
    ticked_.insert(&shard);
    if (ticked_.size() < shards_.size()) return;
    ticked_.clear();
    heartbeat.sequence = last_.sequence + 1;
    changed = std::exchange(last_, heartbeat).epoch != heartbeat.epoch;
  }
  // A refused heartbeat shows as a gap in the sequence.
  for (const NodeId peer : peers_()) (void)link_.Send(peer, GroupId(0), heartbeat, Urgency::kNow);
  if (!changed) return;
  // Only now: the heartbeat wakes every follower that was quiesced before it.
  for (const auto& each : shards_) {
    each->scope_.Post([&one = *each] { one.Notify(&ShardHeartbeats::Listener::OnEpochAnnounced); });
  }
}

}  // namespace cairn::consensus
