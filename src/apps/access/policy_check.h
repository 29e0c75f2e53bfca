// What a server with a certain model and policy would decide: the work of `cairn acl check`.
#pragma once

#include <string>

#include "absl/status/statusor.h"
#include "security/access.h"

namespace cairn::apps {

struct PolicyTexts {
  std::string model;
  std::string model_name;  // as errors call it
  std::string policy;
  std::string policy_name;
  // It is a cluster's stored policy, which an earlier release may have accepted with errors.
  bool followed = false;
};

struct PolicyAnswer {
  bool allowed = false;
  std::string why;
  std::string warning;  // "" when there is nothing to be warned of
};

// An operation on a resource, as a person types it.
struct AccessQuestion {
  std::string object;  // as a policy names it
  std::string action;  // or the name of an operation
};

// What `access`, whose auditor writes the deciding rule to `answer`, decides. Errors:
// INVALID_ARGUMENT for an unknown action.
absl::Status AskAccess(const security::Access& access, const security::Caller& caller,
                       const AccessQuestion& question, PolicyAnswer& answer);

// Errors: also INVALID_ARGUMENT naming file and line; FAILED_PRECONDITION for a stored policy.
absl::StatusOr<PolicyAnswer> AskPolicy(const PolicyTexts& texts, const std::string& subject,
                                       const AccessQuestion& question);

}  // namespace cairn::apps
