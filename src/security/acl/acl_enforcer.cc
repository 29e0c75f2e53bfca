#include "security/acl/acl_enforcer.h"

#include <mutex>
#include <utility>

#include "absl/strings/str_format.h"
#include "base/check.h"
#include "base/strings.h"
#include "security/casbin/enforcer.h"

namespace cairn::security {
namespace {

constexpr std::string_view kAclModel = R"([request_definition]
r = sub, obj, act, host
[policy_definition]
p = sub, obj, act, host, eft
[policy_effect]
e = some(where (p.eft == allow)) && !some(where (p.eft == deny))
[matchers]
m = r.sub == p.sub && keyMatch(r.obj, p.obj) && (r.act == p.act || p.act == "all") && ipMatch(r.host, p.host)
)";

// Percent-encodes the bytes that a policy file or keyMatch would interpret. A prefix stays a
// prefix.
std::string EscapeForPolicy(std::string_view text) {
  std::string escaped;
  for (const char one : text) {
    const auto byte = static_cast<unsigned char>(one);
    if (byte > ' ' && byte <= '~' && std::string_view(",;\"#%*").find(one) == std::string::npos) {
      escaped += one;
    } else {
      absl::StrAppendFormat(&escaped, "%%%02X", byte);
    }
  }
  return escaped;
}

// No rule has a longer name than the limit, so the rest of a name cannot change a decision.
std::string PolicyObjectOf(AclResource resource, std::string_view name) {
  return base::StrCat(ToString(resource), ":",
                      EscapeForPolicy(name.substr(0, kMaxAclNameBytes + 1)));
}

// The operation that an allowed operation includes.
AclOperation ImpliedBy(AclOperation operation) {
  switch (operation) {
    case AclOperation::kRead:
    case AclOperation::kWrite:
    case AclOperation::kDelete:
    case AclOperation::kAlter:
      return AclOperation::kDescribe;
    case AclOperation::kAlterConfigs:
      return AclOperation::kDescribeConfigs;
    default:
      return AclOperation::kUnspecified;
  }
}

const std::shared_ptr<const casbin::Model>& ParsedAclModel() {
  static const auto* const kModel = [] {
    auto model = casbin::Model::Parse(kAclModel, "the ACL model");
    CAIRN_CHECK(model.ok(), "the built-in model is valid");
    return new std::shared_ptr<const casbin::Model>(*std::move(model));
  }();
  return *kModel;
}

}  // namespace

std::string_view AclModel() { return kAclModel; }

std::vector<std::string> PolicyRowsOf(const AclRule& rule) {
  const bool every_name = !rule.prefixed && rule.name == "*";
  const std::string object = PolicyObjectOf(rule.resource, every_name ? "" : rule.name) +
                             (every_name || rule.prefixed ? "*" : "");
  std::vector<std::string_view> hosts = {rule.host};
  if (rule.host == "*") hosts = {"0.0.0.0/0", "::/0"};
  std::vector<std::string> rows;
  for (const AclOperation operation :
       {rule.operation, rule.deny ? AclOperation::kUnspecified : ImpliedBy(rule.operation)}) {
    if (operation == AclOperation::kUnspecified) continue;
    for (const std::string_view host : hosts) {
      rows.push_back(base::StrCat("p, ", EscapeForPolicy(rule.principal), ", ", object, ", ",
                                  ToString(operation), ", ", host,
                                  rule.deny ? ", deny" : ", allow"));
    }
  }
  return rows;
}

struct AclEnforcer::Compiled {
  void Compile() {
    std::string policy;
    for (const AclRule& rule : rules) {
      for (const std::string& row : PolicyRowsOf(rule)) {
        policy += row;
        policy += '\n';
        rule_of_row.push_back(&rule);
      }
    }
    subject = EscapeForPolicy(rules.front().principal);
    enforcer = casbin::Enforcer::Create(ParsedAclModel(), policy,
                                        {.policy_file = "ACLs", .cached_decisions = 0});
  }

  std::vector<AclRule> rules;
  std::once_flag compiled;
  std::string subject;
  std::vector<const AclRule*> rule_of_row;
  absl::StatusOr<std::shared_ptr<const casbin::Enforcer>> enforcer;
};

bool AclEnforcer::Set(const AclTable& table) {
  std::vector<std::string> changed;
  const base::MutexLock lock(mutex_);
  decltype(table.by_principal)::ForEachDifference(
      table_.by_principal, table.by_principal,
      [&changed](const std::string& principal, const auto* /*before*/, const auto* /*after*/) {
        changed.push_back(principal);
      });
  for (const std::string& principal : changed) policies_.erase(principal);
  table_ = table;
  return !changed.empty();
}

std::shared_ptr<const AclEnforcer::Compiled> AclEnforcer::PolicyOf(
    const std::string& principal) const {
  std::shared_ptr<Compiled> policy;
  {
    const base::MutexLock lock(mutex_);
    if (const auto known = policies_.find(principal); known != policies_.end()) {
      policy = known->second;
    } else {
      const auto own = table_.by_principal.find(principal);
      if (own == table_.by_principal.end()) return nullptr;
      policy = policies_[principal] = std::make_shared<Compiled>();
      policy->rules.assign(own->second.begin(), own->second.end());
    }
  }
  std::call_once(policy->compiled, &Compiled::Compile, policy.get());
  return policy;
}

AclDecision AclEnforcer::Decide(const AclRequest& request, std::string* why) const {
  const std::string object = PolicyObjectOf(request.resource, request.name);
  bool allowed = false;
  if (why != nullptr) *why = "denied: no ACL allows it";
  for (const std::string& principal : request.principals) {
    const auto policy = PolicyOf(principal);
    if (policy == nullptr) continue;
    const absl::StatusOr<casbin::Decision> decision =
        policy->enforcer.ok()
            ? (*policy->enforcer)
                  ->Enforce({std::string_view(policy->subject), std::string_view(object),
                             ToString(request.operation), request.host})
            : policy->enforcer.status();
    if (!decision.ok()) {
      if (why != nullptr)
        *why = base::StrCat("denied: ", base::StdView(decision.status().message()));
      return AclDecision::kDenied;
    }
    if (decision->rule < 0) continue;
    if (why != nullptr) {
      *why = base::StrCat(decision->allowed ? "allowed" : "denied", " by the ACL: ",
                          Describe(*policy->rule_of_row[static_cast<size_t>(decision->rule)]));
    }
    if (!decision->allowed) return AclDecision::kDenied;
    allowed = true;
  }
  return allowed ? AclDecision::kAllowed : AclDecision::kNoRule;
}

std::vector<AclRule> AclEnforcer::AllowRulesOf(const std::string& principal) const {
  std::vector<AclRule> allowing;
  if (const auto policy = PolicyOf(principal)) {
    for (const AclRule& rule : policy->rules) {
      if (!rule.deny) allowing.push_back(rule);
    }
  }
  return allowing;
}

}  // namespace cairn::security
