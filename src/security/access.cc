#include "security/access.h"

#include <algorithm>
#include <array>
#include <utility>

#include "base/error_info.h"
#include "base/items.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "security/identity_error.h"

namespace cairn::security {
namespace {

constexpr size_t kRequestValues = 3;

// Whoever may one of these to a topic may also see what it is like.
constexpr std::array kImplyDescribe = {Action::kProduce, Action::kConsume, Action::kAlter,
                                       Action::kDelete};

// The fields of all rules, whatever they mean.
std::set<std::string, std::less<>> TextsOf(std::string_view policy) {
  const auto fields = base::ItemsOf(policy, ",;\r\n");
  return {fields.begin(), fields.end()};
}

}  // namespace

absl::Status Access::Load(std::string_view model, const std::string& model_file,
                          std::string_view policy, const std::string& policy_file) {
  CAIRN_ASSIGN_OR_RETURN(auto parsed, casbin::Model::Parse(model, model_file));
  CAIRN_ASSIGN_OR_RETURN(auto enforcer, casbin::Enforcer::Create(std::move(parsed), policy,
                                                                 {.policy_file = policy_file}));
  // A model of other requests would deny everything, one call at a time.
  const size_t values = enforcer->model().names().requests.front().names.size();
  if (values != kRequestValues) {
    return absl::InvalidArgumentError(
        base::StrCat(model_file, ": the request definition has ", values,
                     " values, but cairn requires three: subject, object, action"));
  }
  auto texts = std::make_shared<const std::set<std::string, std::less<>>>(TextsOf(policy));
  const base::MutexLock lock(mutex_);
  texts_ = std::move(texts);
  current_ = std::move(enforcer);
  version_.fetch_add(1, std::memory_order_release);
  return absl::OkStatus();
}

absl::Status RulesUnknown() {
  return base::MakeError(absl::StatusCode::kUnavailable,
                         "the node has not loaded the cluster's ACLs yet",
                         base::reason::kNotLeader);
}

void Access::AwaitPolicy(const Access& local) {
  local_ = &local;
  awaits_rules_ = true;
}

void Access::ConfirmPolicy() {
  if (awaits_rules_.exchange(false)) version_.fetch_add(1, std::memory_order_release);
}

std::shared_ptr<const casbin::Enforcer> Access::Current() const {
  const base::MutexLock lock(mutex_);
  return current_;
}

Access::Verdict Access::Ask(const casbin::Enforcer& enforcer, std::string_view subject,
                            std::string_view object, Action action, bool words) {
  const auto decision = enforcer.Enforce({subject, object, ToString(action)});
  Verdict verdict;
  if (!decision.ok()) {
    // Closed: what cannot be decided is not allowed, whatever another rule would say.
    verdict.by_rule = true;
    if (words) {
      verdict.rule = base::StrCat("denied: ", base::StdView(decision.status().message()));
    }
    return verdict;
  }
  verdict.allowed = decision->allowed;
  verdict.by_rule = decision->rule >= 0;
  if (words) verdict.rule = enforcer.Explain(*decision);
  return verdict;
}

Access::Verdict Access::Decide(const casbin::Enforcer& enforcer, const Caller& caller,
                               Action action, std::string_view object, bool unnamed, bool words) {
  Verdict verdict = Ask(enforcer, caller.subject, object, action, words);
  const auto settled = [&] { return verdict.allowed || verdict.by_rule; };
  if (!settled() && unnamed) {
    verdict = Ask(enforcer, caller.subject, kNoTopic, action, words);
  }
  if (!settled() && action == Action::kDescribe) {
    for (const Action implies : kImplyDescribe) {
      Verdict other = Decide(enforcer, caller, implies, object, unnamed, words);
      if (other.allowed) return other;
    }
  }
  return verdict;
}

Access::Verdict Access::Decide(const Caller& caller, const Permission& permission,
                               const Object& object, bool words) const {
  if (acl_options_) return DecideByAcls(caller, permission, object.name, words);
  if (awaits_rules() &&
      !(local_->enforced() &&
        local_->May(caller, PermissionFor(Action::kCluster, AclResource::kCluster), {}))) {
    return {};
  }
  // A topic's name is not copied: every Produce and Fetch comes here.
  const bool is_topic = permission.resource == AclResource::kTopic;
  const std::string prefixed = is_topic ? "" : PolicyObject(permission.resource, object.name);
  const std::string_view name = is_topic ? object.name : prefixed;
  const auto enforcer = Current();
  Verdict verdict = Decide(*enforcer, caller, permission.action, name, object.unnamed, words);
  if (verdict.allowed || !permission.or_action) return verdict;
  Verdict other = Decide(*enforcer, caller, *permission.or_action, name, object.unnamed, words);
  other.by_other_action = true;
  return other.allowed ? other : verdict;
}

absl::Status Access::Check(const Caller& caller, const Permission& permission,
                           const Object& object) const {
  if (permission.acls_only && !acl_options_) return absl::OkStatus();
  const bool has_policy = enforced();
  const bool audited_change = auditor_.changes && object.is_change;
  if (!has_policy && !audited_change) return absl::OkStatus();
  const auto audited = [&](bool allowed) {
    return audited_change || (auditor_.wants != nullptr && auditor_.wants(allowed));
  };
  Verdict verdict;
  if (!has_policy) {
    verdict.allowed = true;
    verdict.rule = "allowed: there is no policy";
  } else if (!IsNamed(caller)) {
    verdict.rule = "denied: no certificate with a common name was presented";
  } else {
    const bool awaited = awaits_rules();
    verdict = Decide(caller, permission, object, false);
    if (awaited && !verdict.allowed) return RulesUnknown();
    // Words cost ten times what the decision does.
    if (audited(verdict.allowed)) {
      verdict = Decide(caller, permission, object, true);
    }
  }
  if (verdict.allowed && !audited(true)) return absl::OkStatus();
  const Action action = verdict.by_other_action ? permission.or_action.value_or(permission.action)
                                                : permission.action;
  const std::string name = PolicyObject(permission.resource, object.name);
  if (audited(verdict.allowed)) {
    auditor_.record({.caller = caller,
                     .action = ToString(action),
                     .object = name,
                     .operation = object.operation,
                     .allowed = verdict.allowed,
                     .rule = std::move(verdict.rule),
                     .user = object.user});
  }
  if (verdict.allowed) return absl::OkStatus();
  if (!IsNamed(caller)) {
    return IdentityError("no identity: present a certificate with a common name");
  }
  const std::string subject = DisplayName(caller);
  const std::string denied =
      acl_options_ ? base::StrCat("(requires ", DescribeAcl(permission, object.name), ")")
                   : base::StrCat("to ", ToString(action), " to ", name);
  return base::MakeError(
      absl::StatusCode::kPermissionDenied, base::StrCat(subject, " not permitted ", denied),
      base::reason::kNotPermitted,
      {{"subject", subject}, {"action", std::string(ToString(action))}, {"object", name}});
}

void Access::NoteRefused(const Caller& caller, std::string_view action, std::string_view why,
                         std::string_view object, std::string_view operation) const {
  if (auditor_.wants == nullptr || !auditor_.wants(false)) return;
  auditor_.record({.caller = caller,
                   .action = action,
                   .object = object,
                   .operation = operation,
                   .allowed = false,
                   .rule = base::StrCat("denied: ", why)});
}

bool Access::May(const Caller& caller, const Permission& permission, const Object& object) const {
  if (!enforced() || (permission.acls_only && !acl_options_)) return true;
  return IsNamed(caller) && Decide(caller, permission, object, false).allowed;
}

std::optional<std::string> Access::FindAllowed(const Caller& caller,
                                               const Permission& permission) const {
  if (May(caller, permission, {.name = kNoTopic})) return std::string(kNoTopic);
  if (!IsNamed(caller)) return std::nullopt;
  if (acl_options_) return FindAllowedByAcls(caller, permission);
  std::shared_ptr<const std::set<std::string, std::less<>>> texts;
  {
    const base::MutexLock lock(mutex_);
    texts = texts_;
  }
  // A pattern fits itself: "orders*" is one of the names that it allows.
  const auto found = std::ranges::find_if(*texts, [&](const std::string& text) {
    return Decide(caller, permission, {.name = text}, false).allowed;
  });
  if (found == texts->end()) return std::nullopt;
  return *found;
}

absl::Status Access::CheckSomewhere(const Caller& caller, const Permission& permission) const {
  const bool awaited = awaits_rules();
  const std::optional<std::string> name = FindAllowed(caller, permission);
  if (!name && awaited && IsNamed(caller)) return RulesUnknown();
  return Check(caller, permission, {.name = name ? std::string_view(*name) : kNoTopic});
}

absl::Status Access::CheckAnyRight(const Caller& caller) const {
  for (const AclResource resource : {AclResource::kTopic, AclResource::kCluster,
                                     AclResource::kGroup, AclResource::kTransactionalId}) {
    // The rights that are not tried here include `describe`.
    for (const Action action : {Action::kDescribe, Action::kCreate, Action::kCluster}) {
      const Permission permission = PermissionFor(action, resource);
      const std::optional<std::string> name = FindAllowed(caller, permission);
      if (name) return Check(caller, permission, {.name = *name});
    }
    if (!acl_options_) break;  // a policy's objects were all tried as topics
  }
  return Check(caller, PermissionFor(Action::kDescribe, AclResource::kCluster), {});
}

}  // namespace cairn::security
