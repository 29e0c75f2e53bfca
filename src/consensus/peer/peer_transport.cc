#include "consensus/peer/peer_transport.h"

#include <algorithm>
#include <map>
#include <unordered_map>
#include <utility>
#include <vector>

#include "base/backoff.h"
#include "base/check.h"
#include "base/crc32c.h"
#include "base/mutex.h"
#include "base/node_text.h"
#include "base/strings.h"
#include "consensus/peer/copy_watch.h"
#include "consensus/peer/peer_context.h"
#include "consensus/peer/peer_incoming.h"
#include "consensus/peer/peer_lane.h"
#include "consensus/peer/peer_outgoing.h"

namespace cairn::consensus {

class PeerTransport::Impl : public std::enable_shared_from_this<Impl>, public PeerIncoming::Owner {
 public:
  Impl(Dependencies dependencies, Options options) {
    context_->deps = std::move(dependencies);
    context_->options = std::move(options);
    // Asked by connections, which are closed before this ends.
    context_->original_of = [this](const PeerIdentity& peer) { return OriginalOf(peer); };
    context_->is_copy = [this](const PeerIdentity& peer, const PeerIdentity& original) {
      return copies_.IsCopy(peer, original);
    };
    for (const Lane& lane : context_->deps.lanes)
      lanes_.push_back(std::make_shared<PeerLane>(context_, lane));
  }

  // ---- any thread ----

  bool Send(NodeId to, GroupId group, const Message& message, Urgency urgency) {
    const bool has_lane = HasLane(group);
    if (has_lane) {
      if (const auto sent = LaneOf(group)->Send(to, group, message, urgency)) return *sent;
    }
    std::shared_ptr<FrameChannel> channel;
    bool is_older = false;
    {
      base::MutexLock lock(mutex_);
      if (const auto at = shared_.find(to); at != shared_.end()) {
        channel = at->second.outgoing;
        is_older = channel && at->second.version < PeerVersionOf(message);
        // A group never changes its connection, which would reorder its messages.
        if (has_lane && at->second.version >= kPeerVersionWithLanes) channel = nullptr;
      }
    }
    if (!is_older) return context_->Send(channel.get(), group, message, urgency);
    const std::optional<Message> older = ForOlderPeer(message);
    return older && context_->Send(channel.get(), group, *older, urgency);
  }

  std::optional<int64_t> LastHeardMs(NodeId node) const {
    base::MutexLock lock(mutex_);
    const auto at = shared_.find(node);
    if (at == shared_.end()) return std::nullopt;
    const Shared& shared = at->second;
    int64_t heard_ns = shared.heard_ns;
    if (shared.outgoing) heard_ns = std::max(heard_ns, shared.outgoing->last_heard_ns());
    if (shared.incoming) heard_ns = std::max(heard_ns, shared.incoming->last_heard_ns());
    if (heard_ns < 0) return std::nullopt;
    return heard_ns / 1'000'000;
  }

  bool IsGone(NodeId node) const {
    base::MutexLock lock(mutex_);
    const auto at = shared_.find(node);
    if (at == shared_.end()) return false;
    const Shared& shared = at->second;
    return !shared.outgoing && !shared.incoming && !shared.trouble.empty();
  }

  std::string Trouble(NodeId node) const {
    base::MutexLock lock(mutex_);
    const auto at = shared_.find(node);
    return at == shared_.end() || at->second.outgoing ? "" : at->second.trouble;
  }

  size_t queued_bytes(NodeId node) const {
    base::MutexLock lock(mutex_);
    const auto at = shared_.find(node);
    return at == shared_.end() || !at->second.outgoing ? 0 : at->second.outgoing->queued_bytes();
  }

  PeerCounters counters() const {
    PeerCounters counters;
    context_->AddTraffic(counters);
    for (const auto& lane : lanes_) lane->context().AddTraffic(counters);
    context_->AddConnections(counters);
    return counters;
  }

