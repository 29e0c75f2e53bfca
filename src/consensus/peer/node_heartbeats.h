// NodeHeartbeats: one heartbeat for each pair of nodes, in the place of those of all quiesced
// groups (docs/adr/0046).
//
// A heartbeat says that every shard of its sender runs. While its epoch stays the same, it also
// says that no Wake was lost. After a new epoch or a silence, the groups fall back to their own
// heartbeats. So quiescence delays no failover, and Raft's safety does not depend on it.
//
// A busy shard sends the heartbeat from the middle of its work. While a heartbeat is overdue, any
// message of that node to a shard is a sign of life, too (docs/adr/0097).
//
// Heartbeats that arrive late show that a node is overloaded. The timeouts for it then grow for a
// while, because elections would add to the load (docs/adr/0059).
//
// Heartbeats overtake the messages of partitions, so they do not reveal their backlog. When an
// answer is overdue, the shard therefore sends an Echo after the queued messages, and one in each
// interval until the last has returned.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <vector>

#include "base/mutex.h"
#include "consensus/peer/peer_link.h"
#include "consensus/raft/cpu_delay.h"
#include "consensus/raft/raft_timeouts.h"
#include "env/clock.h"
#include "env/scope.h"

namespace cairn::consensus {

class NodeHeartbeats;

// What one shard knows of the other nodes. Belongs to the shard's loop.
class ShardHeartbeats {
 public:
  // A replica. Its callbacks must not add or remove listeners. On a shard with many of them, they
  // come a few tasks after their event.
  class Listener {
   public:
    virtual ~Listener() = default;
    // The replica on `peer` may have changed.
    virtual void OnPeerChanged(NodeId peer) = 0;
    virtual void OnPeerSilent(NodeId peer) = 0;
    // The peer has been silent for kInSyncMs, or is heard again after that.
    virtual void OnPeerAbsent(NodeId peer) = 0;
    // The peer is heard again, and no message was lost.
    virtual void OnPeerBack(NodeId peer) = 0;
    // The peer has got a new epoch from this node: its followers expect heartbeats.
    virtual void OnPeerExpectsHeartbeats(NodeId peer) = 0;
  };

  ShardHeartbeats(NodeHeartbeats& node, env::Executor& loop) : node_(node), scope_(loop) {}

  void Add(GroupId group, std::weak_ptr<Listener> listener);
  void Receive(NodeId from, const NodeHeartbeat& heartbeat);
  // As NodeHeartbeats::NoteChange.
  void NoteChange(NodeId peer);
  // A message of one of the shard's groups has come from `peer`.
  void NoteMessageFrom(NodeId peer);
  // The shard has finished a step of its work. It then counts as running, although its timers wait.
  void NoteProgress();
  void Stop() { scope_.Stop(); }

  // False for a node that is silent, or whose version sends no node heartbeats.
  bool Hears(NodeId peer) const;
  // Of its last sign of life, on the monotonic clock; 0 before the first heartbeat.
  int64_t HeardMs(NodeId peer) const;
  // When it was found silent; nullopt if it is heard, or has never been.
  std::optional<int64_t> SilentSinceMs(NodeId peer) const;
  // For a follower of `peer`; with 0, for any other replica.
  int64_t ElectionTimeoutMs(NodeId peer) const;

  // An answer of `peer` in `group` is overdue. Does nothing if the peer is silent, knows no Echo,
  // or is being measured.
  void MeasureDelay(NodeId peer, GroupId group);
  void Receive(NodeId from, GroupId group, const Echo& echo);
  // The age of the oldest Echo that `peer` has not returned: a later message may still be queued.
  // It is 0 for a silent peer.
  int64_t DelayMs(NodeId peer) const;
  // If this is false, DelayMs is 0 for all peers.
  bool MeasuresDelays() const;

