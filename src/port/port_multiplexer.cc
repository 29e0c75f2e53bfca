#include "port/port_multiplexer.h"

#include <algorithm>
#include <atomic>
#include <future>
#include <set>
#include <span>
#include <string_view>
#include <unordered_map>
#include <utility>

#include "base/check.h"
#include "base/strings.h"
#include "port/client_hello.h"
#include "port/connection_census.h"
#include "port/first_bytes.h"

namespace cairn::port {
namespace {

// Enough to decide without TLS, and to take the whole HTTP/2 preface (24 bytes) in one read. What
// is read here beyond the decision travels to the handler. A ClientHello says how much more it
// needs.
constexpr size_t kFirstReadBytes = 64;

constexpr std::string_view kAlpnHttp1 = "http/1.1";  // RFC 7301 section 6
constexpr std::string_view kAlpnHttp2 = "h2";        // RFC 9113 section 3.1

}  // namespace

class PortMultiplexer::Impl : public std::enable_shared_from_this<Impl> {
 public:
  Impl(env::Executor& executor, std::unique_ptr<env::Listener> listener, Handlers handlers,
       MultiplexerOptions options)
      : executor_(executor),
        listener_(std::move(listener)),
        handlers_(std::move(handlers)),
        options_(options),
        census_(options.census != nullptr ? options.census : ConnectionCensus::New(options.limits)),
        guests_(ConnectionCensus::New({.total = kMaxGuests})),
        max_extra_peers_(options.limits.extra_peers) {}

  void AcceptNext() {
    if (stopped_) return;
    if (pending_.size() - idle_.size() >= options_.max_pending_connections) return RestThenAccept();
    listener_->Accept(
        [self = shared_from_this()](auto accepted) { self->OnAccept(std::move(accepted)); });
  }

  void StopOnLoop() {
    stopped_ = true;
    executor_.Cancel(backoff_timer_);
    for (auto& [id, pending] : pending_) {
      executor_.Cancel(pending.timer);
      pending.connection->Close();
    }
    pending_.clear();
    idle_.clear();
    count_.pending = 0;
    listener_->Close();
    listener_.reset();
  }

  void SetLimits(ConnectionLimits limits) {
    census_->SetLimits(limits);
    max_extra_peers_ = limits.extra_peers;
  }
  const std::shared_ptr<ConnectionCensus>& census() const { return census_; }
  MultiplexerCounters counters() const {
    return {.accepted = count_.accepted,
            .grpc = count_.grpc,
            .http = count_.http,
            .kafka = count_.kafka,
            .peer = count_.peer,
            .unknown_protocol = count_.unknown_protocol,
            .malformed_hello = count_.malformed_hello,
            .plaintext_refused = count_.plaintext_refused,
            .refused_at_limit = count_.refused_at_limit,
            .timed_out = count_.timed_out,
            .disconnected = count_.disconnected,
            .accept_failures = count_.accept_failures,
            .pending = count_.pending,
            .connections = census_->total()};
  }

  env::Executor& executor() { return executor_; }
  bool started = false;  // touched by the owner only
  bool stopped_by_owner = false;

 private:
  using Id = uint64_t;

  struct Pending {
    std::string_view bytes() const { return std::string_view(*buffer).substr(0, filled); }

    std::unique_ptr<env::Connection> connection;
    ConnectionCensus::Place place;
    // Not admitted: a guest, which is only told so.
    ConnectionCensus::Verdict verdict = ConnectionCensus::Verdict::kAdmitted;
    env::Executor::TimerId timer = 0;
    // Shared with the read on its way: a closed connection may still complete it. Grows between
    // reads.
    std::shared_ptr<std::string> buffer = std::make_shared<std::string>(kFirstReadBytes, '\0');
    size_t filled = 0;
    size_t needed = 1;  // no decision with fewer bytes; at most the buffer's size
  };
  using PendingMap = std::unordered_map<Id, Pending>;

  struct Count {
    std::atomic<uint64_t> accepted{0}, grpc{0}, http{0}, kafka{0}, peer{0}, unknown_protocol{0},
        malformed_hello{0}, plaintext_refused{0}, refused_at_limit{0}, timed_out{0},
        disconnected{0}, accept_failures{0}, pending{0};
  };

  void RestThenAccept() {
    backoff_timer_ = executor_.PostAfter(options_.accept_backoff_ns,
                                         [self = shared_from_this()] { self->AcceptNext(); });
  }

