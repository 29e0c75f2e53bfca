// Operation: something that a client can ask for, in any protocol. catalog.h declares all of them.
#pragma once

#include <cstdint>
#include <string_view>

#include "security/permission.h"

namespace cairn::operations {

// What a request must prove.
enum class Admission : uint8_t {
  kAnyone,         // nothing
  kAuthenticated,  // an identity; a list leaves out the items for which it lacks the permission
  kAnyPermission,  // any permission at all
  kOnce,           // the permission, on the cluster
  kEachItem,       // the permission, for each resource, user, rule or quota that it names
};

// Denials are always audited.
enum class Audit : uint8_t {
  kDecision,  // a permitted request is recorded only with `audit_decisions: all`
  kChange,    // it is also recorded with `changes`, unless it is a dry run
  // The same, with the operation's name, because the action does not tell what has changed. The
  // action `cluster` always has the name.
  kNamedChange,
};

// The rate that a request counts against. All but kExempt also count as a request.
enum class Rate : uint8_t { kExempt, kRequests, kProducedBytes, kConsumedBytes, kMutations };

struct Operation {
  constexpr Operation(std::string_view called, Admission admits, security::Permission needs,
                      Audit audited, Rate charged)
      : name(called), admission(admits), permission(needs), audit(audited), rate(charged) {}

  std::string_view name;  // in errors, the audit log, `cairn acl check` and the manual
  Admission admission;
  security::Permission permission;
  Audit audit;
  Rate rate;
};

// What one request applies an operation to. It borrows from the request.
struct Target {
  std::string_view name = {};  // of the topic, group or transactional id
  // The request names no topic, and `name` is the default topic; see security::Object.
  bool unnamed = false;
  std::string_view item = {};  // the user, rule or quota that it changes, for the audit log
  bool dry_run = false;
};

}  // namespace cairn::operations
