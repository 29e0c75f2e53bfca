// Permission: what a Casbin policy, or else the ACL rules, must allow for a request.
//
// Values and pure functions. src/operations declares the permission of each operation.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "security/acl/acl_rule.h"

namespace cairn::security {

// The actions of a Casbin policy.
enum class Action : uint8_t { kProduce, kConsume, kCreate, kDelete, kAlter, kDescribe, kCluster };
std::string_view ToString(Action action);
// The names of all actions, in the order of the enumeration.
std::span<const std::string_view> ActionNames();
std::optional<Action> ParseAction(std::string_view name);

struct Permission {
  AclResource resource = AclResource::kCluster;

  // Under a policy, one of these actions is required on the resource.
  Action action = Action::kCluster;
  std::optional<Action> or_action = std::nullopt;
  // A policy always grants it: only ACL rules distinguish this permission.
  bool acls_only = false;

  // Under ACL rules, `acl` is required on the resource. One of the others can stand in for it.
  AclOperation acl = AclOperation::kAlter;  // kUnspecified: only super users have it
  AclOperation or_acl = AclOperation::kUnspecified;
  AclOperation or_on_cluster = AclOperation::kUnspecified;
  // A rule that denies `acl` cannot be overridden by `or_acl` or `or_on_cluster`.
  bool denial_is_final = false;
};

// The ACL operation that corresponds to an action, where no operation declares another one.
Permission PermissionFor(Action action, AclResource resource);

// The object that stands for the cluster in a policy.
inline constexpr std::string_view kNoTopic = "*";

// A resource as policies and the audit log name it: "orders", "group:billing", "transaction:shop",
// or "*" for the cluster.
std::string PolicyObject(AclResource resource, std::string_view name);

// The inverse of PolicyObject, for names that people type. `name` borrows from the argument.
struct Resource {
  AclResource kind = AclResource::kCluster;
  std::string_view name;
};
Resource ParsePolicyObject(std::string_view object);

// "read on topic orders", "delete on topic orders, or delete on the cluster".
std::string DescribeAcl(const Permission& permission, std::string_view name);

}  // namespace cairn::security
