#include "apps/mirror/metrics_server.h"

#include <utility>

#include "base/status_macros.h"
#include "env/waiting.h"
#include "telemetry/prometheus_text.h"

namespace cairn::apps {
namespace {

// The process may be out of file descriptors.
constexpr int64_t kAcceptRetryNs = 100'000'000;

http::RouteTable MetricsRoutes(std::function<std::string()> text) {
  http::RouteTable routes;
  routes.Add("GET", "/metrics", [metrics = std::move(text)](const http::Request&) {
    return http::Response{.content_type = std::string(telemetry::kPrometheusTextType),
                          .body = metrics()};
  });
  return routes;
}

}  // namespace

MetricsServer::MetricsServer(std::function<std::string()> text)
    : server_(loop_, MetricsRoutes(std::move(text))) {}

MetricsServer::~MetricsServer() {
  env::Await<bool>([this](auto closed) {
    loop_.Post([this, closed] {
      listener_ = nullptr;
      // Callbacks that the listener has queued run before this task.
      loop_.Post([closed] { closed(true); });
    });
  });
  server_.Stop();
}

absl::StatusOr<std::string> MetricsServer::Listen(const std::string& address) {
  CAIRN_ASSIGN_OR_RETURN(listener_, loop_.Listen(address));
  std::string bound = listener_->local_address();
  loop_.Post([this] { Accept(); });
  return bound;
}

void MetricsServer::Accept() {
  if (listener_ == nullptr) return;
  listener_->Accept([this](absl::StatusOr<std::unique_ptr<env::Connection>> connection) {
    if (absl::IsCancelled(connection.status()) || listener_ == nullptr) return;
    if (connection.ok()) {
      server_.Serve(*std::move(connection), "");
      return Accept();
    }
    loop_.PostAfter(kAcceptRetryNs, [this] { Accept(); });
  });
}

}  // namespace cairn::apps
