#include "security/caller.h"

#include "security/tls/distinguished_name.h"

namespace cairn::security {

Caller CallerNamed(const Principal& principal, const std::vector<Principal>& others) {
  const bool is_user = principal.type() == Principal::Type::kUser;
  Caller caller{.subject = is_user ? principal.name() : principal.text(), .address = {}};
  std::vector<Principal> all = others;
  all.push_back(principal);
  if (const auto full = DistinguishedName::Parse(principal.name()); is_user && full) {
    if (!full->common_name.empty()) caller.subject = full->common_name;
    all.push_back(Principal::User(full->text));
    all.push_back(Principal::User(full->kafka_text));
  }
  caller.principals = PrincipalsOf(all);
  return caller;
}

bool HasIdentity(const Caller& caller) { return !caller.subject.empty(); }

std::string DisplayName(const Caller& caller) {
  return HasIdentity(caller) ? caller.subject : kAnonymous;
}

std::vector<std::string> AllPrincipalsOf(const Caller& caller) {
  std::vector<std::string> all = {Principal::User(DisplayName(caller)).text(),
                                  Principal::AnyUser().text()};
  if (caller.principals != nullptr) {
    all.insert(all.end(), caller.principals->begin(), caller.principals->end());
  }
  return all;
}

}  // namespace cairn::security
