// AclTable: the ACL rules of a cluster. A value; copies share the rules of unchanged principals.
#pragma once

#include <cstddef>
#include <cstdint>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "base/shared_map.h"
#include "security/acl/acl_rule.h"

namespace cairn::security {

// Rules, and the bytes of their names and principals. Every node holds all rules, and those of one
// principal must fit a Casbin policy (casbin/limits.h).
inline constexpr size_t kMaxAclRules = 50'000;
inline constexpr size_t kMaxAclBytes = 4 << 20;
inline constexpr size_t kMaxAclRulesOfPrincipal = 10'000;
inline constexpr size_t kMaxAclBytesOfPrincipal = 1 << 20;

struct AclTable {
  base::SharedMap<std::string, std::set<AclRule>> by_principal;  // no set is empty
  size_t rules = 0;
  size_t bytes = 0;

  // Removes rules and then adds rules, or changes nothing. Adding a rule that exists and removing
  // one that does not are no errors. Errors: those of Validate; FAILED_PRECONDITION at a limit.
  absl::Status Change(std::span<const AclRule> add, std::span<const AclRule> remove);

  bool Contains(const AclRule& rule) const;
  // Sorted.
  std::vector<AclRule> All() const;

  friend bool operator==(const AclTable&, const AclTable&) = default;
};

}  // namespace cairn::security
