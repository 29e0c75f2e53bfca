#include "security/acl/acl_table.h"

#include <map>
#include <utility>

#include "base/status_macros.h"
#include "base/strings.h"

namespace cairn::security {
namespace {

size_t BytesOfRules(const std::set<AclRule>& rules) {
  size_t bytes = 0;
  for (const AclRule& rule : rules) bytes += rule.name.size() + rule.principal.size();
  return bytes;
}

absl::Status TooManyAcls(std::string_view whose, size_t rules, size_t bytes) {
  return absl::FailedPreconditionError(base::StrCat(whose, " would exceed the limit of ", rules,
                                                    " ACLs with ", bytes >> 20,
                                                    " MiB of names; use prefixes, or remove ACLs"));
}

}  // namespace

absl::Status AclTable::Change(std::span<const AclRule> add, std::span<const AclRule> remove) {
  AclTable next = *this;
  std::map<std::string, std::set<AclRule>> changed;
  const auto rules_of = [&](const std::string& principal) -> std::set<AclRule>& {
    const auto [entry, is_new] = changed.try_emplace(principal);
    if (is_new && by_principal.contains(principal)) {
      entry->second = by_principal.at(principal);
      next.rules -= entry->second.size();
      next.bytes -= BytesOfRules(entry->second);
    }
    return entry->second;
  };
  for (const AclRule& rule : remove) rules_of(rule.principal).erase(rule);
  for (const AclRule& rule : add) {
    CAIRN_RETURN_IF_ERROR(Validate(rule));
    rules_of(rule.principal).insert(rule);
  }
  for (auto& [principal, own] : changed) {
    const size_t own_bytes = BytesOfRules(own);
    if (own.size() > kMaxAclRulesOfPrincipal || own_bytes > kMaxAclBytesOfPrincipal) {
      return TooManyAcls(principal, kMaxAclRulesOfPrincipal, kMaxAclBytesOfPrincipal);
    }
    next.rules += own.size();
    next.bytes += own_bytes;
    if (own.empty()) {
      next.by_principal.erase(principal);
    } else {
      next.by_principal.Set(principal, std::move(own));
    }
  }
  if (next.rules > kMaxAclRules || next.bytes > kMaxAclBytes) {
    return TooManyAcls("the cluster", kMaxAclRules, kMaxAclBytes);
  }
  *this = std::move(next);
  return absl::OkStatus();
}

bool AclTable::Contains(const AclRule& rule) const {
  const auto own = by_principal.find(rule.principal);
  return own != by_principal.end() && own->second.contains(rule);
}

std::vector<AclRule> AclTable::All() const {
  std::vector<AclRule> all;
  all.reserve(rules);
  for (const auto& [principal, own] : by_principal) all.insert(all.end(), own.begin(), own.end());
  return all;
}

}  // namespace cairn::security
