// ServerLogins: the logins of a server's clients, by name and password, for all protocols; with
// what the log, the audit log and the metrics tell of them.
#pragma once

#include <array>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "env/event_loop.h"
#include "env/worker_pool.h"
#include "http/http_server.h"
#include "monitoring/logger.h"
#include "monitoring/refusal_log.h"
#include "security/users/logins.h"
#include "server/security_files.h"
#include "telemetry/instruments.h"
#include "telemetry/samples.h"

namespace cairn::server {

// Thread-safe but for Stop.
class ServerLogins {
 public:
  // The referents outlive it. `files` has users.
  ServerLogins(std::shared_ptr<SecurityFiles> files, monitoring::Logger& logger);
  // As Stop.
  ~ServerLogins() { Stop(); }

  const std::shared_ptr<security::Logins>& logins() const { return logins_; }
  // For requests of HTTP.
  http::HttpServer::LogIn ForHttp() const;

  void AddTo(telemetry::Samples& samples) const;

  // Forgets the logins that wait. Behind the servers' own Stop, and before they are gone. Blocking.
  // Idempotent.
  void Stop();

 private:
  // In the order of the protocols; of each those that were let in, were wrong, and came in excess.
  using Counters = std::array<std::array<telemetry::Counter, 3>, 3>;

  void Note(const security::LoginAttempt& attempt, const absl::Status& outcome);

  const std::shared_ptr<SecurityFiles> files_;
  monitoring::RefusalLog log_;
  Counters counters_;
  std::optional<env::WorkerPool> workers_;
  std::optional<env::EventLoop> timers_;
  std::shared_ptr<security::Logins> logins_;  // shared with the connections
};

}  // namespace cairn::server
