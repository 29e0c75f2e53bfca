// SourceAccess: how to connect and log in to the source cluster. Immutable and thread-safe.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "env/clock.h"
#include "env/random.h"
#include "mirror/stop_signal.h"
#include "security/tls/tls_context.h"

namespace cairn::mirror {

inline constexpr std::string_view kPlainMechanism = "PLAIN";
inline constexpr std::string_view kOauthMechanism = "OAUTHBEARER";

struct SourceAccess {
  const env::Clock& clock;
  env::Random& random;
  const StopSignal& stop;
  std::vector<std::string> bootstrap = {};  // HOST:PORT
  // Returns the context for a new connection, so that renewed files take effect. Empty: no TLS.
  std::function<absl::StatusOr<std::shared_ptr<const security::TlsContext>>()> tls = nullptr;
  std::string mechanism = {};  // of SASL; "": no login
  std::string user = {};
  // Returns the password or the OAuth token for a new connection. May block.
  std::function<absl::StatusOr<std::string>()> secret = nullptr;
  // Whether PLAIN and OAUTHBEARER may be used without TLS beyond loopback.
  bool allow_plaintext_credentials = false;
  // How long a broker may be silent.
  int64_t timeout_ms = 30'000;

  // The monotonic clock.
  int64_t NowMs() const { return clock.MonotonicNs() / 1'000'000; }
};

}  // namespace cairn::mirror
