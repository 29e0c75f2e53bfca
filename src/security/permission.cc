#include "security/permission.h"

#include <algorithm>
#include <array>

#include "base/strings.h"

namespace cairn::security {
namespace {

constexpr std::array<std::string_view, 7> kActionNames = {"produce", "consume",  "create", "delete",
                                                          "alter",   "describe", "cluster"};
// By Action.
constexpr std::array kUsualOperations = {
    AclOperation::kWrite, AclOperation::kRead,     AclOperation::kCreate, AclOperation::kDelete,
    AclOperation::kAlter, AclOperation::kDescribe, AclOperation::kAlter};

constexpr std::string_view kGroupPrefix = "group:";
constexpr std::string_view kTransactionPrefix = "transaction:";

}  // namespace

std::string_view ToString(Action action) { return kActionNames.at(static_cast<size_t>(action)); }

std::span<const std::string_view> ActionNames() { return kActionNames; }

std::optional<Action> ParseAction(std::string_view name) {
  const auto* const found = std::ranges::find(kActionNames, name);
  if (found == kActionNames.end()) return std::nullopt;
  return static_cast<Action>(found - kActionNames.begin());
}

Permission PermissionFor(Action action, AclResource resource) {
  const bool is_idempotence = resource == AclResource::kCluster && action == Action::kProduce;
  return {.resource = resource,
          .action = action,
          .acl = is_idempotence ? AclOperation::kIdempotentWrite
                                : kUsualOperations.at(static_cast<size_t>(action))};
}

std::string PolicyObject(AclResource resource, std::string_view name) {
  switch (resource) {
    case AclResource::kCluster:
      return std::string(kNoTopic);
    case AclResource::kGroup:
      return base::StrCat(kGroupPrefix, name);
    case AclResource::kTransactionalId:
      return base::StrCat(kTransactionPrefix, name);
    default:
      return std::string(name);
  }
}

Resource ParsePolicyObject(std::string_view object) {
  if (object == kNoTopic) return {};
  if (object.starts_with(kGroupPrefix)) {
    return {.kind = AclResource::kGroup, .name = object.substr(kGroupPrefix.size())};
  }
  if (object.starts_with(kTransactionPrefix)) {
    return {.kind = AclResource::kTransactionalId,
            .name = object.substr(kTransactionPrefix.size())};
  }
  return {.kind = AclResource::kTopic, .name = object};
}

std::string DescribeAcl(const Permission& permission, std::string_view name) {
  if (permission.acl == AclOperation::kUnspecified) return "a super user";
  std::string text(ToString(permission.acl));
  if (permission.or_acl != AclOperation::kUnspecified) {
    text += base::StrCat(" or ", ToString(permission.or_acl));
  }
  text += permission.resource == AclResource::kCluster
              ? " on the cluster"
              : base::StrCat(" on ", ToString(permission.resource), " ", name);
  if (permission.or_on_cluster != AclOperation::kUnspecified) {
    text += base::StrCat(", or ", ToString(permission.or_on_cluster), " on the cluster");
  }
  return text;
}

}  // namespace cairn::security
