#include "security/caller.h"

namespace cairn::security {

bool HasIdentity(const Caller& caller) { return !caller.subject.empty(); }

std::string DisplayName(const Caller& caller) {
  return HasIdentity(caller) ? caller.subject : kAnonymous;
}

std::vector<std::string> AllPrincipalsOf(const Caller& caller) {
  std::vector<std::string> all = {"User:" + DisplayName(caller), "User:*"};
  if (caller.principals != nullptr) {
    all.insert(all.end(), caller.principals->begin(), caller.principals->end());
  }
  return all;
}

}  // namespace cairn::security
