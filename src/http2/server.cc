#include "http2/server.h"

#include <utility>

#include "base/latch.h"

namespace cairn::http2 {

Server::Server(const env::Clock& clock, Application application, ServerOptions options)
    : application_(std::move(application)), options_(std::move(options)), loops_(LoopOptions()) {
  for (size_t i = 0; i < loops_.count(); ++i) {
    connections_.push_back(
        std::make_unique<Connections>(loops_.loop(i), clock, application_, options_.requests));
  }
}

Server::~Server() { Stop(0); }

port::ClientLoops::Options Server::LoopOptions() {
  return {.name = "cairn-http2",
          .count = options_.loops,
          .tls = options_.tls,
          .context = [](const security::TlsIdentity& identity) { return identity.http2; },
          .on_tls_refused = options_.on_tls_refused,
          .on_lost = options_.on_lost,
          .serve =
              [this](size_t loop, port::Arrival arrival) {
                std::shared_ptr<const Caller> caller;
                if (options_.identify) {
                  caller = options_.identify(arrival.tls ? arrival.tls->PeerPem() : "");
                }
                connections_[loop]->Serve(std::move(arrival.socket), std::move(caller),
                                          arrival.received, std::move(arrival.place));
              }};
}

void Server::Take(std::unique_ptr<env::Connection> connection, std::string first_bytes) {
  loops_.Take(std::move(connection), std::move(first_bytes));
}

void Server::Stop(int64_t deadline_ms) {
  if (std::exchange(stopped_, true)) return;
  loops_.StopAccepting();
  base::Latch stopped(static_cast<std::ptrdiff_t>(connections_.size()));
  for (size_t i = 0; i < connections_.size(); ++i) {
    loops_.loop(i).Post(
        [&, i] { connections_[i]->Stop(deadline_ms, [&stopped] { stopped.count_down(); }); });
  }
  stopped.Wait();
}

}  // namespace cairn::http2
