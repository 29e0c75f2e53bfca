// The part of Access that puts cairn's actions and objects in the terms of Kafka's ACLs.
#include <algorithm>
#include <array>
#include <utility>

#include "env/host_port.h"
#include "security/access.h"
#include "security/casbin/ip_address.h"

namespace cairn::security {
namespace {

// By Action.
constexpr std::array kUsualOperations = {
    AclOperation::kWrite, AclOperation::kRead,     AclOperation::kCreate, AclOperation::kDelete,
    AclOperation::kAlter, AclOperation::kDescribe, AclOperation::kAlter};

struct ObjectKind {
  std::string_view prefix;
  AclResource resource;
};
constexpr std::array<ObjectKind, 3> kObjectKinds = {
    {{"group:", AclResource::kGroup},
     {"transaction:", AclResource::kTransactionalId},
     {"", AclResource::kTopic}}};

AclOperation AclOperationOf(Action action, const Object& object) {
  if (object.acl != AclOperation::kUnspecified) return object.acl;
  for (const std::string_view listing : {"ListAcls", "ListUsers", "GetAccessPolicy"}) {
    if (object.operation == listing) return AclOperation::kDescribe;
  }
  if (object.operation == "SetQuota") return AclOperation::kAlterConfigs;
  return kUsualOperations[static_cast<size_t>(action)];
}

// Only rules for all hosts apply to a caller without an IP address.
std::string AclHostOf(const Caller& caller) {
  const auto address = env::ParseHostPort(caller.address);
  const std::string host = address.ok() ? address->host.substr(0, address->host.find('%')) : "";
  return casbin::ParseIp(host) ? host : "0.0.0.0";
}

}  // namespace

void Access::UseAcls(AclOptions options) {
  acl_options_ = std::move(options);
  version_.fetch_add(1, std::memory_order_release);
}

bool Access::SetAcls(const AclTable& table) {
  const bool changed = acls_.Set(table);
  if (has_acls_.exchange(true, std::memory_order_release) && !changed) return false;
  version_.fetch_add(1, std::memory_order_release);
  return true;
}

Access::Verdict Access::DecideByAcls(const Caller& caller, Action action, const Object& object,
                                     bool words) const {
  if (acl_options()->super_users.Contains(caller)) {
    return {.allowed = true, .rule = words ? "allowed: a super user" : ""};
  }
  const std::vector<std::string> principals = AllPrincipalsOf(caller);
  const std::string host = AclHostOf(caller);
  AclRequest request{.principals = principals,
                     .host = host,
                     .resource = AclResource::kCluster,
                     .name = kClusterResourceName,
                     .operation = AclOperationOf(action, object)};
  Verdict verdict;
  std::string* const why = words ? &verdict.rule : nullptr;
  const bool is_cluster = object.topic == kNoTopic;
  // Two operations on the cluster stand for a permission on all topics.
  if (is_cluster && action == Action::kProduce) request.operation = AclOperation::kIdempotentWrite;
  if (is_cluster || request.operation == AclOperation::kCreate) {
    verdict.allowed = acls_.Allows(request, why);
    if (is_cluster || verdict.allowed) return verdict;
  }
  for (const ObjectKind& kind : kObjectKinds) {
    if (!object.topic.starts_with(kind.prefix)) continue;
    request.resource = kind.resource;
    request.name = object.topic.substr(kind.prefix.size());
    break;
  }
  verdict.allowed = acls_.Allows(request, why);
  return verdict;
}

std::optional<std::string> Access::FindAllowedByAcls(const Caller& caller, Action action) const {
  for (const std::string& principal : AllPrincipalsOf(caller)) {
    for (const AclRule& rule : acls_.AllowRulesOf(principal)) {
      const auto* const kind =
          std::ranges::find(kObjectKinds, rule.resource, &ObjectKind::resource);
      if (kind == kObjectKinds.end()) continue;
      // A name that the rule covers, and that a denial of single names does not.
      std::string object(kind->prefix);
      object += rule.prefixed ? rule.name + "*" : rule.name == "*" ? "(any)" : rule.name;
      if (DecideByAcls(caller, action, {.topic = object}, false).allowed) return object;
    }
  }
  return std::nullopt;
}

}  // namespace cairn::security