  // Runs `task` on the loop.
  template <typename Task>
  void Post(Task task) {
    context_->deps.loop->Post(
        [self = shared_from_this(), task = std::move(task)]() mutable { task(*self); });
  }

  void PostCall(auto call, const auto& to, uint16_t method, std::string payload, int64_t timeout_ns,
                CallDone done) {
    if (payload.size() > kMaxPayloadBytes) {
      return Post([done = std::move(done)](Impl&) mutable {
        done(absl::InvalidArgumentError("the payload is over the limit of one frame"));
      });
    }
    const auto shared = std::make_shared<const std::string>(std::move(payload));
    Post([=, crc = base::Crc32c(*shared), done = std::move(done)](Impl& impl) mutable {
      (impl.*call)(to, method, shared, crc, timeout_ns, std::move(done));
    });
  }

  // ---- the loop ----

  void SetPeer(NodeId node, std::vector<std::string> addresses) {
    if (context_->stopped) return;
    Peer& peer = peers_[node];
    if (peer.addresses == addresses) return;
    const std::string dialled = peer.link ? peer.addresses[peer.at] : "";
    peer.addresses = std::move(addresses);
    peer.node = node;
    const auto kept = std::find(peer.addresses.begin(), peer.addresses.end(), dialled);
    peer.at = kept == peer.addresses.end()
                  ? 0
                  : static_cast<size_t>(std::distance(peer.addresses.begin(), kept));
    // What is under way to the best address, or is up at any of them, goes on.
    if (peer.link && kept != peer.addresses.end() && (peer.up || peer.at == 0)) return;
    peer.at = 0;
    {
      base::MutexLock lock(mutex_);
      shared_.try_emplace(node);
      if (const auto at = incoming_by_node_.find(node); at != incoming_by_node_.end()) {
        shared_[node].incoming = at->second->channel();
      }
    }
    Redial(peer, "its address has changed");
  }

  void RemovePeer(NodeId node) {
    const auto at = peers_.find(node);
    if (at == peers_.end()) return;
    Drop(at->second, absl::UnavailableError("the peer was removed"));
    peers_.erase(at);
    // It dials again, and is told why it is refused.
    if (const auto incoming = incoming_by_node_.find(node); incoming != incoming_by_node_.end()) {
      SetIncoming(node, nullptr);
      incoming->second->Close();
      incoming_.erase(incoming->second->id());
      incoming_by_node_.erase(incoming);
    }
    base::MutexLock lock(mutex_);
    shared_.erase(node);
  }

  void NotifyWritable(NodeId node, GroupId group, absl::AnyInvocable<void()> callback) {
    const auto at = peers_.find(node);
    if (at == peers_.end()) return;
    Peer& peer = at->second;
    const bool uses_lane =
        peer.up && HasLane(group) && peer.link->version() >= kPeerVersionWithLanes;
    if (uses_lane && peer.lanes_up == lanes_.size()) {
      return LaneOf(group)->loop().Post(
          [lane = LaneOf(group), node, then = std::move(callback)]() mutable {
            lane->NotifyWritable(node, std::move(then));
          });
    }
    if (!uses_lane && peer.up && peer.link->channel()->writable()) return callback();
    peer.waiters.emplace_back(group, std::move(callback));
  }

  void Call(NodeId to, uint16_t method, std::shared_ptr<const std::string> payload, uint32_t crc,
            int64_t timeout_ns, CallDone done) {
    if (context_->stopped) return done(absl::CancelledError("the transport has stopped"));
    const auto at = peers_.find(to);
    if (at == peers_.end() || !at->second.link) {
      const std::string name = at == peers_.end() ? "" : at->second.identity.name;
      return done(absl::UnavailableError("no connection to " + base::NodeText(to, name)));
    }
    at->second.link->Call(method, std::move(payload), crc, timeout_ns, std::move(done));
  }

