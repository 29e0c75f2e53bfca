#include "apps/policy_check.h"

#include "base/status_macros.h"
#include "base/strings.h"
#include "operations/catalog.h"
#include "operations/guard.h"

namespace cairn::apps {

absl::Status AskAccess(const security::Access& access, const security::Caller& caller,
                       const AccessQuestion& question, PolicyAnswer& answer) {
  const security::Resource resource = security::ParsePolicyObject(question.object);
  const auto operation = operations::FindOperation(question.action, resource.kind);
  if (!operation) {
    return absl::InvalidArgumentError(base::StrCat(
        "\"", question.action, "\" is no action, and no operation on a ", ToString(resource.kind)));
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
  std::string misspelt;
  CAIRN_RETURN_IF_ERROR(access.Load(texts.model, texts.model_name, texts.policy, texts.policy_name,
                                    texts.followed ? &misspelt : nullptr));
  CAIRN_RETURN_IF_ERROR(AskAccess(access, {.subject = subject, .address = {}}, question, answer));
  if (!misspelt.empty()) {
    answer.warning = base::StrCat("a rule of the policy does nothing: ", misspelt);
  }
  return answer;
}

}  // namespace cairn::apps
