// Server: gRPC and HTTP over HTTP/2, on connections that others have accepted and loops of its own.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "env/clock.h"
#include "env/network.h"
#include "http2/connections.h"
#include "port/client_loops.h"
#include "security/tls/tls_identity.h"

namespace cairn::http2 {

struct ServerOptions {
  size_t loops = 1;
  // For the requests that are on their way in, of all connections.
  RequestMemory requests{256 << 20};
  // With it, connections begin with a handshake. Outlives the server.
  const security::CurrentTls* tls = nullptr;
  // Who is behind a certificate, in PEM with those that were sent with it; "" when none was shown.
  // Without it, nobody has to show who he is.
  std::function<std::shared_ptr<const Caller>(std::string pem)> identify;
  // Hears of handshakes that failed, on the loops.
  std::function<void(const std::string& peer, const absl::Status& why)> on_tls_refused =
      [](const std::string&, const absl::Status&) {};
  // Hears of connections that could not be moved to a loop.
  std::function<void(const std::string& peer, std::string_view why)> on_lost =
      [](const std::string&, std::string_view) {};
};

class Server {
 public:
  // `clock` outlives the server.
  Server(const env::Clock& clock, Application application, ServerOptions options);
  // After Stop.
  ~Server();

  // Takes over a connection of which `first_bytes` were read. On the connection's executor.
  void Take(std::unique_ptr<env::Connection> connection, std::string first_bytes);

  // Tells the clients to begin no more, waits for what is under way, for `deadline_ms` at most, and
  // closes all connections. Nothing may be taken any more. Blocking. Idempotent.
  void Stop(int64_t deadline_ms);

 private:
  port::ClientLoops::Options LoopOptions();

  const Application application_;
  const ServerOptions options_;
  std::vector<std::unique_ptr<Connections>> connections_;  // of each loop
  port::ClientLoops loops_;                                // behind what its tasks use
  bool stopped_ = false;
};

}  // namespace cairn::http2
