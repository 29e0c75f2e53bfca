// ACL rules on the command line: from words and flags, and what a node decides by them.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "apps/access/policy_check.h"
#include "cairn/tenants.h"
#include "security/acl/acl_rule.h"
#include "security/principal.h"

namespace cairn::apps {

// A name that ends with * is a prefix. Commas separate names, and "\," is a comma within one.
struct AclWords {
  std::string principal;   // "shop", "*", "User:shop" or "Group:billing"
  std::string operations;  // separated by commas; the actions of a policy are accepted, too
  std::vector<std::string> topics = {};
  std::vector<std::string> groups = {};
  std::vector<std::string> transactions = {};
  bool cluster = false;
  std::vector<std::string> hosts = {};
  bool deny = false;
  // Takes the principal and the names as they are, to name a rule that was stored that way.
  bool literal = false;
  bool literal_stars = false;  // a * in a name is an ordinary character
};

// One rule for each operation, resource and host. Errors: INVALID_ARGUMENT.
absl::StatusOr<std::vector<security::AclRule>> RulesOf(AclWords words);

Acl ToApi(const security::AclRule& rule);
// Errors: INVALID_ARGUMENT for a rule of a later release.
absl::StatusOr<std::vector<security::AclRule>> FromApi(const std::vector<Acl>& acls);

// What a node with these rules decides. Errors: as FromApi.
absl::StatusOr<PolicyAnswer> AskAcls(const AclsInfo& info, const security::Caller& caller,
                                     const AccessQuestion& question);

// The principals of `info` that are full names of certificates whose common name is `user`.
std::set<std::string> FindFullNames(const AclsInfo& info, const security::Principal& user);

// For a question that is denied to `subject`: a warning if a client of that name is allowed from
// some address, or through a further principal such as a group or a certificate's full name.
// Otherwise "". Errors: as AskAcls.
absl::StatusOr<std::string> FindOtherWayIn(const AclsInfo& info, const security::Principal& subject,
                                           const AccessQuestion& question);

}  // namespace cairn::apps
