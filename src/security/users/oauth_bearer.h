// The SASL mechanism OAUTHBEARER (RFC 7628, KIP-255). Extensions are ignored.
#pragma once

#include <memory>
#include <string>
#include <string_view>

#include "security/users/sasl.h"

namespace cairn::security {

inline constexpr std::string_view kOAuthBearer = "OAUTHBEARER";

// Requires logins->takes_tokens().
std::unique_ptr<SaslExchange> BeginOAuthBearer(std::shared_ptr<Logins> logins,
                                               LoginProtocol protocol, std::string address);

}  // namespace cairn::security