  void OnAccept(absl::StatusOr<std::unique_ptr<env::Connection>> accepted) {
    if (stopped_) return;
    if (!accepted.ok()) {
      // Out of descriptors, or a connection that was reset in the queue. Retrying at once could
      // spin.
      ++count_.accept_failures;
      handlers_.rejected("", base::StdView(accepted.status().message()));
      return RestThenAccept();
    }
    ++count_.accepted;
    Admit(*std::move(accepted));
    AcceptNext();
  }

  void Admit(std::unique_ptr<env::Connection> connection) {
    Pending admitted;
    admitted.verdict = census_->Enter(connection->peer_address(), admitted.place);
    if (MakeRoom(admitted.verdict, connection->peer_address())) {
      admitted.verdict = census_->Enter(connection->peer_address(), admitted.place);
    }
    admitted.connection = std::move(connection);
    if (admitted.verdict != ConnectionCensus::Verdict::kAdmitted && !IsGuest(admitted)) {
      return RefuseAtLimit(std::move(admitted));
    }
    const Id id = next_id_++;
    SetTimer(id, admitted, options_.first_bytes_timeout_ns);
    Pending& pending = pending_.emplace(id, std::move(admitted)).first->second;
    count_.pending = pending_.size();
    ReadMore(id, pending);
  }

  // Closes the oldest idle connection that counts against the limit of `verdict`, if there is one.
  bool MakeRoom(ConnectionCensus::Verdict verdict, std::string_view peer_address) {
    if (verdict == ConnectionCensus::Verdict::kAdmitted) return false;
    const auto oldest = std::ranges::find_if(idle_, [&](Id id) {
      return verdict == ConnectionCensus::Verdict::kTooMany ||
             pending_.at(id).place.SharesAddressWith(peer_address);
    });
    if (oldest == idle_.end()) return false;
    CloseSilent(*oldest);
    return true;
  }

  void CloseSilent(Id id) { Refuse(Take(pending_.find(id)), count_.timed_out, kSilent); }

  void SetTimer(Id id, Pending& pending, int64_t delay_ns) {
    pending.timer =
        executor_.PostAfter(delay_ns, [self = shared_from_this(), id] { self->OnTimeout(id); });
  }

  void ReadMore(Id id, Pending& pending) {
    const std::span<char> room = std::span<char>(*pending.buffer).subspan(pending.filled);
    pending.connection->Read(room, [self = shared_from_this(), id, buffer = pending.buffer](
                                       absl::StatusOr<size_t> read) { self->OnRead(id, read); });
  }

  void OnTimeout(Id id) {
    const auto found = pending_.find(id);
    if (found == pending_.end()) return;
    Pending& pending = found->second;
    const bool may_idle = pending.filled == 0 && options_.idle_timeout_ns > 0 &&
                          pending.verdict == ConnectionCensus::Verdict::kAdmitted;
    if (!may_idle || !idle_.insert(id).second) return CloseSilent(id);
    SetTimer(id, pending, options_.idle_timeout_ns);
    if (idle_.size() > kMaxIdleConnections) CloseSilent(*idle_.begin());
  }

  void OnRead(Id id, const absl::StatusOr<size_t>& read) {
    const auto found = pending_.find(id);
    if (found == pending_.end()) return;  // timed out or stopped
    if (!read.ok() || *read == 0) {
      Take(found).connection->Close();
      ++count_.disconnected;
      return;
    }
    Pending& pending = found->second;
    if (idle_.erase(id) > 0) {
      executor_.Cancel(pending.timer);
      SetTimer(id, pending, options_.first_bytes_timeout_ns);
    }
    pending.filled += *read;
    if (pending.filled < pending.needed) return ReadMore(id, pending);
    Decide(found);
  }

  void Decide(PendingMap::iterator found) {
    Pending& pending = found->second;
    const Protocol protocol = DetectProtocol(pending.bytes());
    if (protocol == Protocol::kUndecided) return ReadMore(found->first, pending);
    if (options_.tls) {
      if (protocol == Protocol::kTls) return DecideByHello(found);
      if (protocol == Protocol::kGrpc || protocol == Protocol::kHttp ||
          protocol == Protocol::kKafka) {
        return TellOfTls(protocol, Take(found));
      }
    }
    HandOver(protocol, Take(found));
  }

