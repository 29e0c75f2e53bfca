// ServerLogins: the logins of a server's clients, by name and password, for all protocols. It
// reports them to the log, the audit log and the metrics.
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

// Thread-safe except for Stop.
class ServerLogins {
 public:
  // The referents outlive it. `files` has users.
  ServerLogins(std::shared_ptr<SecurityFiles> files, monitoring::Logger& logger, bool passwords,
               security::TokenVerifier* tokens);
  // As Stop.
  ~ServerLogins() { Stop(); }

  const std::shared_ptr<security::Logins>& logins() const { return logins_; }
  // For requests of HTTP.
  http::HttpServer::LogIn ForHttp() const;

  void AddTo(telemetry::Samples& samples) const;

  // Drops the waiting logins. Call it after the servers' own Stop, and before they are destroyed.
  // Blocking. Idempotent.
  void Stop();

 private:
  // For each protocol, in order: the logins that were accepted, wrong, and over the limit.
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
