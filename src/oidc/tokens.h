// Tokens: verifies bearer tokens against the keys of the configured issuers.
//
// Keys are fetched every hour, and when a token names an unknown key. The last good keys are kept
// in the data directory, so that a node starts while its provider is down.
//
// Thread-safe. Signatures are verified on the caller's thread, and keys are fetched on the
// executor.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/mutex.h"
#include "env/clock.h"
#include "env/executor.h"
#include "env/file_system.h"
#include "oidc/issuers.h"
#include "oidc/provider.h"
#include "security/super_users.h"
#include "security/users/token_verifier.h"
#include "telemetry/duties.h"

namespace cairn::oidc {

struct Jwt;

inline constexpr int64_t kRefreshKeysNs = 3'600'000'000'000;
// The least time between two fetches from one issuer.
inline constexpr int64_t kRefetchKeysNs = 10'000'000'000;
// How often a jwks_file is read.
inline constexpr int64_t kReadKeyFileNs = 2'000'000'000;
// Logins that wait for an issuer's keys. Further ones get UNAVAILABLE.
inline constexpr size_t kMaxTokensAwaitingKeys = 1'000;
// Verified tokens that are remembered. The cache is emptied at this limit.
inline constexpr size_t kMaxRememberedTokens = 10'000;

class Tokens final : public security::TokenVerifier {
 public:
  // All outlive the tokens. The executor may block, and must stop before the tokens are destroyed.
  struct Dependencies {
    env::FileSystem* fs;
    const env::Clock* clock;
    env::Executor* executor;
    std::function<absl::StatusOr<Published>(const Issuer&)> fetch;
    std::function<void(const std::string& issuer, const absl::Status& why)> on_failure;
    std::shared_ptr<telemetry::DutyTable> duties = nullptr;
  };

  Tokens(Dependencies dependencies, std::string data_dir, security::SuperUsers super_users);

  // Replaces the issuers. An issuer whose settings are unchanged keeps its keys. The logins of all
  // others are withdrawn.
  void SetIssuers(const std::vector<Issuer>& issuers);
  // Starts to load keys. The data directory must exist.
  void Start();
  // Fetches the keys of all issuers now.
  void RefreshKeys();
  // Afterwards no key is fetched, and only the executor's own tasks post to it.
  void Stop();

  std::optional<security::Login> Recall(const std::string& token) override;
  void Verify(std::string token, Done done) override;

  // The issuer that has a console client. The endpoints are "" while they are unknown.
  struct ConsoleLogin {
    Issuer issuer;
    std::string authorization_endpoint;
    std::string token_endpoint;
  };
  std::optional<ConsoleLogin> console_login() const;

 private:
  struct Source;
  using SourcePtr = std::shared_ptr<Source>;  // shared with the executor's tasks

  absl::StatusOr<security::Login> Judge(const SourcePtr& source, const Jwt& token);
  // Errors: UNAUTHENTICATED for a name that the issuer must not give out.
  absl::Status CheckNames(const Issuer& issuer, const security::Login& login) const
      CAIRN_REQUIRES(mutex_);

  // ---- on the executor ----
  void LoadKept(const SourcePtr& source);
  void Refresh(const SourcePtr& source);
  absl::Status Use(Source& source, const Published& published);
  // As Use, and stores the keys. Does nothing if they are unchanged.
  absl::Status Update(Source& source, const Published& published);
  void WatchKeyFile(const SourcePtr& source);
  std::string KeptPath(const Issuer& issuer) const;

  const Dependencies dependencies_;
  const std::string data_dir_;
  const security::SuperUsers super_users_;
  mutable base::Mutex mutex_;  // also guards the changing members of the sources
  bool started_ CAIRN_GUARDED_BY(mutex_) = false;
  std::map<std::string, SourcePtr> sources_ CAIRN_GUARDED_BY(mutex_);         // by issuer
  std::map<std::string, security::Login> verified_ CAIRN_GUARDED_BY(mutex_);  // by hash
};

}  // namespace cairn::oidc
