// Caller: the client of a request, as far as authentication has identified it. A value.
#pragma once

#include <string>
#include <vector>

#include "security/principal.h"

namespace cairn::security {

struct Caller {
  std::string subject;  // a user, or as TlsIdentity::SubjectOf; "": there is neither
  std::string address;  // "host:port"
  Principals principals = nullptr;
};

// A client that authenticates as `principal`, for questions about another client's permissions.
// A certificate's full name brings its common name and its other spelling. `others` are further
// principals of the client.
Caller CallerNamed(const Principal& principal, const std::vector<Principal>& others = {});

// Whether ACL rules can name the caller other than as anonymous.
bool HasIdentity(const Caller& caller);

// The caller's name for messages.
std::string DisplayName(const Caller& caller);

// Every principal whose ACL rules apply to the caller, including "User:*".
std::vector<std::string> AllPrincipalsOf(const Caller& caller);

}  // namespace cairn::security