 private:
  friend class NodeHeartbeats;
  // The outstanding echoes to one peer, and when the first and the last were sent.
  struct Echoes {
    GroupId group;         // selects the connection
    int64_t began_ms = 0;  // replies to earlier echoes are ignored
    int64_t first_ms = 0;
    int64_t last_ms = 0;
  };
  struct Peer {
    NodeHeartbeat last;
    int64_t heartbeat_ms = 0;  // when `last` came
    int64_t heard_ms = 0;      // the same, or the time of a later sign of life
    bool silent = true;
    int64_t silent_since_ms = 0;
    bool absent = false;   // the listeners were told
    int64_t slack_ms = 0;  // added to the election timeout
    std::optional<Echoes> echoes;
  };

  using Event = void (Listener::*)(NodeId peer);
  // An event on its way to all listeners.
  struct Notice {
    Event event;
    NodeId peer;
    GroupId next = {};  // the listeners before this one have it
  };

  void Tick();
  void Watch(NodeId id, Peer& peer, int64_t now_ms);
  bool IsOverdue(const Peer& peer, int64_t now_ms) const;
  bool SendEcho(NodeId peer, GroupId group, int64_t now_ms);
  void OnDisconnected(NodeId id);
  void Notify(Event event, NodeId peer);
  void ContinueNotices();

  NodeHeartbeats& node_;
  env::Scope scope_;
  int64_t tick_due_ms_ = 0;  // 0 before the first tick
  int64_t progress_due_ms_ = 0;
  bool was_late_ = false;  // the last tick
  std::map<NodeId, Peer> peers_;
  std::map<GroupId, std::weak_ptr<Listener>> listeners_;
  size_t live_listeners_ = 0;   // when Add last removed the expired ones
  std::deque<Notice> notices_;  // at most two for each event and peer
};

// Thread-safe after Start.
class NodeHeartbeats {
 public:
  // `epoch` is random, so that a restart changes it. `cpu_delay` learns how late the shards run.
  NodeHeartbeats(const env::Clock& clock, PeerLink& link, RaftTimeouts timeouts, uint64_t epoch,
                 CpuDelay& cpu_delay)
      : clock_(clock), link_(link), cpu_delay_(cpu_delay), timeouts_(timeouts), epoch_(epoch) {}

  // Before Start. The result lives as long as this object.
  ShardHeartbeats& AddShard(env::Executor& loop);
  // `peers` is called on any shard's loop. The heartbeats end when a shard is stopped.
  void Start(std::function<std::vector<NodeId>()> peers);

  // Messages to the peer may be lost, or it knows no Wake. Its next heartbeat has a new epoch.
  void NoteChange(NodeId peer);
  // The same. A peer whose connection has ended is not merely slow.
  void NoteDisconnected(NodeId peer);
  // A heartbeat of the peer is on its way to the shards, which may be busy.
  void NoteArrival(NodeId peer);

 private:
  friend class ShardHeartbeats;

  int64_t NowMs() const { return clock_.MonotonicNs() / 1'000'000; }
  // The same instant for all shards.
  int64_t NextIntervalMs(int64_t now_ms) const {
    return now_ms - now_ms % timeouts_.heartbeat_ms + timeouts_.heartbeat_ms;
  }
  int64_t ArrivalMs(NodeId peer);
  // Sends a heartbeat if all other shards have made progress since the last one.
  void OnProgress(const ShardHeartbeats& shard);

  const env::Clock& clock_;
  PeerLink& link_;
  CpuDelay& cpu_delay_;
  const RaftTimeouts timeouts_;
  std::function<std::vector<NodeId>()> peers_;
  std::vector<std::unique_ptr<ShardHeartbeats>> shards_;
  const uint64_t epoch_;
  base::Mutex mutex_;
  std::set<const ShardHeartbeats*> ticked_ CAIRN_GUARDED_BY(mutex_);
  uint64_t sequence_ CAIRN_GUARDED_BY(mutex_) = 0;
  std::set<NodeId> changed_ CAIRN_GUARDED_BY(mutex_);            // since the last heartbeat
  std::map<NodeId, uint64_t> changes_ CAIRN_GUARDED_BY(mutex_);  // added to epoch_
  std::map<NodeId, int64_t> arrivals_ms_ CAIRN_GUARDED_BY(mutex_);
};

}  // namespace cairn::consensus
