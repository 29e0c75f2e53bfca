#include "apps/access/acl_rules.h"

#include <algorithm>
#include <set>
#include <utility>

#include "absl/strings/ascii.h"
#include "base/items.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "env/host_port.h"

namespace cairn::apps {
namespace {

// Splits each list at its commas.
std::vector<std::string> SplitNames(const std::vector<std::string>& lists) {
  std::vector<std::string> names;
  for (const std::string& list : lists) {
    const size_t before = names.size();
    std::string name;
    for (size_t i = 0; i <= list.size(); ++i) {
      if (i < list.size() && list[i] != ',') {
        if (list.compare(i, 2, "\\,") == 0) ++i;
        name += list[i];
        continue;
      }
      if (!base::Trim(name).empty()) names.emplace_back(base::Trim(name));
      name.clear();
    }
    if (names.size() == before) names.emplace_back();  // an unset variable must cause an error
  }
  return names;
}

// The resource types and names that `words` has. They borrow from it.
absl::StatusOr<std::vector<security::AclText>> ResourcesOf(const AclWords& words) {
  std::vector<security::AclText> resources;
  for (const auto& [type, names] :
       {std::pair("topic", &words.topics), std::pair("group", &words.groups),
        std::pair("transactional-id", &words.transactions)}) {
    for (std::string_view name : *names) {
      const bool prefixed = !words.literal_stars && name.size() > 1 && name.ends_with('*');
      if (prefixed) name.remove_suffix(1);
      if (!words.literal_stars && (prefixed || name != "*") && name.contains('*')) {
        return absl::InvalidArgumentError("a * can stand only at the end of a name");
      }
      resources.push_back({.resource = type, .name = name, .prefixed = prefixed});
    }
  }
  if (words.cluster) {
    resources.push_back({.resource = "cluster", .name = security::kClusterResourceName});
  }
  if (!resources.empty()) return resources;
  return absl::InvalidArgumentError("specify --topics, --groups, --transactions or --cluster");
}

}  // namespace

absl::StatusOr<std::vector<security::AclRule>> RulesOf(AclWords words) {
  if (!words.literal) {
    for (auto* const names : {&words.topics, &words.groups, &words.transactions, &words.hosts}) {
      *names = SplitNames(*names);
    }
  }
  CAIRN_ASSIGN_OR_RETURN(const std::vector<security::AclText> resources, ResourcesOf(words));
  const std::string principal = words.literal ? security::Principal::Literal(words.principal).text()
                                              : security::Principal::Parse(words.principal).text();
  const std::vector<std::string> hosts =
      words.hosts.empty() ? std::vector<std::string>{"*"} : words.hosts;
  const std::string operations = absl::AsciiStrToLower(words.operations);
  std::vector<security::AclRule> rules;
  for (const std::string_view word : base::ItemsOf(operations, ",|; ")) {
    for (security::AclText text : resources) {
      text.principal = principal;
      text.operation = word == "produce" ? "write" : word == "consume" ? "read" : word;
      if (word == "cluster" && text.resource == "cluster") text.operation = "alter";
      text.deny = words.deny;
      for (const std::string& host : hosts) {
        if (host.empty()) return absl::InvalidArgumentError("the host is empty; omit it, or use *");
        text.host = host;
        CAIRN_ASSIGN_OR_RETURN(rules.emplace_back(), security::ReadAclRule(text));
      }
    }
  }
  if (rules.empty() || words.principal.empty()) {
    return absl::InvalidArgumentError("specify a principal and an operation");
  }
  return rules;
}

Acl ToApi(const security::AclRule& rule) {
  return {.resource = std::string(ToString(rule.resource)),
          .name = rule.name,
          .prefixed = rule.prefixed,
          .principal = rule.principal,
          .host = rule.host,
          .operation = std::string(ToString(rule.operation)),
          .deny = rule.deny};
}

absl::StatusOr<std::vector<security::AclRule>> FromApi(const std::vector<Acl>& acls) {
  std::vector<security::AclRule> rules;
  for (const Acl& acl : acls) {
    CAIRN_ASSIGN_OR_RETURN(
        rules.emplace_back(),
        security::ReadAclRule({acl.resource, acl.name, acl.prefixed, acl.principal, acl.host,
                               acl.operation, acl.deny}));
  }
  return rules;
}

absl::StatusOr<PolicyAnswer> AskAcls(const AclsInfo& info, const security::Caller& caller,
                                     const AccessQuestion& question) {
  CAIRN_ASSIGN_OR_RETURN(const std::vector<security::AclRule> rules, FromApi(info.acls));
  security::AclTable table;
  CAIRN_RETURN_IF_ERROR(table.Change(rules, {}));
  PolicyAnswer answer;
  security::Access access(
      {.wants = [](bool /*allowed*/) { return true; },
       .record =
           [&answer](const security::AccessDecision& decision) { answer.why = decision.rule; }});
  access.UseAcls({.super_users = security::SuperUsers(info.super_users)});
  access.SetAcls(table);
  CAIRN_RETURN_IF_ERROR(AskAccess(access, caller, question, answer));
  return answer;
}

std::set<std::string> FindFullNames(const AclsInfo& info, const security::Principal& user) {
  std::set<std::string> names(info.super_users.begin(), info.super_users.end());
  for (const Acl& acl : info.acls) names.insert(acl.principal);
  std::erase_if(names, [&user](const std::string& name) {
    const security::Caller caller = CallerNamed(security::Principal::Literal(name));
    return name == user.text() || security::Principal::User(caller.subject).text() != user.text();
  });
  return names;
}

absl::StatusOr<std::string> FindOtherWayIn(const AclsInfo& info, const security::Principal& subject,
                                           const AccessQuestion& question) {
  const std::vector<std::string> own = AllPrincipalsOf(CallerNamed(subject));
  const std::set<std::string> certificates = FindFullNames(info, subject);
  std::set<std::string> hosts = {"0.0.0.0"};
  std::set<std::string> further;
  for (const Acl& acl : info.acls) {
    const bool is_own = std::ranges::contains(own, acl.principal);
    const bool is_user = acl.principal.starts_with("User:");
    if (acl.deny || (is_user && !is_own && !certificates.contains(acl.principal))) continue;
    if (!is_own && !is_user) further.insert(acl.principal);
    if (acl.host != "*") hosts.insert(acl.host.substr(0, acl.host.find('/')));
  }

  std::vector<security::Principal> others;
  others.reserve(further.size());
  for (const std::string& text : further) others.push_back(security::Principal::Literal(text));
  std::vector<security::Caller> callers = {CallerNamed(subject), CallerNamed(subject, others)};
  for (const std::string& name : certificates)
    callers.push_back(CallerNamed(security::Principal::Literal(name)));
  for (const std::string& host : hosts) {
    for (security::Caller caller : callers) {
      caller.address = env::FormatHostPort(host, 1);
      CAIRN_ASSIGN_OR_RETURN(const PolicyAnswer answer, AskAcls(info, caller, question));
      if (answer.allowed) return "with another --host or --principal, it is " + answer.why;
    }
  }
  return "";
}

}  // namespace cairn::apps
