// Guard: decides whether the client of a request may do an operation.
//
// Each protocol implements it: it identifies the client in its own way, and calls the functions
// below. Nothing else chooses a permission or an audit line.
#pragma once

#include <optional>
#include <string_view>

#include "absl/status/status.h"
#include "operations/operation.h"
#include "security/access.h"

namespace cairn::operations {

class Guard {
 public:
  Guard() = default;
  Guard(const Guard&) = default;
  Guard(Guard&&) = default;
  Guard& operator=(const Guard&) = default;
  Guard& operator=(Guard&&) = default;
  virtual ~Guard() = default;

  // Checks the operation's permission, and audits the decision. Errors: as security::Access::Check.
  virtual absl::Status Check(const Operation& operation, const Target& target) const = 0;
  // The same decision without a message or an audit line: for the items of a list, and for a
  // request that was checked before it waited.
  virtual bool May(const Operation& operation, std::string_view name) const = 0;

  // Whether ACL rules decide, and not a policy. Kafka's errors reveal more in some cases.
  virtual bool uses_acls() const = 0;
  // For later checks on the client's behalf. Nullopt if nothing is guarded.
  virtual std::optional<security::Caller> Identity() const { return std::nullopt; }

  // As Check, but only a denial is audited: for a further condition of an audited request.
  absl::Status Require(const Operation& operation, const Target& target) const {
    return May(operation, target.name) ? absl::OkStatus() : Check(operation, target);
  }
};

// The target as security::Access takes it. It borrows from both arguments.
inline security::Object ObjectOf(const Operation& operation, const Target& target) {
  const bool is_named = operation.audit == Audit::kNamedChange ||
                        operation.permission.action == security::Action::kCluster;
  return {.name = target.name,
          .unnamed = target.unnamed,
          .operation = is_named && !target.dry_run ? operation.name : std::string_view(),
          .user = target.item,
          .is_change = operation.audit != Audit::kDecision && !target.dry_run};
}

// Guard::Check and Guard::May for an identified caller. Without `access`, everything is permitted.
inline absl::Status Authorize(const security::Access* access, const security::Caller& caller,
                              const Operation& operation, const Target& target) {
  if (access == nullptr) return absl::OkStatus();
  return access->Check(caller, operation.permission, ObjectOf(operation, target));
}
inline bool IsPermitted(const security::Access* access, const security::Caller& caller,
                        const Operation& operation, const Target& target) {
  return access == nullptr ||
         access->May(caller, operation.permission, ObjectOf(operation, target));
}

}  // namespace cairn::operations
