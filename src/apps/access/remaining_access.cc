#include "apps/access/remaining_access.h"

#include <algorithm>
#include <iostream>
#include <set>
#include <span>

#include "apps/access/acl_rules.h"
#include "apps/admin/file_findings.h"
#include "base/printable.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "security/acl/acl_enforcer.h"
#include "security/caller.h"
#include "security/principal.h"

namespace cairn::apps {
namespace {

using security::AclOperation;
using security::AclRule;

// The rule's operation, or those that "all" stands for.
std::vector<AclOperation> OperationsOf(const AclRule& rule) {
  if (rule.operation != AclOperation::kAll) return {rule.operation};
  return {AclOperation::kRead, AclOperation::kWrite, AclOperation::kCreate, AclOperation::kDelete,
          AclOperation::kAlter};
}

// "" if nothing allows what `rule` names.
std::string FindOtherPermission(const AclsInfo& acls, const security::AclEnforcer& enforcer,
                                const AclRule& rule, const std::string& host) {
  if (std::ranges::contains(acls.super_users, rule.principal)) {
    return base::StrCat(rule.principal, " is a super user, to whom no rule applies");
  }

  const std::vector<std::string> principals =
      AllPrincipalsOf(security::CallerNamed(security::Principal::Literal(rule.principal)));
  for (const AclOperation operation : OperationsOf(rule)) {
    std::string why;
    const security::AclRequest request{.principals = principals,
                                       .host = host,
                                       .resource = rule.resource,
                                       .name = rule.name,
                                       .operation = operation};
    if (!enforcer.Allows(request, &why)) continue;
    return base::StrCat(rule.principal, " may still ", ToString(operation), " ", rule.ShownName(),
                        ": ", why);
  }
  return "";
}

// Adds to `withdrawn` a copy for each name of a stored rule that one of its patterns covers.
std::vector<AclRule> WithNarrowerNames(const std::vector<AclRule>& withdrawn,
                                       const std::vector<AclRule>& stored) {
  std::vector<AclRule> all = withdrawn;
  for (const AclRule& rule : withdrawn) {
    std::set<std::pair<std::string, bool>> names;
    for (const AclRule& other : stored) {
      const bool is_narrower =
          other.resource == rule.resource && other.name != rule.name && rule.Covers(other.name);
      if (is_narrower && !other.deny) names.emplace(other.name, other.prefixed);
    }
    for (const auto& [name, prefixed] : names) {
      AclRule& narrower = all.emplace_back(rule);
      narrower.name = name;
      narrower.prefixed = prefixed;
    }
  }
  return all;
}

absl::StatusOr<std::string> FindRemainingAccess(Admin& admin,
                                                const std::vector<AclRule>& withdrawn) {
  CAIRN_ASSIGN_OR_RETURN(const AclsInfo acls, admin.ListAcls());
  CAIRN_ASSIGN_OR_RETURN(const std::vector<AclRule> stored, FromApi(acls.acls));
  security::AclTable table;
  CAIRN_RETURN_IF_ERROR(table.Change(stored, {}));
  // The node that has answered may not have applied the change yet.
  for (const AclRule& rule : withdrawn) {
    const std::span<const AclRule> one(&rule, 1);
    CAIRN_RETURN_IF_ERROR(rule.deny ? table.Change(one, {}) : table.Change({}, one));
  }
  security::AclEnforcer enforcer;
  enforcer.Set(table);

  const std::vector<AclRule> covered = WithNarrowerNames(withdrawn, stored);
  std::vector<AclRule> questions = covered;
  for (const AclRule& rule : covered) {
    for (const std::string& name :
         FindFullNames(acls, security::Principal::Literal(rule.principal)))
      questions.emplace_back(rule).principal = name;
  }

  for (const AclRule& rule : questions) {
    std::set<std::string> ranges = {rule.host};
    for (const AclRule& other : stored) {
      const bool applies = other.principal == rule.principal || other.principal == "User:*";
      if (rule.host == "*" && applies) ranges.insert(other.host);
    }
    for (const std::string& range : ranges) {
      const std::string host = range == "*" ? "0.0.0.0" : range.substr(0, range.find('/'));
      std::string permission = FindOtherPermission(acls, enforcer, rule, host);
      if (!permission.empty()) return permission;
    }
  }
  return "";
}

void WarnOfUnchecked(const absl::Status& why) {
  std::cerr << "warning: the remaining permissions were not checked: " << why.message() << '\n';
}

}  // namespace

void WarnOfOtherNodes(Admin& admin) {
  const absl::StatusOr<ClusterInfo> cluster = admin.DescribeCluster();
  // The change may have ended the caller's own permissions.
  if (absl::IsPermissionDenied(cluster.status()) || absl::IsUnauthenticated(cluster.status()))
    return;
  if (!cluster.ok()) return WarnOfUnchecked(cluster.status());

  AuthorizationCheck authorization;
  for (const NodeInfo& node : cluster->nodes) {
    if (node.reachable) {
      const absl::StatusOr<FileFindings> findings = ReadFileFindings(admin, node.id);
      if (findings.ok()) authorization.Add(node, *findings);
      if (!findings.ok() && !absl::IsPermissionDenied(findings.status()))
        WarnOfUnchecked(findings.status());
      continue;
    }
    std::cerr << "warning: " << base::Printable(node.name)
              << " does not answer the controller; if it runs and reaches no other node either, "
                 "it learns of changes only when it reconnects\n";
  }
  if (const std::string line = authorization.Warning(); !line.empty())
    std::cerr << "warning: " << line << '\n';
}

void WarnOfRemainingAccess(Admin& admin, const std::vector<AclRule>& withdrawn) {
  WarnOfOtherNodes(admin);
  const absl::StatusOr<std::string> remaining = FindRemainingAccess(admin, withdrawn);
  if (!remaining.ok()) return WarnOfUnchecked(remaining.status());
  if (!remaining->empty()) std::cerr << "warning: " << *remaining << '\n';
}

void WarnOfRemainingRules(Admin& admin, const std::string& user) {
  WarnOfOtherNodes(admin);
  const absl::StatusOr<AclsInfo> acls = admin.ListAcls();
  if (absl::IsUnimplemented(acls.status())) return;  // that release has no rules
  if (!acls.ok()) return WarnOfUnchecked(acls.status());

  const std::string principal = security::Principal::User(user).text();
  const auto allows = [&principal](const Acl& acl) {
    return !acl.deny && acl.principal == principal;
  };
  const bool is_super_user = std::ranges::contains(acls->super_users, principal);
  const bool has_permissions = is_super_user || std::ranges::any_of(acls->acls, allows);
  if (!acls->in_use || !has_permissions) return;
  std::cerr << "warning: a certificate or token with this name keeps the permissions of "
            << principal << "; see `cairn acl list`\n";
}

}  // namespace cairn::apps
