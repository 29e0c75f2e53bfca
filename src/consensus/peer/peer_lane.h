// PeerLane: one shard's own connections to the other nodes, which carry the Raft messages of its
// partitions (docs/adr/0059). Internal to the transport.
//
// A lane depends on the main connection of its direction. It is dialled once that is up, admits
// only the process that the main connection has admitted, and ends with it. So it inherits all
// checks of a peer's identity.
//
// Send and context() are thread-safe; the rest belongs to the lane's loop.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/mutex.h"
#include "consensus/peer/peer_context.h"
#include "consensus/peer/peer_incoming.h"
#include "consensus/peer/peer_outgoing.h"

namespace cairn::consensus {

class PeerLane final : private PeerIncoming::Owner, private PeerTransport::Handler {
 public:
  // `main` is shared with the transport, whose handler gets the messages and the rejections.
  PeerLane(std::shared_ptr<PeerContext> main, PeerTransport::Lane lane);

  const PeerContext& context() const { return *context_; }
  env::Executor& loop() const { return *context_->deps.loop; }
  // As PeerTransport::Send; nullopt if the lane has no connection to the node.
  std::optional<bool> Send(NodeId to, GroupId group, const Message& message, Urgency urgency);

  void SetIdentity(PeerIdentity self) { context_->options.identity = std::move(self); }
  // `on_state` gets OK when the connection is up, and an error when it has failed.
  void Connect(const PeerIdentity& peer, const std::string& address,
               const std::function<void(const absl::Status&)>& on_state);
  void Disconnect(NodeId node);
  // A heartbeat shows that all shards of the node run. If its lane stays silent all the same, the
  // connection is broken rather than busy, and fails early. That holds only while this shard keeps
  // up: the call was posted at `posted_ns`.
  void CheckSilence(NodeId node, int64_t posted_ns);
  // Calls back at once if there is no connection, and also when it ends.
  void NotifyWritable(NodeId node, absl::AnyInvocable<void()> callback);

  // Closes the node's incoming connections, and from now on admits those of `process`, if any.
  void Admit(NodeId node, const std::optional<PeerIdentity>& process);
  // `received` begins after the first byte.
  void Accept(std::unique_ptr<env::Connection> connection, std::string_view received);
  void Stop();

 private:
  struct Channel {
    std::shared_ptr<FrameChannel> channel;
    uint16_t version = 0;  // of the peer protocol
  };
  struct Outgoing {
    std::shared_ptr<PeerOutgoing> link;
    std::vector<absl::AnyInvocable<void()>> waiters;
    std::function<void(const absl::Status&)> on_state;
    int64_t checked_ns = 0;
    int silent_checks = 0;  // in a row
  };

  void OnIncomingUp(const std::shared_ptr<PeerIncoming>& incoming) override;
  void OnIncomingClosed(const std::shared_ptr<PeerIncoming>& incoming) override;
  void OnMessage(NodeId from, GroupId group, Message message) override;
  void OnMessagesEnd() override;
  void OnRequest(const PeerIdentity& from, uint16_t method, std::string payload,
                 PeerResponder responder) override;
  void OnRejected(PeerRejection kind, const std::string& address, const absl::Status& why) override;

  const std::shared_ptr<PeerContext> main_;
  const std::shared_ptr<PeerContext> context_ = std::make_shared<PeerContext>();
  std::map<NodeId, Outgoing> outgoing_;
  std::map<NodeId, PeerIdentity> admitted_;
  uint64_t next_incoming_ = 1;
  std::map<uint64_t, std::shared_ptr<PeerIncoming>> incoming_;
  std::vector<ReceivedMessage> received_;  // in the current read

  base::Mutex mutex_;
  std::map<NodeId, Channel> channels_ CAIRN_GUARDED_BY(mutex_);
};

}  // namespace cairn::consensus
