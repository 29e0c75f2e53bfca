// Warnings for commands that withdraw access: the change is made, but the client may have other
// ways in. They go to stderr.
#pragma once

#include <string>
#include <vector>

#include "cairn/admin.h"
#include "security/acl/acl_rule.h"

namespace cairn::apps {

// Warns of each node that may not have the change, or not decide by it. The other functions include
// this.
void WarnOfOtherNodes(Admin& admin);

// Warns if the cluster still allows what one of `withdrawn` names, by another rule or as a super
// user. `withdrawn` are removed allow rules, or added deny rules.
void WarnOfRemainingAccess(Admin& admin, const std::vector<security::AclRule>& withdrawn);

// Warns if a certificate or a token with the name of a deleted user still has permissions.
void WarnOfRemainingRules(Admin& admin, const std::string& user);

}  // namespace cairn::apps