  void CallAddress(const std::string& address, uint16_t method,
                   std::shared_ptr<const std::string> payload, uint32_t crc, int64_t timeout_ns,
                   CallDone done) {
    if (context_->stopped) return done(absl::CancelledError("the transport has stopped"));
    if (dialled_.size() >= context_->options.max_dialled_calls) {
      return done(absl::ResourceExhaustedError("too many calls by address at once"));
    }
    const uint64_t id = next_dialled_++;
    DialledCall& call = dialled_[id];
    call.done = std::move(done);
    const int64_t deadline_ns = context_->deps.clock->MonotonicNs() + timeout_ns;
    call.timer = context_->deps.loop->PostAfter(timeout_ns, [weak = weak_from_this(), id, address] {
      if (const auto self = weak.lock()) {
        self->FinishDialled(
            id, absl::DeadlineExceededError(base::StrCat("request to ", address, " timed out")));
      }
    });
    call.link = std::make_shared<PeerOutgoing>(
        context_, PeerOutgoing::Target{.address = address, .purpose = PeerPurpose::kCalls},
        PeerOutgoing::Events{
            .up =
                [this, id, method, payload, crc, deadline_ns](const PeerIdentity&) {
                  const int64_t left_ns = deadline_ns - context_->deps.clock->MonotonicNs();
                  dialled_[id].link->Call(method, payload, crc, std::max<int64_t>(left_ns, 0),
                                          [this, id](absl::StatusOr<std::string> result) {
                                            FinishDialled(id, std::move(result));
                                          });
                },
            .down =
                [this, id, address](const absl::Status& why, bool refused) {
                  FinishDialled(id, refused ? why
                                            : absl::UnavailableError(
                                                  base::StrCat("connection to ", address, ": ",
                                                               base::StdView(why.message()))));
                },
            .drained = {}});
    call.link->Start();
  }

  void Accept(std::unique_ptr<env::Connection> connection, std::string received) {
    if (const auto lane = received.empty() ? std::nullopt : LaneOfFirstByte(received[0]);
        lane && !lanes_.empty()) {
      return lanes_[*lane % lanes_.size()]->Accept(std::move(connection),
                                                   std::string_view(received).substr(1));
    }
    if (context_->stopped) return;
    if (incoming_.size() >= context_->options.max_incoming) {
      return context_->Reject(PeerRejection::kOverloaded, connection->peer_address(),
                              absl::ResourceExhaustedError("too many incoming connections"));
    }
    if (received.empty() || received[0] != kPeerFirstByte) {
      return context_->Reject(PeerRejection::kMalformed, connection->peer_address(),
                              absl::InvalidArgumentError("not a peer's first byte"));
    }
    const uint64_t id = next_incoming_++;
    auto incoming = std::make_shared<PeerIncoming>(context_, *this, id);
    incoming_[id] = incoming;
    incoming->Start(std::move(connection), std::string_view(received).substr(1));
  }

  void UpdateIdentity(PeerIdentity identity) {
    if (context_->stopped || identity == context_->self()) return;
    context_->options.identity = std::move(identity);
    OnEachLane([self = context_->self()](PeerLane& lane) { lane.SetIdentity(self); });
    for (const auto& [node, incoming] : std::exchange(incoming_by_node_, {})) {
      SetIncoming(node, nullptr);
      incoming->Close();
      incoming_.erase(incoming->id());
    }
    for (auto& [node, peer] : peers_) Redial(peer, "this node has a new identity");
  }

  void Stop(absl::AnyInvocable<void()> done) {
    const absl::Status why = absl::CancelledError("the transport has stopped");
    context_->stopped = true;
    for (const auto& [node, peer] : std::exchange(peers_, {})) {
      if (peer.retry != 0) context_->deps.loop->Cancel(peer.retry);
      if (peer.link) peer.link->Close(why);
    }
    for (const auto& [id, incoming] : std::exchange(incoming_, {})) incoming->Close();
    incoming_by_node_.clear();
    copies_.Stop();
    while (!dialled_.empty()) FinishDialled(dialled_.begin()->first, why);
    {
      base::MutexLock lock(mutex_);
      shared_.clear();
    }
    StopLanesFrom(0, std::move(done));
  }

