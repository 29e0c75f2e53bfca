#include "security/tls/tls_acceptor.h"

#include <future>
#include <map>
#include <utility>

#include "security/tls/waiting_connection.h"

namespace cairn::security {

namespace {

// Between the starts of two handshakes, the loop serves the connections that it already has.
constexpr int64_t kHandshakePauseNs = 200'000;

}  // namespace

struct TlsAcceptor::State : std::enable_shared_from_this<State> {
  struct Waiting {
    std::unique_ptr<env::Connection> connection;
    std::string received;
    std::shared_ptr<const TlsContext> context;
    Done done;
    env::Executor::TimerId timer = 0;
  };

  struct Begun {
    env::Connection* connection;  // the handshake owns it
    env::Executor::TimerId timer = 0;
    bool is_slow = false;
  };

  State(env::Executor& on, Refused on_refused, size_t limit)
      : executor(on), refused(std::move(on_refused)), max_handshakes(limit) {}

  bool MayBegin() const { return !is_pausing && under_way.size() < max_handshakes; }

  void Enqueue(Waiting one) {
    if (queue.size() >= kMaxWaitingTlsHandshakes) Refuse(Take(queue.begin()->first));

    const uint64_t number = next_number++;
    one.connection = std::make_unique<WaitingConnection>(
        std::move(one.connection), executor, [weak = weak_from_this(), number] {
          const auto self = weak.lock();
          if (self != nullptr && self->queue.contains(number)) self->Take(number);
        });
    one.timer = executor.PostAfter(kTlsQueueTimeoutNs, [weak = weak_from_this(), number] {
      const auto self = weak.lock();
      if (self != nullptr && self->queue.contains(number)) self->Refuse(self->Take(number));
    });
    queue.emplace(number, std::move(one));
  }

  Waiting Take(uint64_t number) {
    Waiting one = std::move(queue.extract(number).mapped());
    executor.Cancel(one.timer);
    return one;
  }

  void Refuse(const Waiting& one) const {
    refused(one.connection->peer_address(),
            absl::ResourceExhaustedError("too many TLS handshakes"));
  }

  void Begin(Waiting one) {
    const uint64_t number = next_number++;
    const auto timer = executor.PostAfter(kSlowTlsHandshakeNs, [weak = weak_from_this(), number] {
      if (const auto self = weak.lock()) self->OnSlow(number);
    });
    under_way.emplace(number, Begun{.connection = one.connection.get(), .timer = timer});

    std::string address = one.connection->peer_address();
    TlsConnection::Accept(
        std::move(one.connection), std::move(one.received), std::move(one.context), executor,
        kTlsHandshakeTimeoutNs,
        [self = shared_from_this(), number, peer = std::move(address), done = std::move(one.done)](
            absl::StatusOr<std::unique_ptr<TlsConnection>> accepted) mutable {
          const auto begun = self->under_way.extract(number);
          if (begun) self->executor.Cancel(begun.mapped().timer);
          if (self->stopped) return;

          if (!begun) {
            return self->refused(
                peer, absl::DeadlineExceededError("the TLS handshake was slow, and others waited"));
          }
          self->executor.Post([self] { self->BeginNewest(); });
          if (!accepted.ok()) return self->refused(peer, accepted.status());
          done(*std::move(accepted));
        });

    // Posted, so that the pause follows the handshake's first step, which does most of its work.
    is_pausing = true;
    executor.Post([self = shared_from_this()] {
      self->executor.PostAfter(kHandshakePauseNs, [self] { self->OnPauseEnded(); });
    });
  }

  void OnSlow(uint64_t number) {
    const auto begun = under_way.find(number);
    if (begun == under_way.end()) return;
    begun->second.is_slow = true;
    BeginNewest();
  }

  void OnPauseEnded() {
    is_pausing = false;
    BeginNewest();
  }

  void BeginNewest() {
    if (queue.empty() || is_pausing) return;
    if (!MayBegin() && under_way.begin()->second.is_slow) {
      under_way.extract(under_way.begin()).mapped().connection->Close();
    }
    if (MayBegin()) Begin(Take(queue.rbegin()->first));
  }

  env::Executor& executor;
  const Refused refused;
  const size_t max_handshakes;
  std::map<uint64_t, Begun> under_way;  // oldest first
  bool is_pausing = false;
  std::map<uint64_t, Waiting> queue;  // in the order of arrival
  uint64_t next_number = 0;
  bool stopped = false;
};

TlsAcceptor::TlsAcceptor(env::Executor& executor, Refused refused, size_t max_handshakes)
    : state_(std::make_shared<State>(executor, std::move(refused), max_handshakes)) {}

void TlsAcceptor::Accept(std::unique_ptr<env::Connection> connection, std::string received,
                         std::shared_ptr<const TlsContext> context, Done done) {
  if (state_->stopped) return;
  State::Waiting one{std::move(connection), std::move(received), std::move(context),
                     std::move(done)};
  if (state_->MayBegin()) return state_->Begin(std::move(one));
  state_->Enqueue(std::move(one));
  state_->BeginNewest();
}

void TlsAcceptor::Stop() {
  std::promise<void> stopped;
  state_->executor.Post([&] {
    state_->stopped = true;
    state_->queue.clear();
    stopped.set_value();
  });
  stopped.get_future().wait();
}

}  // namespace cairn::security