  void DecideByHello(PendingMap::iterator found) {
    Pending& pending = found->second;
    const ClientHello hello = PeekClientHello(pending.bytes());
    switch (hello.state) {
      case ClientHello::State::kIncomplete:
        pending.needed = hello.needed_bytes;
        pending.buffer->resize(std::max(pending.buffer->size(), pending.needed));
        return ReadMore(found->first, pending);
      case ClientHello::State::kMalformed:
        return Refuse(Take(found), count_.malformed_hello,
                      base::StrCat("malformed TLS hello: ", hello.why));
      case ClientHello::State::kComplete:
        break;
    }
    if (hello.Offers(kAlpnHttp2)) return HandOver(Protocol::kGrpc, Take(found));
    if (hello.Offers(kAlpnHttp1)) return HandOver(Protocol::kHttp, Take(found));
    // Kafka's clients offer no protocol, and neither do simple clients of HTTP. Kafka's server
    // looks at their first bytes behind the handshake, and hands the others over.
    if (hello.protocols.empty()) {
      return HandOver(handlers_.kafka ? Protocol::kKafka : Protocol::kHttp, Take(found));
    }
    Refuse(Take(found), count_.unknown_protocol, "no supported protocol in the TLS hello");
  }

  void HandOver(Protocol protocol, Pending pending) {
    Handler* handler = nullptr;
    std::atomic<uint64_t>* counter = &count_.unknown_protocol;
    if (protocol == Protocol::kGrpc) {
      handler = &handlers_.grpc;
      counter = &count_.grpc;
    } else if (protocol == Protocol::kHttp) {
      handler = &handlers_.http;
      counter = &count_.http;
    } else if (protocol == Protocol::kKafka) {
      handler = &handlers_.kafka;
      counter = &count_.kafka;
    } else if (protocol == Protocol::kPeer) {
      handler = &handlers_.peer;
      counter = &count_.peer;
    }
    if (handler == nullptr || !*handler) {
      return Refuse(std::move(pending), *counter, "protocol not served");
    }
    const bool guest = pending.verdict != ConnectionCensus::Verdict::kAdmitted;
    if (protocol == Protocol::kPeer) {
      if (guest && !AdmitExtraPeer(pending)) return RefuseAtLimit(std::move(pending));
      if (!guest) census_->SettleAsPeer(pending.place);
    } else {
      if (!guest) pending.verdict = census_->SettleAsClient(pending.place);
      if (pending.verdict != ConnectionCensus::Verdict::kAdmitted) {
        return TellOfLimit(protocol, std::move(pending));
      }
    }
    ++*counter;
    std::string first_bytes(pending.bytes());
    (*handler)(ConnectionCensus::Hold(std::move(pending.connection), std::move(pending.place)),
               std::move(first_bytes));
  }

  // What the log says, and the client beside it.
  static std::string_view NameOf(ConnectionCensus::Verdict verdict) {
    return verdict == ConnectionCensus::Verdict::kTooMany
               ? "too many connections"
               : "too many connections from this address";
  }
  static std::string_view AdviceFor(ConnectionCensus::Verdict verdict) {
    return verdict == ConnectionCensus::Verdict::kTooMany
               ? "; close some, or raise the server's --max-connections"
               : "; reuse connections, or raise the server's --max-connections-per-address";
  }

  // Whether there is somebody to tell a connection that there is no room, and a place until then.
  bool IsGuest(Pending& pending) {
    return handlers_.refused && guests_->Enter(pending.connection->peer_address(), pending.place) ==
                                    ConnectionCensus::Verdict::kAdmitted;
  }

  // Clients must not keep a node from replicating.
  bool AdmitExtraPeer(Pending& guest) {
    guest.place.Release();
    extra_peers_->SetLimits({.total = max_extra_peers_});
    if (max_extra_peers_ == 0 ||
        extra_peers_->Enter(guest.connection->peer_address(), guest.place) !=
            ConnectionCensus::Verdict::kAdmitted)
      return false;
    extra_peers_->SettleAsPeer(guest.place);
    return true;
  }

  void RefuseAtLimit(Pending pending) {
    const std::string_view why = NameOf(pending.verdict);
    Refuse(std::move(pending), count_.refused_at_limit, why);
  }