  void OnIncomingUp(const std::shared_ptr<PeerIncoming>& incoming) override {
    if (incoming->purpose() != PeerPurpose::kPeer) return;
    const NodeId node = incoming->peer().node;
    // The peer gave up the former connection; that we have not noticed is no reason to keep it.
    if (const auto former = incoming_by_node_.find(node); former != incoming_by_node_.end()) {
      former->second->Close();
      incoming_.erase(former->second->id());
    }
    incoming_by_node_[node] = incoming;
    SetIncoming(node, incoming.get());
    // It is alive: no need to wait any longer, unless it does not want us.
    if (const auto at = peers_.find(node); at != peers_.end()) {
      Peer& peer = at->second;
      if (!peer.link && !peer.refused) Dial(peer);
      if (peer.up && IsOtherRun(peer.identity, incoming->peer())) {
        Redial(peer, "another process has taken over the node's identity");
      }
    }
  }

  void OnNodeHeartbeat(NodeId from) override {
    const int64_t now_ns = context_->deps.clock->MonotonicNs();
    OnEachLane([from, now_ns](PeerLane& lane) { lane.CheckSilence(from, now_ns); });
  }

  void OnIncomingClosed(const std::shared_ptr<PeerIncoming>& incoming) override {
    incoming_.erase(incoming->id());
    if (const auto at = incoming_by_node_.find(incoming->peer().node);
        at != incoming_by_node_.end() && at->second == incoming) {
      incoming_by_node_.erase(at);
      SetIncoming(incoming->peer().node, nullptr);
    }
  }

 private:
  // A peer as the loop sees it.
  struct Peer {
    NodeId node;
    std::vector<std::string> addresses;
    size_t at = 0;                       // the one that is dialled, or is to be
    std::shared_ptr<PeerOutgoing> link;  // null while waiting for the next try
    env::Executor::TimerId retry = 0;
    base::Backoff backoff_ns{0, 0};  // Redial sets its limits
    bool refused = false;            // the last try was
    bool up = false;
    PeerIdentity identity;  // of the last handshake
    int64_t up_since_ns = 0;
    size_t lanes_up = 0;
    std::vector<std::pair<GroupId, absl::AnyInvocable<void()>>> waiters;
  };
  // And as senders see it.
  struct Shared {
    std::shared_ptr<FrameChannel> outgoing;  // when up
    uint16_t version = 0;                    // of its protocol
    std::shared_ptr<FrameChannel> incoming;
    int64_t heard_ns = -1;  // over channels that are gone
    std::string trouble;    // what the last dial failed with
  };
  struct DialledCall {
    std::shared_ptr<PeerOutgoing> link;
    CallDone done;
    env::Executor::TimerId timer;
  };

  // Older programs do not say which process they are.
  static bool IsOtherRun(const PeerIdentity& a, const PeerIdentity& b) {
    return !a.run.is_nil() && !b.run.is_nil() && a.run != b.run;
  }

  // Two processes with copies of one data directory would vote and acknowledge as one node, each
  // without the other's promises. The one that started first stays the node for as long as anything
  // is heard of it. At the same address the former process must be dead.
  const PeerIdentity* OriginalOf(const PeerIdentity& peer) const {
    if (const PeerIdentity* const original = copies_.OriginalOf(peer)) return original;
    const auto comes_first = [&](const PeerIdentity& known) {
      return IsOtherRun(known, peer) && known.address != peer.address &&
             known.run_started_ms <= peer.run_started_ms;
    };
    const auto incoming = incoming_by_node_.find(peer.node);
    if (incoming != incoming_by_node_.end() && comes_first(incoming->second->peer())) {
      return &incoming->second->peer();
    }
    const auto outgoing = peers_.find(peer.node);
    const bool is_copy =
        outgoing != peers_.end() && outgoing->second.up && comes_first(outgoing->second.identity);
    return is_copy ? &outgoing->second.identity : nullptr;
  }

