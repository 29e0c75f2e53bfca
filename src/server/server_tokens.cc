#include "server/server_tokens.h"

#include <utility>

#include "base/status_macros.h"
#include "env/posix.h"

namespace cairn::server {

ServerTokens::ServerTokens(const ServerConfig& config, env::FileSystem& fs,
                           monitoring::Logger& logger, std::shared_ptr<telemetry::DutyTable> duties)
    : config_(config),
      tokens_({.fs = &fs,
               .clock = &env::SystemClock(),
               .executor = &*loop_,
               .fetch =
                   [this, &fs](const oidc::Issuer& issuer) {
                     return oidc::FetchPublished(fs, issuer, stopping_);
                   },
               .on_failure =
                   [this, &logger](const std::string& issuer, const absl::Status& why) {
                     if (stopping_) return;
                     logger.Log(monitoring::LogModule::kSecurity, monitoring::LogLevel::kWarn,
                                "cannot update the keys of a token issuer",
                                {{"issuer", issuer}, {"error", std::string(why.message())}});
                   },
               .duties = std::move(duties)},
              config.data_dir, security::SuperUsers(config.super_users)) {}

absl::Status ServerTokens::TakeIssuers(const std::string& text) {
  CAIRN_ASSIGN_OR_RETURN(const auto issuers, oidc::ParseIssuers(text, config_.oidc_file));
  tokens_.SetIssuers(issuers);
  return absl::OkStatus();
}

std::optional<console::SingleSignOn> ServerTokens::SingleSignOn() const {
  const auto login = tokens_.console_login();
  if (!login) return std::nullopt;
  return console::SingleSignOn{
      .client_id = login->issuer.console_client_id,
      .scope = login->issuer.console_scope,
      .audience = login->issuer.console_audience,
      .authorization_endpoint = login->authorization_endpoint,
      .token_endpoint = login->token_endpoint,
      .token_origin = oidc::SecureOriginOf(login->token_endpoint).value_or(""),
      .has_passwords = config_.passwords};
}

void ServerTokens::Stop() {
  stopping_ = true;
  tokens_.Stop();
  loop_.reset();
}

}  // namespace cairn::server
