#include "consensus/peer/node_heartbeats.h"

#include <algorithm>
#include <utility>

#include "consensus/raft/append_times.h"

namespace cairn::consensus {
namespace {

// Each punctual heartbeat takes this part of the slack away: half of it in about seven seconds.
constexpr int64_t kSlackDecay = 64;
// On a starved node, one pass over thousands of listeners takes seconds, in which the shard's
// connections would time out.
constexpr size_t kListenersPerTask = 128;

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

std::optional<int64_t> ShardHeartbeats::SilentSinceMs(NodeId peer) const {
  const auto found = peers_.find(peer);
  if (found == peers_.end() || !found->second.silent) return std::nullopt;
  return found->second.silent_since_ms;
}

// Signs of life count only then, so that they do not delay the failover after a crash.
bool ShardHeartbeats::IsOverdue(const Peer& peer, int64_t now_ms) const {
  return now_ms - peer.heartbeat_ms > node_.timeouts_.heartbeat_ms * 3 / 2;
}

// A peer with another number of shards may send from one that runs, while another one hangs. So
// messages replace its heartbeats for a limited time.
void ShardHeartbeats::NoteMessageFrom(NodeId id) {
  const auto found = peers_.find(id);
  if (found == peers_.end() || found->second.silent) return;
  Peer& peer = found->second;
  const int64_t now_ms = node_.NowMs();
  const bool is_in_time = now_ms - peer.heartbeat_ms < node_.timeouts_.longest_ms();
  if (IsOverdue(peer, now_ms) && is_in_time) peer.heard_ms = now_ms;
}

void ShardHeartbeats::NoteProgress() {
  const int64_t now_ms = node_.NowMs();
  if (tick_due_ms_ == 0 || now_ms < progress_due_ms_ || scope_.stopped()) return;
  progress_due_ms_ = node_.NextIntervalMs(now_ms);
  node_.OnProgress(*this);
}

bool ShardHeartbeats::SendEcho(NodeId peer, GroupId group, int64_t now_ms) {
  return node_.link_.Send(peer, group, Echo{.sent_ms = static_cast<uint64_t>(now_ms)},
                          Urgency::kSoon);
}

void ShardHeartbeats::MeasureDelay(NodeId peer, GroupId group) {
  const auto found = peers_.find(peer);
  if (found == peers_.end() || found->second.silent || found->second.echoes) return;
  const int64_t now_ms = node_.NowMs();
  if (SendEcho(peer, group, now_ms)) found->second.echoes = Echoes{group, now_ms, now_ms, now_ms};
}

void ShardHeartbeats::Receive(NodeId from, GroupId group, const Echo& echo) {
  if (!echo.is_reply) {
    // If the link rejects the reply, that of the next Echo replaces it.
    (void)node_.link_.Send(from, group, Echo{.sent_ms = echo.sent_ms, .is_reply = true},
                           Urgency::kSoon);
    return;
  }
  const auto found = peers_.find(from);
  if (found == peers_.end() || found->second.silent) return;
  std::optional<Echoes>& echoes = found->second.echoes;
  const auto sent_ms = static_cast<int64_t>(echo.sent_ms);
  if (!echoes || sent_ms < echoes->began_ms || sent_ms > echoes->last_ms) return;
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

void ShardHeartbeats::Notify(Event event, NodeId peer) {
  // A new connection causes several epochs in a row, and one pass covers them all.
  const bool is_waiting = std::ranges::any_of(notices_, [&](const Notice& notice) {
    return notice.event == event && notice.peer == peer && notice.next == GroupId();
  });
  if (is_waiting) return;
  notices_.push_back({.event = event, .peer = peer});
  if (notices_.size() == 1) ContinueNotices();
}

void ShardHeartbeats::ContinueNotices() {
  const Notice notice = notices_.front();
  auto entry = listeners_.lower_bound(notice.next);
  for (size_t calls = 0; calls < kListenersPerTask && entry != listeners_.end(); ++calls) {
    if (const auto listener = entry->second.lock()) {
      std::invoke(notice.event, *listener, notice.peer);
      ++entry;
    } else {
      entry = listeners_.erase(entry);
    }
  }

  if (entry == listeners_.end()) {
    notices_.pop_front();
  } else {
    notices_.front().next = entry->first;
  }
  if (!notices_.empty()) scope_.Post([this] { ContinueNotices(); });
  NoteProgress();
}

void ShardHeartbeats::Receive(NodeId from, const NodeHeartbeat& heartbeat) {
  Peer& peer = peers_[from];
  const int64_t now_ms = node_.NowMs();
  const RaftTimeouts& timeouts = node_.timeouts_;
  if (heartbeat.sequence != peer.last.sequence + 1) {
    // The sender does not know what was lost. A new epoch of this node wakes its leaders.
    NoteChange(from);
  } else if (const int64_t gap_ms = now_ms - peer.heartbeat_ms; peer.heartbeat_ms != 0) {
    // A longer gap was an outage.
    const int64_t needed_ms =
        gap_ms < timeouts.longest_ms() ? std::min(2 * gap_ms, timeouts.longest_ms()) : 0;
    peer.slack_ms =
        std::max(peer.slack_ms * (kSlackDecay - 1) / kSlackDecay, needed_ms - timeouts.election_ms);
  }
  const bool was_silent = peer.silent;
  if (heartbeat.epoch != peer.last.epoch) {
    Notify(&Listener::OnPeerChanged, from);
  } else if (peer.silent) {
    Notify(&Listener::OnPeerBack, from);
    if (now_ms - peer.silent_since_ms >= kInSyncMs) Notify(&Listener::OnPeerAbsent, from);
  }
  peer.last = heartbeat;
  peer.heartbeat_ms = peer.heard_ms = now_ms;
  peer.silent = peer.absent = false;
  // An echo that was sent before the silence has measured that, and no queue.
  if (was_silent) peer.echoes.reset();
}

void ShardHeartbeats::OnDisconnected(NodeId id) {
  const auto peer = peers_.find(id);
  if (peer == peers_.end()) return;
  peer->second.echoes.reset();
  if (std::exchange(peer->second.slack_ms, 0) == 0) return;
  if (peer->second.silent) Notify(&Listener::OnPeerSilent, id);
}

void ShardHeartbeats::Tick() {
  const int64_t now_ms = node_.NowMs();
  if (tick_due_ms_ != 0) node_.cpu_delay_.NoteTimer(now_ms - tick_due_ms_, now_ms);
  // After a stall of this node, heartbeats may wait to be read. That excuses one tick.
  was_late_ = !was_late_ && now_ms - tick_due_ms_ > node_.timeouts_.heartbeat_ms;
  tick_due_ms_ = node_.NextIntervalMs(now_ms);
  scope_.After((tick_due_ms_ - now_ms) * 1'000'000, [this] { Tick(); });

  NoteProgress();
  for (auto& [id, peer] : peers_) Watch(id, peer, now_ms);
}

void ShardHeartbeats::Watch(NodeId id, Peer& peer, int64_t now_ms) {
  if (peer.silent) {
    if (peer.absent || now_ms - peer.silent_since_ms < kInSyncMs) return;
    peer.absent = true;
    return Notify(&Listener::OnPeerAbsent, id);
  }

  if (peer.echoes && SendEcho(id, peer.echoes->group, now_ms)) peer.echoes->last_ms = now_ms;
  if (!IsOverdue(peer, now_ms)) return;
  peer.heard_ms = std::max(peer.heard_ms, node_.ArrivalMs(id));
  // The heartbeat may wait behind calls on the main connection, so ask on the shard's own.
  const auto partition = listeners_.upper_bound(GroupId(0));
  if (partition != listeners_.end()) MeasureDelay(id, partition->first);

  // The last tick before a follower's election timeout can end.
  const auto [election_ms, interval_ms] = node_.timeouts_;
  if (was_late_ || now_ms - peer.heard_ms <= election_ms + peer.slack_ms - interval_ms) return;
  peer.silent = true;
  peer.silent_since_ms = now_ms;
  Notify(&Listener::OnPeerSilent, id);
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

void NodeHeartbeats::NoteArrival(NodeId peer) {
  const base::MutexLock lock(mutex_);
  arrivals_ms_[peer] = NowMs();
}

int64_t NodeHeartbeats::ArrivalMs(NodeId peer) {
  const base::MutexLock lock(mutex_);
  return arrivals_ms_[peer];
}

void NodeHeartbeats::OnProgress(const ShardHeartbeats& shard) {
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
        one.Notify(&ShardHeartbeats::Listener::OnPeerExpectsHeartbeats, peer);
      });
    }
  }
}

}  // namespace cairn::consensus
