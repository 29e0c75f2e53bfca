// Quiescence: who relies on node heartbeats instead of the messages of one Raft group
// (docs/adr/0046).
//
// A RaftReplica owns it, and sends the messages that its answers call for. Thread-compatible. Times
// are monotonic.
//
// Invariant: a follower that is quiesced by a leader also trusts that leader.
#pragma once

#include <cstdint>
#include <functional>
#include <vector>

#include "base/types.h"

namespace cairn::consensus {

class Quiescence {
 public:
  // The replica's phase, role or members have changed, so it trusts nobody, and its watcher is
  // called. Returns the peers that relied on it, which need a Wake.
  std::vector<NodeId> NoteChange();
  // The replica has acknowledged something to `peer`, which may now rely on it.
  void NoteReliance(NodeId peer);

  // ---- on a leader ----

  // The leader has no timer.
  bool sleeps() const { return sleeps_; }
  void Sleep() { sleeps_ = true; }
  // `on_wake` is called once, by the next Wake, NoteChange or CallWatcher.
  void Watch(std::function<void()> on_wake) { on_wake_ = std::move(on_wake); }
  void CallWatcher();
  // Returns true if the leader was asleep.
  bool Wake(int64_t now_ms);
  int64_t woken_ms() const { return woken_ms_; }

  // ---- on a follower; 0 means no node ----

  // The leader whose Quiesce was its last message.
  NodeId quiesced_by() const { return quiesced_by_; }
  // The leader whose node heartbeats count as its own.
  NodeId trusted_leader() const { return trusted_leader_; }
  // A Quiesce has arrived. `leader` is its sender, or 0 if the replica has not accepted it.
  void NoteQuiesce(NodeId leader, int64_t now_ms);
  // Any other message but a probe ends the quiescence by its sender.
  void NoteMessageFrom(NodeId peer);
  // The current leader has sent entries or a heartbeat, and its node is heard.
  void Trust(NodeId leader, int64_t now_ms);
  void Distrust(NodeId peer);
  // When the trusted leader counts as heard, if its node was heard at `node_heard_ms`. Unless the
  // follower is quiesced, that is at most `patience_ms` after the leader's last message.
  int64_t LeaderHeardMs(int64_t node_heard_ms, int64_t patience_ms) const;

 private:
  bool sleeps_ = false;
  int64_t woken_ms_ = 0;
  std::function<void()> on_wake_;
  NodeId quiesced_by_;
  NodeId trusted_leader_;
  int64_t leader_message_ms_ = 0;
  std::vector<NodeId> relying_;
};

}  // namespace cairn::consensus
