// PeerLink: the way to the other nodes, as a Raft group sees it. PeerTransport implements it.
#pragma once

#include "absl/functional/any_invocable.h"
#include "base/types.h"
#include "consensus/raft/raft_message.h"

namespace cairn::consensus {

// Modulo the number of shards, it is the group's shard. Neighbouring partitions of a topic, and
// neighbouring topics, get different ones.
constexpr uint64_t SpreadOf(GroupId group) { return group.value() + (group.value() >> 16); }

struct ReceivedMessage {
  NodeId from;
  GroupId group;
  Message message;
};

// When a message is to leave. kSoon: within a few milliseconds, with others; for what is said often
// and waited for by nobody.
enum class Urgency { kNow, kSoon };

// Thread-safe. A group's messages to one node arrive in their order, or not at all.
class PeerLink {
 public:
  virtual ~PeerLink() = default;

  // False: the message was dropped, because there is no connection, its queue is full, or the
  // peer does not know this kind of message.
  virtual bool Send(NodeId to, GroupId group, const Message& message, Urgency urgency) = 0;

  // Calls `ready`, on any thread and at most once, when a Send that was refused is worth another
  // try: the queue has drained or the connection is back. Dropped uncalled when the node is
  // unknown.
  virtual void NotifyWritable(NodeId to, GroupId group, absl::AnyInvocable<void()> ready) = 0;
};

}  // namespace cairn::consensus
