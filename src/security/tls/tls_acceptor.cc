#include "security/tls/tls_acceptor.h"

#include <deque>
#include <future>
#include <utility>

namespace cairn::security {

struct TlsAcceptor::State : std::enable_shared_from_this<State> {
  struct Waiting {
    std::unique_ptr<env::Connection> connection;
    std::string received;
    std::shared_ptr<const TlsContext> context;
    Done done;
    env::Executor::TimerId timer = 0;
  };

  State(env::Executor& on, Refused on_refused, size_t limit)
      : executor(on), refused(std::move(on_refused)), max_handshakes(limit) {}

  Waiting TakeOldest() {
    Waiting oldest = std::move(queue.front());
    queue.pop_front();
    executor.Cancel(oldest.timer);
    return oldest;
  }

  void Refuse(const Waiting& one) const {
    refused(one.connection->peer_address(),
            absl::ResourceExhaustedError("too many TLS handshakes"));
  }

  void Begin(Waiting one) {
    ++under_way;
    std::string address = one.connection->peer_address();
    TlsConnection::Accept(
        std::move(one.connection), std::move(one.received), std::move(one.context), executor,
        kTlsHandshakeTimeoutNs,
        [self = shared_from_this(), peer = std::move(address), done = std::move(one.done)](
            absl::StatusOr<std::unique_ptr<TlsConnection>> accepted) mutable {
          if (self->stopped) return;
          self->executor.Post([self] { self->OnHandshakeEnded(); });
          if (!accepted.ok()) return self->refused(peer, accepted.status());
          done(*std::move(accepted));
        });
  }

  void OnHandshakeEnded() {
    --under_way;
    if (!queue.empty()) Begin(TakeOldest());
  }

  env::Executor& executor;
  const Refused refused;
  const size_t max_handshakes;
  size_t under_way = 0;
  std::deque<Waiting> queue;
  bool stopped = false;
};

TlsAcceptor::TlsAcceptor(env::Executor& executor, Refused refused, size_t max_handshakes)
    : state_(std::make_shared<State>(executor, std::move(refused), max_handshakes)) {}

void TlsAcceptor::Accept(std::unique_ptr<env::Connection> connection, std::string received,
                         std::shared_ptr<const TlsContext> context, Done done) {
  if (state_->stopped) return;
  State::Waiting one{std::move(connection), std::move(received), std::move(context),
                     std::move(done)};
  if (state_->under_way < state_->max_handshakes) return state_->Begin(std::move(one));
  if (state_->queue.size() >= kMaxWaitingTlsHandshakes) return state_->Refuse(one);
  // All wait equally long, so the timer that fires is that of the oldest.
  one.timer = state_->executor.PostAfter(kTlsQueueTimeoutNs, [weak = std::weak_ptr(state_)] {
    const auto state = weak.lock();
    if (state != nullptr && !state->queue.empty()) state->Refuse(state->TakeOldest());
  });
  state_->queue.push_back(std::move(one));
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