  void TellOfLimit(Protocol protocol, Pending pending) {
    std::string why = base::StrCat(NameOf(pending.verdict), AdviceFor(pending.verdict));
    const std::string_view name = NameOf(pending.verdict);
    Tell(protocol, std::move(pending), count_.refused_at_limit, name,
         {.kind = Refusal::Kind::kNoRoom, .why = std::move(why)});
  }

  void TellOfTls(Protocol protocol, Pending pending) {
    Tell(protocol, std::move(pending), count_.plaintext_refused, "TLS is required",
         {.kind = Refusal::Kind::kNeedsTls,
          .why = "this port requires TLS: use https, or configure the client for TLS"});
  }

  // A refused client keeps its place until it was told why, so refusals are bounded, too.
  void Tell(Protocol protocol, Pending pending, std::atomic<uint64_t>& counter,
            std::string_view name, Refusal refusal) {
    // Kafka has no words for it: its clients come again.
    if (!handlers_.refused || protocol == Protocol::kKafka) {
      return Refuse(std::move(pending), counter, name);
    }
    ++counter;
    handlers_.rejected(pending.connection->peer_address(), name);
    std::string first_bytes(pending.bytes());
    handlers_.refused(
        protocol, ConnectionCensus::Hold(std::move(pending.connection), std::move(pending.place)),
        std::move(first_bytes), std::move(refusal));
  }

  void Refuse(Pending pending, std::atomic<uint64_t>& counter, std::string_view why) {
    ++counter;
    handlers_.rejected(pending.connection->peer_address(), why);
    pending.connection->Close();
  }

  Pending Take(PendingMap::iterator found) {
    Pending pending = std::move(found->second);
    idle_.erase(found->first);
    pending_.erase(found);
    count_.pending = pending_.size();
    executor_.Cancel(pending.timer);
    return pending;
  }

  env::Executor& executor_;
  std::unique_ptr<env::Listener> listener_;
  Handlers handlers_;
  const MultiplexerOptions options_;
  const std::shared_ptr<ConnectionCensus> census_;  // shared with the connections handed over
  const std::shared_ptr<ConnectionCensus> guests_;  // those beyond the limits, likewise
  const std::shared_ptr<ConnectionCensus> extra_peers_ = ConnectionCensus::New({});
  std::atomic<size_t> max_extra_peers_;

  bool stopped_ = false;
  env::Executor::TimerId backoff_timer_ = 0;
  Id next_id_ = 1;
  PendingMap pending_;
  std::set<Id> idle_;  // the idle ones among them, oldest first
  Count count_;
};

MultiplexerCounters MultiplexerCounters::With(const MultiplexerCounters& other) const {
  MultiplexerCounters sum = *this;
  sum.accepted += other.accepted;
  sum.grpc += other.grpc;
  sum.http += other.http;
  sum.kafka += other.kafka;
  sum.peer += other.peer;
  sum.unknown_protocol += other.unknown_protocol;
  sum.malformed_hello += other.malformed_hello;
  sum.plaintext_refused += other.plaintext_refused;
  sum.refused_at_limit += other.refused_at_limit;
  sum.timed_out += other.timed_out;
  sum.disconnected += other.disconnected;
  sum.accept_failures += other.accept_failures;
  sum.pending += other.pending;
  return sum;
}

PortMultiplexer::PortMultiplexer(env::Executor& executor, std::unique_ptr<env::Listener> listener,
                                 Handlers handlers, MultiplexerOptions options)
    : impl_(std::make_shared<Impl>(executor, std::move(listener), std::move(handlers), options)) {}

PortMultiplexer::~PortMultiplexer() {
  CAIRN_CHECK(!impl_->started || impl_->stopped_by_owner,
              "the loop must not call into freed handlers");
}

void PortMultiplexer::Start() {
  impl_->started = true;
  impl_->executor().Post([impl = impl_] { impl->AcceptNext(); });
}

void PortMultiplexer::Stop() {
  if (!impl_->started || impl_->stopped_by_owner) return;
  impl_->stopped_by_owner = true;
  std::promise<void> stopped;
  impl_->executor().Post([&] {
    impl_->StopOnLoop();
    stopped.set_value();
  });
  stopped.get_future().wait();
}

void PortMultiplexer::SetLimits(ConnectionLimits limits) { impl_->SetLimits(limits); }
std::shared_ptr<ConnectionCensus> PortMultiplexer::census() const { return impl_->census(); }
MultiplexerCounters PortMultiplexer::counters() const { return impl_->counters(); }

}  // namespace cairn::port
