// MetricsServer: serves GET /metrics for a command that runs as a service, on its own thread.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "absl/status/status.h"
#include "env/event_loop.h"
#include "http/http_server.h"

namespace cairn::apps {

class MetricsServer {
 public:
  // `text` returns the metrics in the Prometheus text format, on the server's thread.
  explicit MetricsServer(std::function<std::string()> text);
  ~MetricsServer();

  // Returns the address with the real port. Errors: as env::Network::Listen.
  absl::StatusOr<std::string> Listen(const std::string& address);

 private:
  void Accept();

  // Belongs to the loop after Listen. It is declared first, because a late timer may read it.
  std::unique_ptr<env::Listener> listener_;
  env::EventLoop loop_{"metrics"};
  http::HttpServer server_;
};

}  // namespace cairn::apps
