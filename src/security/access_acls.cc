// The part of Access that decides by Kafka's ACLs.
#include <utility>

#include "base/strings.h"
#include "env/host_port.h"
#include "security/access.h"
#include "security/casbin/ip_address.h"

namespace cairn::security {
namespace {

// Only rules for all hosts apply to a caller without an IP address.
std::string AclHostOf(const Caller& caller) {
  const auto address = env::ParseHostPort(caller.address);
  const std::string host = address.ok() ? address->host.substr(0, address->host.find('%')) : "";
  return casbin::ParseIp(host) ? host : "0.0.0.0";
}

}  // namespace

void Access::UseAcls(AclOptions options) {
  acl_options_ = std::move(options);
  awaits_rules_ = true;
  version_.fetch_add(1, std::memory_order_release);
}

bool Access::SetAcls(const AclTable& table) {
  const bool changed = acls_.Set(table);
  if (!awaits_rules_.exchange(false) && !changed) return false;
  version_.fetch_add(1, std::memory_order_release);
  return true;
}

Access::Verdict Access::DecideByAcls(const Caller& caller, const Permission& permission,
                                     std::string_view name, bool words) const {
  if (acl_options()->super_users.Contains(caller)) {
    return {.allowed = true, .rule = words ? "allowed: a super user" : ""};
  }
  if (permission.acl == AclOperation::kUnspecified) {
    return {.rule = words ? "denied: not a super user" : ""};
  }
  const std::vector<std::string> principals = AllPrincipalsOf(caller);
  const std::string host = AclHostOf(caller);
  const auto ask = [&](AclResource resource, AclOperation operation) {
    Verdict answer;
    const AclDecision decision =
        acls_.Decide({.principals = principals,
                      .host = host,
                      .resource = resource,
                      .name = resource == AclResource::kCluster ? kClusterResourceName : name,
                      .operation = operation},
                     words ? &answer.rule : nullptr);
    answer.allowed = decision == AclDecision::kAllowed;
    answer.by_rule = decision != AclDecision::kNoRule;
    return answer;
  };
  Verdict verdict = ask(permission.resource, permission.acl);
  if (verdict.allowed || (verdict.by_rule && permission.denial_is_final)) return verdict;
  for (const auto& [resource, operation] :
       {std::pair(permission.resource, permission.or_acl),
        std::pair(AclResource::kCluster, permission.or_on_cluster)}) {
    if (operation == AclOperation::kUnspecified) continue;
    if (Verdict other = ask(resource, operation); other.allowed) return other;
  }
  if (words && !verdict.by_rule) {
    verdict.rule += base::StrCat(" (requires ", DescribeAcl(permission, name), ")");
  }
  return verdict;
}

std::optional<std::string> Access::FindAllowedByAcls(const Caller& caller,
                                                     const Permission& permission) const {
  for (const std::string& principal : AllPrincipalsOf(caller)) {
    for (const AclRule& rule : acls_.AllowRulesOf(principal)) {
      if (rule.resource != permission.resource) continue;
      // A name that the rule covers, and that a denial of single names does not.
      std::string name = rule.prefixed ? rule.name + "*" : rule.name;
      if (DecideByAcls(caller, permission, name, false).allowed) return name;
    }
  }
  return std::nullopt;
}

}  // namespace cairn::security