  void Dial(Peer& peer) {
    if (peer.retry != 0) context_->deps.loop->Cancel(std::exchange(peer.retry, 0));
    const NodeId node = peer.node;
    // The link is closed before the transport ends, and calls nothing afterwards.
    peer.link = std::make_shared<PeerOutgoing>(
        context_,
        PeerOutgoing::Target{
            .address = peer.addresses[peer.at], .purpose = PeerPurpose::kPeer, .node = peer.node},
        PeerOutgoing::Events{
            .up = [this, node](const PeerIdentity& identity) { OnUp(node, identity); },
            .down = [this, node](const absl::Status& why,
                                 bool refused) { OnDown(node, why, refused); },
            .drained = [this, node] { RunWaiters(node); }});
    peer.link->Start();
  }

  // Ends the peer's connection, if any, without another try.
  void Drop(Peer& peer, const absl::Status& why) {
    if (peer.retry != 0) context_->deps.loop->Cancel(std::exchange(peer.retry, 0));
    if (!peer.link) return;
    const std::shared_ptr<PeerOutgoing> link = std::exchange(peer.link, nullptr);
    const bool was_up = std::exchange(peer.up, false);
    if (was_up) SetOutgoing(peer.node, nullptr);
    link->Close(why);
    if (!was_up) return;
    context_->disconnects.fetch_add(1, std::memory_order_relaxed);
    context_->deps.handler->OnPeerDown(peer.node, why);
  }

  void Redial(Peer& peer, std::string_view why) {
    Drop(peer, absl::UnavailableError(why.data()));
    peer.at = 0;
    peer.backoff_ns = {context_->options.backoff_min_ns, context_->options.backoff_max_ns};
    peer.refused = false;
    Dial(peer);
  }

  void OnUp(NodeId node, const PeerIdentity& identity) {
    Peer& peer = peers_.at(node);
    peer.up = true;
    peer.identity = identity;
    peer.up_since_ns = context_->deps.clock->MonotonicNs();
    peer.refused = false;
    SetOutgoing(node, peer.link->channel(), peer.link->version());
    if (peer.link->version() >= kPeerVersionWithLanes) ConnectLanes(peer);
    context_->deps.handler->OnPeerUp(identity);
    RunWaiters(node);
  }

  void OnDown(NodeId node, const absl::Status& why, bool refused) {
    Peer& peer = peers_.at(node);
    const bool was_up = std::exchange(peer.up, false);
    const int64_t now_ns = context_->deps.clock->MonotonicNs();
    const Options& options = context_->options;
    // A connection that does not last is no success.
    if (was_up && now_ns - peer.up_since_ns >= options.backoff_max_ns) peer.backoff_ns.Reset();
    peer.refused = refused;
    peer.link = nullptr;
    int64_t pause_ns = options.backoff_max_ns;
    peer.at = was_up ? 0 : (peer.at + 1) % peer.addresses.size();
    if (peer.at != 0) {
      pause_ns = 0;  // the next address may be the right one
    } else if (!refused) {
      pause_ns = peer.backoff_ns.Next();
    }
    pause_ns = base::WithJitter(pause_ns, context_->deps.random->Next());
    peer.retry = context_->deps.loop->PostAfter(pause_ns, [weak = weak_from_this(), node] {
      const auto self = weak.lock();
      if (!self || self->context_->stopped) return;
      const auto at = self->peers_.find(node);
      if (at == self->peers_.end() || at->second.link) return;
      at->second.retry = 0;
      self->Dial(at->second);
    });
    if (!was_up) return SetTrouble(node, why);
    SetOutgoing(node, nullptr);
    context_->disconnects.fetch_add(1, std::memory_order_relaxed);
    context_->deps.handler->OnPeerDown(node, why);
  }

