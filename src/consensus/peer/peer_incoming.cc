#include "consensus/peer/peer_incoming.h"

#include <algorithm>
#include <utility>

#include "base/crc32c.h"
#include "base/error_info.h"
#include "base/node_text.h"
#include "base/status_macros.h"
#include "base/strings.h"

namespace cairn::consensus {
namespace {

// Such an answer takes no more of a full queue than the error in its place would.
constexpr size_t kSmallAnswerBytes = 128;

}  // namespace

void PeerIncoming::Start(std::unique_ptr<env::Connection> connection, std::string_view received) {
  handshake_timer_ = context_->deps.loop->PostAfter(
      context_->options.handshake_timeout_ns, [weak = weak_from_this()] {
        const auto self = weak.lock();
        if (!self || self->closed_ || self->up_) return;
        if (!self->refused_) {
          self->context_->Reject(PeerRejection::kHandshakeTimeout, self->channel_->peer_address(),
                                 absl::UnavailableError("handshake timed out"));
        }
        self->Close();
        self->owner_.OnIncomingClosed(self);
      });
  channel_ = std::make_shared<FrameChannel>(
      context_->ChannelOptions(), std::move(connection),
      FrameChannel::Events{.frame = [weak = weak_from_this()](Frame frame) -> absl::Status {
                             const auto self = weak.lock();
                             if (!self || self->closed_) return absl::CancelledError("closed");
                             return self->OnFrame(std::move(frame));
                           },
                           .frames_end =
                               [weak = weak_from_this()] {
                                 const auto self = weak.lock();
                                 if (!self || self->closed_) return;
                                 self->context_->deps.handler->OnMessagesEnd();
                               },
                           .closed =
                               [weak = weak_from_this()](const absl::Status& why) {
                                 if (const auto self = weak.lock()) self->OnClosed(why);
                               },
                           .drained = {}});
  channel_->Start(received);
}

void PeerIncoming::Close() {
  if (closed_) return;
  closed_ = true;
  up_ = false;
  context_->deps.loop->Cancel(handshake_timer_);
  channel_->Close();
}

void PeerIncoming::OnClosed(const absl::Status& why) {
  if (closed_) return;
  if (const auto kind = PeerContext::KindOf(why); kind && !refused_) {
    context_->Reject(*kind, channel_->peer_address(), why);
  }
  Close();
  owner_.OnIncomingClosed(shared_from_this());
}

absl::Status PeerIncoming::OnFrame(Frame frame) {
  if (!up_) {
    if (frame.type == FrameType::kHello && !refused_) return OnHello(frame);
  } else if (frame.type == FrameType::kRequest) {
    return OnRequest(std::move(frame));
  } else if (IsRaftMessage(frame.type) && purpose_ == PeerPurpose::kPeer) {
    const GroupId group = frame.group;
    received_->CountMessage(frame);
    CAIRN_ASSIGN_OR_RETURN(Message message, DecodeMessage(std::move(frame)));
    context_->messages_received.fetch_add(1, std::memory_order_relaxed);
    if (std::holds_alternative<NodeHeartbeat>(message)) owner_.OnNodeHeartbeat(peer_.node);
    context_->deps.handler->OnMessage(peer_.node, group, std::move(message));
    return absl::OkStatus();
  }
  return absl::FailedPreconditionError(
      base::StrCat("unexpected frame of type ", static_cast<int>(frame.type)));
}

absl::Status PeerIncoming::OnHello(const Frame& frame) {
  CAIRN_ASSIGN_OR_RETURN(Hello hello, DecodeHello(frame));
  const PeerIdentity self = context_->Introduction();
  const PeerIdentity& peer = hello.from;
  // Where a copy is, nobody should look for the original.
  const PeerIdentity* const original = context_->original_of(peer);
  if (original == nullptr) {
    context_->deps.handler->OnIntroduced(
        peer, {.target = hello.target, .target_name = hello.target_name});
  }
  const auto refuse = [&](PeerRejection kind, RefusalReason reason, const std::string& why) {
    Refuse(kind, reason, why, self);
    return absl::OkStatus();
  };
  if (hello.version_min > kPeerVersionMax || hello.version_max < kPeerVersionMin) {
    return refuse(PeerRejection::kWrongVersion, RefusalReason::kWrongVersion,
                  base::StrCat("no common version: this node supports peer protocol versions ",
                               kPeerVersionMin, " to ", kPeerVersionMax));
  }
  if (!self.cluster.is_nil() && !peer.cluster.is_nil() && self.cluster != peer.cluster) {
    return refuse(PeerRejection::kWrongCluster, RefusalReason::kWrongCluster,
                  base::StrCat("the called node belongs to cluster ", self.cluster.ToString(),
                               ", and the caller to cluster ", peer.cluster.ToString()));
  }
  // Between two members, the cluster ID has decided.
  const bool has_new_node = self.cluster.is_nil() || peer.cluster.is_nil();
  const bool has_identities = !self.cluster_identity.empty() && !peer.cluster_identity.empty();
  if (has_new_node && has_identities && self.cluster_identity != peer.cluster_identity) {
    return refuse(PeerRejection::kWrongCluster, RefusalReason::kWrongCluster,
                  base::StrCat(self.name, " has the cluster_identity \"", self.cluster_identity,
                               "\", but ", peer.name, " has \"", peer.cluster_identity, "\""));
  }
  // A node that lost its disk answers at its former address, and must not get what was meant for
  // its former self.
  if (hello.target.value() != 0 && hello.target != self.node) {
    // Callers of all releases recognize a node without an ID by "this is node 0, not ".
    const std::string name = self.node == NodeId() ? "" : self.name;
    return refuse(PeerRejection::kWrongTarget, RefusalReason::kWrongTarget,
                  base::StrCat("this is ", base::NodeText(self.node, name), ", not ",
                               base::NodeText(hello.target)));
  }
  if (!self.node_uuid.is_nil() && peer.node_uuid == self.node_uuid) {
    return refuse(PeerRejection::kWrongTarget, RefusalReason::kWrongTarget,
                  "this node is the caller itself");
  }
  if (hello.purpose == PeerPurpose::kPeer &&
      (peer.node.value() == 0 || peer.cluster.is_nil() || hello.target.value() == 0)) {
    return refuse(PeerRejection::kNotAllowed, RefusalReason::kNotAllowed,
                  "a peer must be a registered node and must name the node it is calling");
  }
  if (original != nullptr && hello.purpose == PeerPurpose::kPeer) {
    // It hears from whom it is a copy, and ends. Nobody else may have told it.
    Refuse(PeerRejection::kNotAllowed, RefusalReason::kNotAllowed,
           std::string(base::StdView(CopyOf(peer).message())),
           context_->is_copy(peer, *original) ? *original : context_->self());
    return absl::OkStatus();
  }
  if (const absl::Status valid = context_->deps.handler->ValidatePeer(peer, hello.purpose);
      !valid.ok()) {
    const auto info = base::GetErrorInfo(valid);
    const bool removed = info && info->reason == base::reason::kNodeRemoved;
    return refuse(PeerRejection::kNotAllowed,
                  removed ? RefusalReason::kRemoved : RefusalReason::kNotAllowed,
                  std::string(base::StdView(valid.message())));
  }
  if (hello.purpose == PeerPurpose::kPeer &&
      hello.version_max < context_->deps.handler->LowestPeerVersion()) {
    return refuse(
        PeerRejection::kWrongVersion, RefusalReason::kWrongVersion,
        base::StrCat(peer.name, " runs an older release than the cluster now needs; upgrade it"));
  }
  if (const absl::Status current = context_->deps.handler->ValidateOwnMark(peer, hello.target_mark);
      !current.ok()) {
    return refuse(PeerRejection::kNotAllowed, RefusalReason::kNotAllowed,
                  std::string(base::StdView(current.message())));
  }
  peer_ = std::move(hello.from);
  purpose_ = hello.purpose;
  received_ = &context_->received.From(peer_.node);
  up_ = true;
  context_->deps.loop->Cancel(handshake_timer_);
  context_->accepts.fetch_add(1, std::memory_order_relaxed);
  channel_->set_max_frame_bytes(kMaxFrameBytes);
  channel_->Append([&](env::SliceBuffer& to) {
    EncodeWelcome({.version = std::min(hello.version_max, kPeerVersionMax),
                   .from = self,
                   .dialler_mark = context_->deps.handler->MarkOf(peer_.node)},
                  to);
    return absl::OkStatus();
  });
  owner_.OnIncomingUp(shared_from_this());
  return absl::OkStatus();
}

void PeerIncoming::Refuse(PeerRejection kind, RefusalReason reason, const std::string& why,
                          const PeerIdentity& from) {
  context_->Reject(kind, channel_->peer_address(), absl::FailedPreconditionError(why));
  refused_ = true;
  channel_->Append([&](env::SliceBuffer& to) {
    EncodeRefusal({reason, why, from}, to);
    return absl::OkStatus();
  });
  channel_->CloseWhenSent();
}

absl::Status PeerIncoming::OnRequest(Frame frame) {
  const size_t frame_bytes = SizeOf(frame);
  CAIRN_ASSIGN_OR_RETURN(Request request, DecodeRequest(std::move(frame)));
  received_->CountCall(request.method, frame_bytes);
  const uint64_t id = request.id;
  const size_t size = request.payload.size();
  const std::shared_ptr<Requests> requests = requests_;
  if (const size_t waiting = requests->count.load();
      waiting >= context_->options.max_calls ||
      (waiting > 0 && requests->bytes.load() + size > context_->options.max_call_bytes)) {
    const bool told = channel_->Append([&](env::SliceBuffer& to) {
      EncodeErrorResponse(
          id,
          base::MakeError(absl::StatusCode::kResourceExhausted,
                          "too many pending requests from this peer", base::reason::kOverloaded),
          to);
      return absl::OkStatus();
    });
    if (told) return absl::OkStatus();
    return absl::ResourceExhaustedError("the peer is not reading its responses");
  }
  requests->count.fetch_add(1);
  requests->bytes.fetch_add(size);
  PeerResponder responder([weak = std::weak_ptr<FrameChannel>(channel_), requests, id,
                           size](absl::StatusOr<std::string> result) {
    requests->count.fetch_sub(1);
    requests->bytes.fetch_sub(size);
    const auto channel = weak.lock();
    if (!channel) return;
    if (result.ok() && result->size() > kMaxPayloadBytes) {
      result = absl::InternalError("the response exceeds the frame size limit");
    }
    if (result.ok()) {
      const auto payload = std::make_shared<const std::string>(*std::move(result));
      const uint32_t crc = base::Crc32c(*payload);
      const bool queued = channel->Append(
          [&](env::SliceBuffer& to) {
            EncodeResponse(id, payload, crc, to);
            return absl::OkStatus();
          },
          payload->size() <= kSmallAnswerBytes ? FrameChannel::Limit::kIgnore
                                               : FrameChannel::Limit::kRespect);
      if (queued) return;
      // Not RESOURCE_EXHAUSTED, which says that the request was not carried out.
      result = base::MakeError(absl::StatusCode::kUnavailable,
                               "the response was dropped: the queue to the peer is full",
                               base::reason::kOverloaded);
    }
    // Small, and no more of them than requests were let in.
    channel->Append(
        [&](env::SliceBuffer& to) {
          EncodeErrorResponse(id, result.status(), to);
          return absl::OkStatus();
        },
        FrameChannel::Limit::kIgnore);
  });
  context_->deps.handler->OnRequest(peer_, request.method, std::move(request.payload),
                                    std::move(responder));
  return absl::OkStatus();
}

}  // namespace cairn::consensus
