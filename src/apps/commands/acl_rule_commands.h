// cairn acl allow, deny, remove and list.
#pragma once

#include <vector>

#include "apps/command.h"
#include "cairn/admin.h"
#include "security/acl/acl_rule.h"

namespace CLI {
class Option;
}  // namespace CLI

namespace cairn::apps {

void AddAclRuleCommands(CLI::App& acl, Chosen& chosen);

// Adds the rules to the cluster, and prints them.
absl::Status AddAclRules(Admin& admin, const std::vector<security::AclRule>& rules,
                         Unenforced unenforced, OutputFormat output);

// Adds the flag --stage.
CLI::Option* AddStageFlag(CLI::App& command, Unenforced& unenforced);

}  // namespace cairn::apps