  bool HasLane(GroupId group) const { return group.value() != 0 && !lanes_.empty(); }
  const std::shared_ptr<PeerLane>& LaneOf(GroupId group) const {
    return lanes_[SpreadOf(group) % lanes_.size()];
  }
  void OnEachLane(const std::function<void(PeerLane&)>& task) {
    for (const auto& lane : lanes_) lane->loop().Post([lane, task] { task(*lane); });
  }

  void ConnectLanes(Peer& peer) {
    peer.lanes_up = 0;
    const auto on_state = [weak = weak_from_this(), node = peer.node,
                           link = std::weak_ptr(peer.link)](const absl::Status& status) {
      const auto self = weak.lock();
      if (self) self->Post([=](Impl& impl) { impl.OnLaneState(node, link.lock(), status); });
    };
    OnEachLane([identity = peer.identity, address = peer.addresses[peer.at],
                on_state](PeerLane& lane) { lane.Connect(identity, address, on_state); });
  }

  // `link` is the main connection for which the lane was dialled.
  void OnLaneState(NodeId node, const std::shared_ptr<PeerOutgoing>& link,
                   const absl::Status& status) {
    const auto at = peers_.find(node);
    if (link == nullptr || at == peers_.end() || at->second.link != link) return;
    if (!status.ok()) {
      link->Close(absl::UnavailableError(status.message()));
      return OnDown(node, status, false);
    }
    if (++at->second.lanes_up < lanes_.size()) return;
    context_->deps.handler->OnLanesUp(node);
    RunWaiters(node);
  }

  // `done` comes after the callbacks of what was closed.
  void StopLanesFrom(size_t first, absl::AnyInvocable<void()> done) {
    if (first == lanes_.size()) return context_->deps.loop->Post(std::move(done));
    lanes_[first]->loop().Post(
        [self = shared_from_this(), first, then = std::move(done)]() mutable {
          self->lanes_[first]->Stop();
          self->StopLanesFrom(first + 1, std::move(then));
        });
  }

  void RunWaiters(NodeId node) {
    const auto at = peers_.find(node);
    if (at == peers_.end()) return;
    // One may fill the queue again; the rest then waits on.
    auto waiters = std::exchange(at->second.waiters, {});
    for (auto& [group, waiter] : waiters) NotifyWritable(node, group, std::move(waiter));
  }

  void FinishDialled(uint64_t id, absl::StatusOr<std::string> result) {
    auto call = dialled_.extract(id);
    if (call.empty()) return;
    context_->deps.loop->Cancel(call.mapped().timer);
    call.mapped().link->Close(absl::CancelledError("closed"));
    call.mapped().done(std::move(result));
  }

  void SetOutgoing(NodeId node, std::shared_ptr<FrameChannel> channel, uint16_t version = 0) {
    if (!channel) OnEachLane([node](PeerLane& lane) { lane.Disconnect(node); });
    base::MutexLock lock(mutex_);
    const auto at = shared_.find(node);
    if (at == shared_.end()) return;
    KeepHeard(at->second, at->second.outgoing);
    at->second.outgoing.swap(channel);
    at->second.version = version;
    at->second.trouble.clear();
  }
  void SetTrouble(NodeId node, const absl::Status& why) {
    base::MutexLock lock(mutex_);
    if (const auto at = shared_.find(node); at != shared_.end()) {
      at->second.trouble = std::string(base::StdView(why.message()));
    }
  }
  void SetIncoming(NodeId node, const PeerIncoming* incoming) {
    std::shared_ptr<FrameChannel> channel = incoming != nullptr ? incoming->channel() : nullptr;
    const auto process = incoming != nullptr ? std::optional(incoming->peer()) : std::nullopt;
    OnEachLane([node, process](PeerLane& lane) { lane.Admit(node, process); });
    base::MutexLock lock(mutex_);
    const auto at = shared_.find(node);
    if (at == shared_.end()) return;
    KeepHeard(at->second, at->second.incoming);
    at->second.incoming.swap(channel);
  }
  static void KeepHeard(Shared& shared, const std::shared_ptr<FrameChannel>& channel) {
    if (channel) shared.heard_ns = std::max(shared.heard_ns, channel->last_heard_ns());
  }

