#include "port/client_loops.h"

#include <algorithm>
#include <atomic>
#include <future>
#include <utility>

#include "base/strings.h"
#include "security/tls/tls_acceptor.h"

namespace cairn::port {

class ClientLoops::Loop {
 public:
  Loop(const Options& options, size_t number)
      : options_(options),
        number_(number),
        acceptor_(events, options.on_tls_refused),
        events(base::StrCat(options.name, "-", number), env::EventLoop::Lends::kAlways) {}

  // The number of clients here, including those being handed over. Any thread.
  size_t size() const { return size_->load(std::memory_order_relaxed); }

  // Any thread.
  void Take(int descriptor, std::string peer, std::string first_bytes, int64_t opened_ns) {
    ++*size_;
    // The last holder releases the slot, wherever the connection ends.
    std::shared_ptr<void> place(nullptr, [size = size_](void*) { --*size; });
    events.Post([this, descriptor, opened_ns, peer = std::move(peer),
                 first_bytes = std::move(first_bytes), place = std::move(place)]() mutable {
      Adopt(descriptor, peer, std::move(first_bytes), std::move(place), opened_ns);
    });
  }

  void StopAccepting() {
    acceptor_.Stop();
    std::promise<void> stopped;
    events.Post([this, &stopped] {
      stopped_ = true;
      stopped.set_value();
    });
    stopped.get_future().wait();
  }

 private:
  void Adopt(int descriptor, const std::string& peer, std::string first_bytes,
             std::shared_ptr<void> place, int64_t opened_ns) {
    auto socket = events.Adopt(descriptor, peer);
    if (stopped_) return;
    if (!socket.ok()) return options_.on_lost(peer, base::StdView(socket.status().message()));
    if (options_.tls == nullptr) {
      return options_.serve(number_, {.socket = *std::move(socket),
                                      .received = std::move(first_bytes),
                                      .place = std::move(place),
                                      .opened_ns = opened_ns});
    }
    const auto identity = options_.tls->Get();
    acceptor_.Accept(*std::move(socket), std::move(first_bytes), options_.context(*identity),
                     [this, identity, opened_ns, place = std::move(place)](
                         std::unique_ptr<security::TlsConnection> secured) mutable {
                       options_.tls->Watch(*secured, security::PeerKind::kClient, identity);
                       const security::TlsConnection* const tls = secured.get();
                       options_.serve(number_, {.socket = std::move(secured),
                                                .received = "",
                                                .place = std::move(place),
                                                .tls = tls,
                                                .opened_ns = opened_ns});
                     });
  }

  const Options& options_;
  const size_t number_;
  // Shared with the connections, which may end last.
  const std::shared_ptr<std::atomic<size_t>> size_ = std::make_shared<std::atomic<size_t>>(0);
  bool stopped_ = false;  // the loop's
  security::TlsAcceptor acceptor_;

 public:
  env::EventLoop events;  // last: its thread ends before the members that its tasks use
};

ClientLoops::ClientLoops(Options options) : options_(std::move(options)) {
  for (size_t i = 0; i < std::max<size_t>(options_.count, 1); ++i) {
    loops_.push_back(std::make_unique<Loop>(options_, i));
  }
}

ClientLoops::~ClientLoops() = default;

void ClientLoops::Take(std::unique_ptr<env::Connection> connection, std::string first_bytes) {
  std::string peer = connection->peer_address();
  const int64_t opened_ns = connection->opened_ns();
  const std::optional<int> descriptor = connection->ReleaseDescriptor();
  if (!descriptor) return options_.on_lost(peer, "the connection has no socket to hand over");
  const auto least =
      std::min_element(loops_.begin(), loops_.end(),
                       [](const auto& a, const auto& b) { return a->size() < b->size(); });
  (*least)->Take(*descriptor, std::move(peer), std::move(first_bytes), opened_ns);
}

void ClientLoops::StopAccepting() {
  for (const auto& loop : loops_) loop->StopAccepting();
}

env::EventLoop& ClientLoops::loop(size_t number) { return loops_[number]->events; }

}  // namespace cairn::port
