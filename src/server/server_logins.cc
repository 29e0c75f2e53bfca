#include "server/server_logins.h"

#include <algorithm>
#include <string_view>
#include <thread>

#include "base/strings.h"
#include "env/posix.h"
#include "security/users/authorization.h"
#include "server/cpu_limit.h"

namespace cairn::server {
namespace {

using telemetry::Metric;

// Concurrent password checks use half of the processor at most, so that guessing does not slow
// other clients.
constexpr size_t kMostChecks = 4;

constexpr std::array<std::string_view, 3> kProtocols = {"kafka", "grpc", "http"};
constexpr std::array<std::string_view, 3> kResults = {"ok", "wrong", "refused"};

}  // namespace

ServerLogins::ServerLogins(std::shared_ptr<SecurityFiles> files, monitoring::Logger& logger,
                           bool passwords, security::TokenVerifier* tokens)
    : files_(std::move(files)),
      log_(logger, monitoring::LogModule::kSecurity, "a login was refused") {
  const size_t checks = std::clamp<size_t>(CpuLimit() / 2, 1, kMostChecks);
  workers_.emplace("cairn-password", checks, security::kMaxQueuedPasswords);
  timers_.emplace("cairn-login");
  logins_ = std::make_shared<security::Logins>(
      security::Logins::Dependencies{.users = files_->users(),
                                     .clock = &env::SystemClock(),
                                     .random = &env::SystemRandom(),
                                     .timers = &*timers_,
                                     .workers = &*workers_,
                                     .passwords = passwords,
                                     .tokens = tokens},
      [this](const security::LoginAttempt& attempt, const absl::Status& outcome) {
        Note(attempt, outcome);
      });
}

void ServerLogins::Note(const security::LoginAttempt& attempt, const absl::Status& outcome) {
  const size_t result = outcome.ok() ? 0 : absl::IsUnauthenticated(outcome) ? 1 : 2;
  counters_[static_cast<size_t>(attempt.protocol)][result].Add();
  files_->NoteLogin(attempt, outcome);
  if (!outcome.ok()) log_.Tell(attempt.address, base::StdView(outcome.message()));
}

http::HttpServer::LogIn ServerLogins::ForHttp() const {
  return [logins = logins_](http::Request request,
                            absl::AnyInvocable<void(absl::StatusOr<http::Request>)> done) {
    const std::string header(request.Header("authorization"));
    const std::string address = request.address;
    security::CheckAuthorization(logins, security::LoginProtocol::kHttp, address, header,
                                 [request = std::move(request), done = std::move(done)](
                                     absl::StatusOr<security::Login> login) mutable {
                                   if (!login.ok()) return done(login.status());
                                   request.subject = std::move(login->user);
                                   request.password_changed = login->changed;
                                   request.principals = std::move(login->principals);
                                   request.token_expires_ms = login->expires_ms;
                                   request.token_withdrawn = std::move(login->withdrawn);
                                   done(std::move(request));
                                 });
  };
}

void ServerLogins::AddTo(telemetry::Samples& samples) const {
  for (size_t protocol = 0; protocol < kProtocols.size(); ++protocol) {
    for (size_t result = 0; result < kResults.size(); ++result) {
      samples.Add(Metric::kLogins, counters_[protocol][result].value(),
                  {kProtocols[protocol], kResults[result]});
    }
  }
}

void ServerLogins::Stop() {
  workers_.reset();  // its remaining jobs post to the timers
  timers_.reset();
}

}  // namespace cairn::server
