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

constexpr std::array<std::string_view, 7> kActionNames = {"produce", "consume",  "create", "delete",
                                                          "alter",   "describe", "cluster"};
// Whoever may one of these to a topic may also see what it is like.
constexpr std::array kImplyDescribe = {Action::kProduce, Action::kConsume, Action::kAlter,
                                       Action::kDelete};

// These require the action `cluster`, but change nothing.
constexpr std::array<std::string_view, 5> kReadOnlyOperations = {
    "ListAcls", "GetAccessPolicy", "ListUsers", "GetDiagnostics", "DescribeArchive"};

bool IsChange(Action action, const Object& object) {
  if (action == Action::kCreate || action == Action::kDelete || action == Action::kAlter)
    return true;
  return !object.operation.empty() &&
         std::ranges::count(kReadOnlyOperations, object.operation) == 0;
}

// The fields of all rules, whatever they mean.
std::set<std::string, std::less<>> TextsOf(std::string_view policy) {
  const auto fields = base::ItemsOf(policy, ",;\r\n");
  return {fields.begin(), fields.end()};
}

}  // namespace

std::string_view ToString(Action action) { return kActionNames[static_cast<size_t>(action)]; }

std::span<const std::string_view> ActionNames() { return kActionNames; }

std::optional<Action> ParseAction(std::string_view name) {
  const auto found = std::find(kActionNames.begin(), kActionNames.end(), name);
  if (found == kActionNames.end()) return std::nullopt;
  return static_cast<Action>(found - kActionNames.begin());
}

absl::Status Access::Load(std::string_view model, const std::string& model_file,
                          std::string_view policy, const std::string& policy_file,
                          std::string* misspelt) {
  CAIRN_ASSIGN_OR_RETURN(auto parsed, casbin::Model::Parse(model, model_file));
  CAIRN_ASSIGN_OR_RETURN(
      auto enforcer, casbin::Enforcer::Create(std::move(parsed), policy,
                                              {.policy_file = policy_file, .misspelt = misspelt}));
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
                               Action action, const Object& object, bool words) {
  Verdict verdict = Ask(enforcer, caller.subject, object.topic, action, words);
  const auto settled = [&] { return verdict.allowed || verdict.by_rule; };
  if (!settled() && object.unnamed) {
    verdict = Ask(enforcer, caller.subject, kNoTopic, action, words);
  }
  if (!settled() && action == Action::kDescribe) {
    for (const Action implies : kImplyDescribe) {
      Verdict other = Decide(enforcer, caller, implies, object, words);
      if (other.allowed) return other;
    }
  }
  return verdict;
}

Access::Verdict Access::Decide(const Caller& caller, Action action, const Object& object,
                               bool words) const {
  return acl_options_ ? DecideByAcls(caller, action, object, words)
                      : Decide(*Current(), caller, action, object, words);
}

absl::Status Access::Check(const Caller& caller, Action action, const Object& object) const {
  const bool has_policy = enforced();
  const bool audited_change = auditor_.changes && IsChange(action, object);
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
    const bool awaited = awaits_acls();
    verdict = Decide(caller, action, object, false);
    if (awaited && !verdict.allowed) {
      return absl::UnavailableError("the node has not loaded the cluster's ACLs yet");
    }
    // Words cost ten times what the decision does.
    if (audited(verdict.allowed)) {
      verdict = Decide(caller, action, object, true);
    }
  }
  if (audited(verdict.allowed)) {
    auditor_.record({.caller = caller,
                     .action = ToString(action),
                     .object = object.topic,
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
  return base::MakeError(
      absl::StatusCode::kPermissionDenied,
      base::StrCat(subject, " not permitted to ", ToString(action), " to ", object.topic),
      base::reason::kNotPermitted,
      {{"subject", subject},
       {"action", std::string(ToString(action))},
       {"object", std::string(object.topic)}});
}

void Access::NoteRefused(const Caller& caller, std::string_view action, const Object& object,
                         std::string_view why) const {
  if (auditor_.wants == nullptr || !auditor_.wants(false)) return;
  auditor_.record({.caller = caller,
                   .action = action,
                   .object = object.topic,
                   .operation = object.operation,
                   .allowed = false,
                   .rule = base::StrCat("denied: ", why)});
}

bool Access::May(const Caller& caller, Action action, const Object& object) const {
  if (!enforced()) return true;
  return IsNamed(caller) && Decide(caller, action, object, false).allowed;
}

std::optional<std::string> Access::FindAllowed(const Caller& caller, Action action) const {
  if (May(caller, action, {})) return std::string(kNoTopic);
  if (!IsNamed(caller)) return std::nullopt;
  if (acl_options_) return FindAllowedByAcls(caller, action);
  std::shared_ptr<const casbin::Enforcer> enforcer;
  std::shared_ptr<const std::set<std::string, std::less<>>> texts;
  {
    const base::MutexLock lock(mutex_);
    enforcer = current_;
    texts = texts_;
  }
  // A pattern fits itself: "orders*" is one of the names that it allows.
  const auto found = std::ranges::find_if(*texts, [&](const std::string& text) {
    return Decide(*enforcer, caller, action, {.topic = text}, false).allowed;
  });
  if (found == texts->end()) return std::nullopt;
  return *found;
}

absl::Status Access::CheckSomewhere(const Caller& caller, Action action) const {
  const std::optional<std::string> object = FindAllowed(caller, action);
  return Check(caller, action, {.topic = object ? std::string_view(*object) : kNoTopic});
}

absl::Status Access::CheckAnyRight(const Caller& caller) const {
  // The rights that are not tried here include `describe`.
  for (const Action action : {Action::kDescribe, Action::kCreate, Action::kCluster}) {
    const std::optional<std::string> object = FindAllowed(caller, action);
    if (object) return Check(caller, action, {.topic = *object});
  }
  return Check(caller, Action::kDescribe, {});
}

}  // namespace cairn::security
