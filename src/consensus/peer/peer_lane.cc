#include "consensus/peer/peer_lane.h"

#include <utility>

namespace cairn::consensus {
namespace {

// A shard may be busy for long. The main connection notices a dead peer sooner.
constexpr int64_t kLanePatienceFactor = 3;

bool IsSameProcess(const PeerIdentity& a, const PeerIdentity& b) {
  return a.node_uuid == b.node_uuid && a.run == b.run;
}

}  // namespace

PeerLane::PeerLane(std::shared_ptr<PeerContext> main, PeerTransport::Lane lane)
    : main_(std::move(main)) {
  context_->deps = {.loop = lane.loop,
                    .clock = main_->deps.clock,
                    .random = nullptr,
                    .dialer = lane.dialer,
                    .handler = this};
  context_->options = main_->options;
  context_->options.handshake_timeout_ns *= kLanePatienceFactor;
  context_->options.silence_ns *= kLanePatienceFactor;
  context_->original_of = [](const PeerIdentity&) { return nullptr; };
}

std::optional<bool> PeerLane::Send(NodeId to, GroupId group, const Message& message,
                                   Urgency urgency) {
  std::shared_ptr<FrameChannel> channel;
  bool is_older = false;
  {
    const base::MutexLock lock(mutex_);
    const auto found = channels_.find(to);
    if (found == channels_.end()) return std::nullopt;
    channel = found->second.channel;
    is_older = found->second.version < PeerVersionOf(message);
  }
  if (!is_older) return context_->Send(channel.get(), group, message, urgency);
  const std::optional<Message> older = ForOlderPeer(message);
  return older && context_->Send(channel.get(), group, *older, urgency);
}

void PeerLane::Connect(const PeerIdentity& peer, const std::string& address,
                       const std::function<void(const absl::Status&)>& on_state) {
  const NodeId node = peer.node;
  const auto up = [this, peer, on_state](const PeerIdentity& found) {
    if (!IsSameProcess(peer, found)) return on_state(absl::UnavailableError("it has restarted"));
    {
      const base::MutexLock lock(mutex_);
      const PeerOutgoing& link = *outgoing_.at(peer.node).link;
      channels_[peer.node] = {.channel = link.channel(), .version = link.version()};
    }
    on_state(absl::OkStatus());
  };
  const auto down = [on_state](const absl::Status& why, bool /*refused*/) { on_state(why); };
  const auto drained = [this, node] {
    for (auto& waiter : std::exchange(outgoing_.at(node).waiters, {}))
      NotifyWritable(node, std::move(waiter));
  };
  outgoing_[node].on_state = on_state;
  auto& link = outgoing_[node].link;
  link = std::make_shared<PeerOutgoing>(
      context_,
      PeerOutgoing::Target{.address = address, .purpose = PeerPurpose::kPeer, .node = node},
      PeerOutgoing::Events{.up = up, .down = down, .drained = drained});
  link->Start();
}

// It counts checks, not time, so that a pause of either shard adds only one.
void PeerLane::CheckSilence(NodeId node, int64_t posted_ns) {
  constexpr int64_t kBehindAfterNs = 100'000'000;
  constexpr int kChecksPerPing = 4;
  constexpr int kMaxSilentChecks = 9;  // an idle end sends a ping within six
  const auto found = outgoing_.find(node);
  if (found == outgoing_.end() || !found->second.link->up()) return;
  Outgoing& lane = found->second;
  const int64_t now_ns = context_->deps.clock->MonotonicNs();
  // Under overload, the peer's pings are late, too, and new connections would add to the load.
  if (now_ns - posted_ns > kBehindAfterNs) lane.silent_checks = 0;
  if (now_ns - lane.checked_ns < context_->options.ping_after_ns / kChecksPerPing) return;
  const bool is_heard =
      lane.link->channel()->last_heard_ns() >= std::exchange(lane.checked_ns, now_ns);
  lane.silent_checks = is_heard ? 0 : lane.silent_checks + 1;
  if (lane.silent_checks == kMaxSilentChecks)
    lane.on_state(
        absl::UnavailableError("a shard's connection is silent, although the shard runs"));
}

void PeerLane::Disconnect(NodeId node) {
  auto gone = outgoing_.extract(node);
  if (gone.empty()) return;
  gone.mapped().link->Close(absl::CancelledError("closed"));
  {
    const base::MutexLock lock(mutex_);
    channels_.erase(node);
  }
  if (context_->stopped) return;
  for (auto& waiter : gone.mapped().waiters) waiter();
}

void PeerLane::NotifyWritable(NodeId node, absl::AnyInvocable<void()> callback) {
  const auto found = outgoing_.find(node);
  if (found == outgoing_.end()) return callback();
  const PeerOutgoing& link = *found->second.link;
  if (link.up() && link.channel()->writable()) return callback();
  found->second.waiters.push_back(std::move(callback));
}

void PeerLane::Admit(NodeId node, const std::optional<PeerIdentity>& process) {
  std::erase_if(incoming_, [node](const auto& entry) {
    if (entry.second->peer().node != node) return false;
    entry.second->Close();
    return true;
  });
  admitted_.erase(node);
  if (process) admitted_[node] = *process;
}

void PeerLane::Accept(std::unique_ptr<env::Connection> connection, std::string_view received) {
  if (context_->stopped) return;
  if (incoming_.size() >= context_->options.max_incoming) {
    return context_->Reject(PeerRejection::kOverloaded, connection->peer_address(),
                            absl::ResourceExhaustedError("too many incoming connections"));
  }
  const uint64_t id = next_incoming_++;
  PeerIncoming::Owner& owner = *this;
  incoming_[id] = std::make_shared<PeerIncoming>(context_, owner, id);
  incoming_[id]->Start(std::move(connection), received);
}

void PeerLane::Stop() {
  context_->stopped = true;
  while (!outgoing_.empty()) Disconnect(outgoing_.begin()->first);
  for (const auto& [id, incoming] : std::exchange(incoming_, {})) incoming->Close();
}

void PeerLane::OnIncomingUp(const std::shared_ptr<PeerIncoming>& incoming) {
  const auto admitted = admitted_.find(incoming->peer().node);
  if (admitted != admitted_.end() && IsSameProcess(admitted->second, incoming->peer())) return;
  context_->Reject(
      PeerRejection::kNotAllowed, incoming->channel()->peer_address(),
      absl::FailedPreconditionError("a lane of a process that has no main connection"));
  incoming->Close();
  incoming_.erase(incoming->id());
}

void PeerLane::OnIncomingClosed(const std::shared_ptr<PeerIncoming>& incoming) {
  OnMessagesEnd();  // those before a bad frame
  incoming_.erase(incoming->id());
}

void PeerLane::OnMessage(NodeId from, GroupId group, Message message) {
  received_.push_back({from, group, std::move(message)});
}

void PeerLane::OnMessagesEnd() {
  if (!received_.empty()) main_->deps.handler->OnLaneMessages(std::exchange(received_, {}));
}

void PeerLane::OnRequest(const PeerIdentity& /*from*/, uint16_t /*method*/, std::string /*payload*/,
                         PeerResponder responder) {
  responder.Respond(absl::UnimplementedError("a lane carries no requests"));
}

void PeerLane::OnRejected(PeerRejection kind, const std::string& address, const absl::Status& why) {
  main_->deps.loop->Post([main = main_, kind, address, why] { main->Reject(kind, address, why); });
}

}  // namespace cairn::consensus
