// What the parts of a PeerTransport share. Internal to the transport.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "base/node_text.h"
#include "base/strings.h"
#include "consensus/peer/frame_channel.h"
#include "consensus/peer/peer_transport.h"

namespace cairn::consensus {

// Why a process is no peer while another one with its data directory is.
inline absl::Status CopyOf(const PeerIdentity& peer) {
  return absl::FailedPreconditionError(base::StrCat(
      base::NodeText(peer.node, peer.name), " is connected from an address other than ",
      peer.address, ": one of the two is running with a copy of its data directory"));
}

// Belongs to the loop, but for the counters.
struct PeerContext {
  PeerTransport::Dependencies deps;
  PeerTransport::Options options;
  bool stopped = false;  // the handler is not called any more
  // The process that is the node which this one says it is, or was when both were alive. Null: it
  // is nobody's copy.
  std::function<const PeerIdentity*(const PeerIdentity&)> original_of;
  // Whether that is certain. Otherwise `peer` may be the same node that has moved, and the answer
  // comes with a later call.
  std::function<bool(const PeerIdentity& peer, const PeerIdentity& original)> is_copy;

  std::shared_ptr<FrameChannel::Counters> bytes = std::make_shared<FrameChannel::Counters>();
  PeerBytes received;
  std::atomic<uint64_t> messages_sent{0};
  std::atomic<uint64_t> messages_received{0};
  std::atomic<uint64_t> messages_refused{0};
  std::atomic<uint64_t> dials{0};
  std::atomic<uint64_t> connects{0};
  std::atomic<uint64_t> disconnects{0};
  std::atomic<uint64_t> accepts{0};
  std::array<std::atomic<uint64_t>, kPeerRejections> rejections{};

  const PeerIdentity& self() const { return options.identity; }
  // This node, as a handshake describes it.
  PeerIdentity Introduction() const {
    PeerIdentity identity = options.identity;
    identity.cluster_identity = deps.handler->ClusterIdentity();
    return identity;
  }

  // Queues and counts a message; `channel` null: there is no connection. Any thread.
  bool Send(FrameChannel* channel, GroupId group, const Message& message, Urgency urgency) {
    // A Wake is lost only with its connection. Each one follows a change, so they are few.
    const auto limit = std::holds_alternative<Wake>(message) ? FrameChannel::Limit::kIgnore
                                                             : FrameChannel::Limit::kRespect;
    const auto encode = [&](env::SliceBuffer& to) { return EncodeMessage(group, message, to); };
    const bool sent = channel != nullptr && channel->Append(encode, limit, urgency);
    (sent ? messages_sent : messages_refused).fetch_add(1, std::memory_order_relaxed);
    // The write is relayed, so it would wait until a busy shard has finished its turn. Any posted
    // task wakes the loop.
    if (sent && std::holds_alternative<NodeHeartbeat>(message)) deps.loop->Post([] {});
    return sent;
  }

  // Any thread.
  void AddTraffic(PeerCounters& to) const {
    to.messages_sent += messages_sent.load(std::memory_order_relaxed);
    to.messages_received += messages_received.load(std::memory_order_relaxed);
    to.messages_refused += messages_refused.load(std::memory_order_relaxed);
    to.bytes_sent += bytes->bytes_sent.load(std::memory_order_relaxed);
    to.bytes_received += bytes->bytes_received.load(std::memory_order_relaxed);
    to.writes += bytes->writes.load(std::memory_order_relaxed);
    received.AddTo(to.received_from);
  }

  void AddConnections(PeerCounters& to) const {
    to.dials += dials.load(std::memory_order_relaxed);
    to.connects += connects.load(std::memory_order_relaxed);
    to.disconnects += disconnects.load(std::memory_order_relaxed);
    to.accepts += accepts.load(std::memory_order_relaxed);
    for (size_t i = 0; i < kPeerRejections; ++i) {
      to.rejections[i] += rejections[i].load(std::memory_order_relaxed);
    }
  }

  // Counts and tells.
  void Reject(PeerRejection kind, const std::string& address, const absl::Status& why) {
    rejections[static_cast<size_t>(kind)].fetch_add(1, std::memory_order_relaxed);
    if (!stopped) deps.handler->OnRejected(kind, address, why);
  }

  FrameChannel::Options ChannelOptions() const {
    return {.loop = deps.loop,
            .clock = deps.clock,
            .counters = bytes,
            .queue_limit_bytes = options.queue_limit_bytes,
            .ping_after_ns = options.ping_after_ns,
            .silence_ns = options.silence_ns,
            .max_frame_bytes = kMaxHandshakeBytes};
  }

  // What a channel that ended with `why` is to be counted as; nullopt: a connection ended, as they
  // do.
  static std::optional<PeerRejection> KindOf(const absl::Status& why) {
    switch (why.code()) {
      case absl::StatusCode::kDataLoss:
        return PeerRejection::kBadChecksum;
      case absl::StatusCode::kInvalidArgument:
        return PeerRejection::kMalformed;
      case absl::StatusCode::kResourceExhausted:
        return PeerRejection::kOversized;
      case absl::StatusCode::kOutOfRange:
        return PeerRejection::kTruncated;
      case absl::StatusCode::kFailedPrecondition:
        return PeerRejection::kUnexpected;
      default:
        return std::nullopt;
    }
  }
};

}  // namespace cairn::consensus
