#include "consensus/peer/node_heartbeats.h"

#include <algorithm>
#include <utility>

namespace cairn::consensus {
namespace {

// Each punctual heartbeat takes this part of the slack away: half of it in about seven seconds.
constexpr int64_t kSlackDecay = 64;

}  // namespace

void ShardHeartbeats::NoteChange(NodeId peer) { node_.NoteChange(peer); }

int64_t ShardHeartbeats::ElectionTimeoutMs(NodeId peer) const {
  int64_t slack_ms = 0;
  for (const auto& [id, one] : peers_) {
    if (peer.value() == 0 ? !one.silent : id == peer) slack_ms = std::max(slack_ms, one.slack_ms);
  }
  return node_.timeouts_.election_ms + slack_ms;
}

bool ShardHeartbeats::Hears(NodeId peer) const {
  const auto found = peers_.find(peer);
  return found != peers_.end() && !found->second.silent;
}

int64_t ShardHeartbeats::HeardMs(NodeId peer) const {
  const auto found = peers_.find(peer);
  return found != peers_.end() ? found->second.heard_ms : 0;
}

bool ShardHeartbeats::SendEcho(NodeId peer, GroupId group, int64_t now_ms) {
  return node_.link_.Send(peer, group, Echo{.sent_ms = static_cast<uint64_t>(now_ms)},
                          Urgency::kSoon);
}

void ShardHeartbeats::MeasureDelay(NodeId peer, GroupId group) {
  const auto found = peers_.find(peer);
  if (found == peers_.end() || found->second.silent || found->second.echoes) return;
  const int64_t now_ms = node_.NowMs();
  if (SendEcho(peer, group, now_ms)) found->second.echoes = Echoes{group, now_ms, now_ms};
}

void ShardHeartbeats::Receive(NodeId from, GroupId group, const Echo& echo) {
  if (!echo.is_reply) {
    // If the link rejects the reply, that of the next Echo replaces it.
    (void)node_.link_.Send(from, group, Echo{.sent_ms = echo.sent_ms, .is_reply = true},
                           Urgency::kSoon);
    return;
  }
  const auto found = peers_.find(from);
  if (found == peers_.end()) return;
  std::optional<Echoes>& echoes = found->second.echoes;
  const auto sent_ms = static_cast<int64_t>(echo.sent_ms);
  if (!echoes || sent_ms < 0 || sent_ms > echoes->last_ms) return;
  // As for a late heartbeat. A peer with a queue may soon miss one.
  const RaftTimeouts& timeouts = node_.timeouts_;
  const int64_t needed_ms = std::min(2 * (node_.NowMs() - sent_ms), timeouts.longest_ms());
  found->second.slack_ms = std::max(found->second.slack_ms, needed_ms - timeouts.election_ms);
  if (sent_ms == echoes->last_ms) return echoes.reset();
  const int64_t next_ms = std::min(sent_ms + timeouts.heartbeat_ms, echoes->last_ms);
  echoes->first_ms = std::max(echoes->first_ms, next_ms);
}

int64_t ShardHeartbeats::DelayMs(NodeId peer) const {
  const auto found = peers_.find(peer);
  if (found == peers_.end() || found->second.silent) return 0;
  const std::optional<Echoes>& echoes = found->second.echoes;
  return echoes ? node_.NowMs() - echoes->first_ms : 0;
}

bool ShardHeartbeats::MeasuresDelays() const {
  return std::ranges::any_of(peers_,
                             [](const auto& peer) { return peer.second.echoes.has_value(); });
}

void ShardHeartbeats::Add(GroupId group, std::weak_ptr<Listener> listener) {
  // An expired pointer keeps the memory of its replica, and a calm cluster never calls Notify.
  if (listeners_.size() >= 2 * live_listeners_) {
    std::erase_if(listeners_, [](const auto& entry) { return entry.second.expired(); });
    live_listeners_ = listeners_.size();
  }
  listeners_[group] = std::move(listener);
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
  const int64_t now_ms = node_.NowMs();
  const RaftTimeouts& timeouts = node_.timeouts_;
  if (heartbeat.sequence != peer.last.sequence + 1) {
    // The sender does not know what was lost. A new epoch of this node wakes its leaders.
    NoteChange(from);
  } else if (const int64_t gap_ms = now_ms - peer.heard_ms; peer.heard_ms != 0) {
    // A longer gap was an outage.
    const int64_t needed_ms =
        gap_ms < timeouts.longest_ms() ? std::min(2 * gap_ms, timeouts.longest_ms()) : 0;
    peer.slack_ms =
        std::max(peer.slack_ms * (kSlackDecay - 1) / kSlackDecay, needed_ms - timeouts.election_ms);
  }
  if (heartbeat.epoch != peer.last.epoch) {
    Notify([from](Listener& listener) { listener.OnPeerChanged(from); });
  } else if (peer.silent) {
    Notify([from](Listener& listener) { listener.OnPeerExpectsHeartbeats(from); });
  }
  peer.last = heartbeat;
  peer.heard_ms = now_ms;
  peer.silent = false;
}

void ShardHeartbeats::OnDisconnected(NodeId id) {
  const auto peer = peers_.find(id);
  if (peer == peers_.end()) return;
  peer->second.echoes.reset();
  if (std::exchange(peer->second.slack_ms, 0) == 0) return;
  if (peer->second.silent) Notify([id](Listener& listener) { listener.OnPeerSilent(id); });
}

void ShardHeartbeats::Tick() {
  const int64_t now_ms = node_.NowMs();
  const auto [election_ms, interval_ms] = node_.timeouts_;
  // After a stall of this node, heartbeats may wait to be read. That excuses one tick.
  was_late_ = !was_late_ && now_ms - tick_due_ms_ > interval_ms;
  for (auto& [id, peer] : peers_) {
    if (peer.echoes && !peer.silent && SendEcho(id, peer.echoes->group, now_ms))
      peer.echoes->last_ms = now_ms;
    // The last tick before a follower's election timeout can end.
    if (was_late_ || peer.silent ||
        now_ms - peer.heard_ms <= election_ms + peer.slack_ms - interval_ms)
      continue;
    peer.silent = true;
    Notify([silent = id](Listener& listener) { listener.OnPeerSilent(silent); });
  }
  node_.OnTick(*this);
  // All shards tick at the same instants.
  tick_due_ms_ = now_ms - now_ms % interval_ms + interval_ms;
  scope_.After((tick_due_ms_ - now_ms) * 1'000'000, [this] { Tick(); });
}

ShardHeartbeats& NodeHeartbeats::AddShard(env::Executor& loop) {
  return *shards_.emplace_back(std::make_unique<ShardHeartbeats>(*this, loop));
}

void NodeHeartbeats::Start(std::function<std::vector<NodeId>()> peers) {
  peers_ = std::move(peers);
  for (const auto& shard : shards_) shard->scope_.Post([&one = *shard] { one.Tick(); });
}

void NodeHeartbeats::NoteChange(NodeId peer) {
  const base::MutexLock lock(mutex_);
  changed_.insert(peer);
}

void NodeHeartbeats::NoteDisconnected(NodeId peer) {
  NoteChange(peer);
  for (const auto& shard : shards_)
    shard->scope_.Post([&one = *shard, peer] { one.OnDisconnected(peer); });
}

void NodeHeartbeats::OnTick(const ShardHeartbeats& shard) {
  std::vector<NodeId> announced;
  {
    const base::MutexLock lock(mutex_);
    ticked_.insert(&shard);
    if (ticked_.size() < shards_.size()) return;
    ticked_.clear();
    ++sequence_;
    for (const NodeId peer : peers_()) {
      const bool has_changed = changed_.contains(peer);
      const NodeHeartbeat heartbeat{.epoch = epoch_ + changes_[peer] + (has_changed ? 1 : 0),
                                    .sequence = sequence_};
      // A refused heartbeat shows as a gap in the sequence, and its epoch waits for the next one.
      if (!link_.Send(peer, GroupId(0), heartbeat, Urgency::kNow) || !has_changed) continue;
      changed_.erase(peer);
      ++changes_[peer];
      announced.push_back(peer);
    }
  }
  // Only now: the heartbeat wakes every follower that was quiesced before it.
  for (const NodeId peer : announced) {
    for (const auto& each : shards_) {
      each->scope_.Post([&one = *each, peer] {
        one.Notify([peer](auto& listener) { listener.OnPeerExpectsHeartbeats(peer); });
      });
    }
  }
}

}  // namespace cairn::consensus
