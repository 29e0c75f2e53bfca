// Caller: the client of a request, as far as authentication has identified it. A value.
#pragma once

#include <string>
#include <vector>

#include "security/principals.h"

namespace cairn::security {

struct Caller {
  std::string subject;  // a user, or the common name of a certificate; "": there is neither
  std::string address;  // "host:port"
  Principals principals = nullptr;
};

// Whether ACL rules can name the caller other than as anonymous.
bool HasIdentity(const Caller& caller);

// The caller's name for messages.
std::string DisplayName(const Caller& caller);

// Every principal whose ACL rules apply to the caller, including "User:*".
std::vector<std::string> AllPrincipalsOf(const Caller& caller);

}  // namespace cairn::security