  const std::shared_ptr<PeerContext> context_ = std::make_shared<PeerContext>();
  std::vector<std::shared_ptr<PeerLane>> lanes_;  // constant; shared with their tasks

  // The loop's.
  std::map<NodeId, Peer> peers_;
  uint64_t next_incoming_ = 1;
  std::map<uint64_t, std::shared_ptr<PeerIncoming>> incoming_;
  std::map<NodeId, std::shared_ptr<PeerIncoming>> incoming_by_node_;  // of purpose kPeer
  CopyWatch copies_{context_};
  uint64_t next_dialled_ = 1;
  std::map<uint64_t, DialledCall> dialled_;

  mutable base::Mutex mutex_;
  std::unordered_map<NodeId, Shared> shared_ CAIRN_GUARDED_BY(mutex_);
};

PeerTransport::PeerTransport(Dependencies dependencies, Options options)
    : impl_(std::make_shared<Impl>(std::move(dependencies), std::move(options))) {}
PeerTransport::~PeerTransport() = default;

void PeerTransport::SetPeer(NodeId node, std::vector<std::string> addresses) {
  CAIRN_CHECK(node.value() > 0 && !addresses.empty(), "a peer is a registered node somewhere");
  impl_->Post([node, addresses = std::move(addresses)](Impl& impl) mutable {
    impl.SetPeer(node, std::move(addresses));
  });
}
void PeerTransport::RemovePeer(NodeId node) {
  impl_->Post([node](Impl& impl) { impl.RemovePeer(node); });
}
bool PeerTransport::Send(NodeId to, GroupId group, const Message& message, Urgency urgency) {
  return impl_->Send(to, group, message, urgency);
}
void PeerTransport::NotifyWritable(NodeId node, absl::AnyInvocable<void()> callback,
                                   GroupId group) {
  impl_->Post([node, group, callback = std::move(callback)](Impl& impl) mutable {
    impl.NotifyWritable(node, group, std::move(callback));
  });
}

void PeerTransport::Call(NodeId to, uint16_t method, std::string payload, int64_t timeout_ns,
                         CallDone done) {
  impl_->PostCall(&Impl::Call, to, method, std::move(payload), timeout_ns, std::move(done));
}
void PeerTransport::CallAddress(const std::string& address, uint16_t method, std::string payload,
                                int64_t timeout_ns, CallDone done) {
  impl_->PostCall(&Impl::CallAddress, address, method, std::move(payload), timeout_ns,
                  std::move(done));
}

std::optional<int64_t> PeerTransport::LastHeardMs(NodeId node) const {
  return impl_->LastHeardMs(node);
}
bool PeerTransport::IsGone(NodeId node) const { return impl_->IsGone(node); }
std::string PeerTransport::Trouble(NodeId node) const { return impl_->Trouble(node); }
size_t PeerTransport::queued_bytes(NodeId node) const { return impl_->queued_bytes(node); }
PeerCounters PeerTransport::counters() const { return impl_->counters(); }

void PeerTransport::Accept(std::unique_ptr<env::Connection> connection, std::string received) {
  impl_->Accept(std::move(connection), std::move(received));
}
void PeerTransport::UpdateIdentity(PeerIdentity identity) {
  impl_->Post([identity = std::move(identity)](Impl& impl) mutable {
    impl.UpdateIdentity(std::move(identity));
  });
}
void PeerTransport::Stop(absl::AnyInvocable<void()> done) {
  impl_->Post([done = std::move(done)](Impl& impl) mutable { impl.Stop(std::move(done)); });
}

}  // namespace cairn::consensus
