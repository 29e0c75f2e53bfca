#include "apps/access/policy_check.h"

#include <optional>

#include "absl/strings/ascii.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "operations/catalog.h"
#include "operations/guard.h"

namespace cairn::apps {
namespace {

// Asks for one ACL operation, or under a policy for the action that corresponds to it.
std::optional<operations::Operation> FindAclOperation(std::string_view word,
                                                      security::AclResource kind) {
  using security::AclOperation;
  using security::Action;
  const auto acl = security::ParseAclOperation(word);
  const auto asking = [&](Action action) {
    return operations::Use(ToString(*acl), {.resource = kind, .action = action, .acl = *acl});
  };
  if (acl == AclOperation::kRead) return asking(Action::kConsume);
  if (acl == AclOperation::kWrite || acl == AclOperation::kIdempotentWrite)
    return asking(Action::kProduce);
  if (acl == AclOperation::kDescribeConfigs) return asking(Action::kDescribe);
  if (acl == AclOperation::kAlterConfigs || acl == AclOperation::kClusterAction)
    return asking(kind == security::AclResource::kCluster ? Action::kCluster : Action::kAlter);
  return std::nullopt;
}

}  // namespace

absl::Status AskAccess(const security::Access& access, const security::Caller& caller,
                       const AccessQuestion& question, PolicyAnswer& answer) {
  const security::Resource resource = security::ParsePolicyObject(question.object);
  auto operation = operations::FindOperation(absl::AsciiStrToLower(question.action), resource.kind);
  if (!operation) operation = FindAclOperation(question.action, resource.kind);
  if (!operation) {
    return absl::InvalidArgumentError(base::StrCat(
        "\"", question.action, "\" is no action, and no operation on a ", ToString(resource.kind),
        "; use read, write, create, delete, alter, describe, describe-configs or alter-configs, or "
        "a policy's produce, consume or cluster"));
  }
  answer.why = "allowed: a policy does not restrict this operation";
  answer.allowed = Authorize(&access, caller, *operation, {.name = resource.name}).ok();
  return absl::OkStatus();
}

absl::StatusOr<PolicyAnswer> AskPolicy(const PolicyTexts& texts, const std::string& subject,
                                       const AccessQuestion& question) {
  PolicyAnswer answer;
  security::Access access(
      {.wants = [](bool) { return true; },
       .record = [&](const security::AccessDecision& decision) { answer.why = decision.rule; }});
  const absl::Status loaded =
      access.Load(texts.model, texts.model_name, texts.policy, texts.policy_name);
  if (!loaded.ok() && texts.followed) {
    return absl::FailedPreconditionError(
        base::StrCat("the cluster's policy is invalid: ", loaded.message(),
                     "; correct it with `cairn acl set`"));
  }
  CAIRN_RETURN_IF_ERROR(loaded);
  CAIRN_RETURN_IF_ERROR(AskAccess(access, {.subject = subject, .address = {}}, question, answer));
  return answer;
}

}  // namespace cairn::apps
