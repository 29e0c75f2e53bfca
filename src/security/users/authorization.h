// The `authorization` header of HTTP and gRPC: a password (RFC 7617) or a bearer token (RFC 6750).
#pragma once

#include <memory>
#include <string>
#include <string_view>

#include "security/users/logins.h"

namespace cairn::security {

// Checks the header `authorization` of a client at `address`. `done` as of Logins::CheckPassword.
// Errors also: UNAUTHENTICATED for a scheme that `logins` does not accept.
void CheckAuthorization(const std::shared_ptr<Logins>& logins, LoginProtocol protocol,
                        std::string address, std::string_view header, Logins::Done done);

}  // namespace cairn::security
