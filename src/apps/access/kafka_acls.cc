#include "apps/access/kafka_acls.h"

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <utility>

#include "absl/strings/ascii.h"
#include "base/items.h"
#include "base/strings.h"
#include "security/caller.h"

namespace cairn::apps {
namespace {

// Rights by Kafka's operation. Who may read, write, delete or alter there may describe, too.
struct Rights {
  std::string_view operation;
  std::vector<std::string_view> actions;
};
const std::vector<Rights> kOnTopics = {
    {"READ", {"consume", "describe"}},
    {"WRITE", {"produce", "describe"}},
    {"CREATE", {"create"}},
    {"DELETE", {"delete", "describe"}},
    {"ALTER", {"alter", "describe"}},
    {"ALTER_CONFIGS", {"alter", "describe"}},
    {"DESCRIBE", {"describe"}},
    {"DESCRIBE_CONFIGS", {"describe"}},
    {"ALL", {"produce", "consume", "create", "delete", "alter", "describe"}},
};
const std::vector<Rights> kOnGroups = {
    {"READ", {"consume", "describe"}},
    {"DESCRIBE", {"describe"}},
    {"DELETE", {"delete", "describe"}},
    {"ALL", {"consume", "delete", "describe"}},
};
const std::vector<Rights> kOnTransactions = {
    {"WRITE", {"produce", "describe"}},
    {"DESCRIBE", {"describe"}},
    {"ALL", {"produce", "describe"}},
};
// The object * stands for the cluster, and matches every topic: only what is meant so there, too.
const std::vector<Rights> kOnCluster = {
    {"CREATE", {"create"}},
    {"ALTER", {"cluster"}},
};

// What stands between `key`= and the next of ",)" in "Kind(a=1, b=2)"; names may have commas, so
// the next key ends them, too.
std::optional<std::string_view> MemberOf(std::string_view text, std::string_view key,
                                         std::string_view next) {
  const size_t at = text.find(base::StrCat(key, "="));
  if (at == std::string_view::npos) return std::nullopt;
  std::string_view value = text.substr(at + key.size() + 1);
  const size_t end = next.empty() ? value.rfind(')') : value.find(base::StrCat(", ", next, "="));
  if (end == std::string_view::npos) return std::nullopt;
  return value.substr(0, end);
}

struct Resource {
  std::string kind;
  std::string name;
  bool prefixed = false;
};

std::optional<Resource> ParseResource(std::string_view line) {
  const auto kind = MemberOf(line, "resourceType", "name");
  const auto name = MemberOf(line, "name", "patternType");
  const auto pattern = MemberOf(line, "patternType", "");
  if (!kind || !name || !pattern) return std::nullopt;
  return Resource{std::string(*kind), std::string(*name), *pattern == "PREFIXED"};
}

// Casbin reads a row as CSV, and keyMatch takes * for a pattern.
bool IsPlain(std::string_view text) {
  return !text.empty() && std::ranges::none_of(text, [](char c) {
    return c == ',' || c == '"' || c == '#' || c == '*' ||
           absl::ascii_isspace(static_cast<unsigned char>(c)) ||
           absl::ascii_iscntrl(static_cast<unsigned char>(c));
  });
}

class Translation {
 public:
  explicit Translation(std::string_view list) {
    for (const std::string_view line : base::ItemsOf(list, "\r\n")) {
      const auto text = MemberOf(line, "principal", "host");
      const auto user = text ? security::Principal::FromText(*text) : std::nullopt;
      if (user) principals_[CallerNamed(*user).subject].insert(user->text());
    }
  }

  // Errors are texts, "" for none.
  std::string Take(const Resource& resource, std::string_view rule) {
    const auto principal = MemberOf(rule, "principal", "host");
    const auto host = MemberOf(rule, "host", "operation");
    const auto operation = MemberOf(rule, "operation", "permissionType");
    const auto permission = MemberOf(rule, "permissionType", "");
    if (!principal || !host || !operation || !permission) return "not a rule";
    if (*permission != "ALLOW") return "the model does not support deny rules";
    if (*host != "*") return "the model does not support host restrictions";
    const auto user = security::Principal::FromText(*principal);
    if (!user || user->type() != security::Principal::Type::kUser)
      return "only User principals are supported";
    if (user == security::Principal::AnyUser())
      return "the model does not support the wildcard principal";
    const std::string subject = CallerNamed(*user).subject;
    if (!IsPlain(subject)) return "the user's name cannot be written in a policy";
    if (principals_[subject].size() > 1)
      return base::StrCat("a policy cannot tell the principals named ", subject, " apart");
    if (subject != user->name()) {
      return base::StrCat(
          "its row would match every certificate and user named ", subject,
          "; --apply keeps the full name, or change the principal to User:", subject);
    }
    return TakeRights(subject, resource, *operation);
  }

  std::vector<std::string> Rows() const {
    std::vector<std::string> rows;
    rows.reserve(actions_.size());
    for (const auto& [whose, actions] : actions_) {
      rows.push_back(base::StrCat("p, ", whose.first, ", ", whose.second, ", ",
                                  base::JoinItems(actions, "|")));
    }
    return rows;
  }

 private:
  std::string TakeRights(const std::string& subject, const Resource& resource,
                         std::string_view operation) {
    const std::vector<Rights>* rights = nullptr;
    std::string object;
    const bool is_group = resource.kind == "GROUP";
    const bool is_topic = resource.kind == "TOPIC";
    if (is_topic || is_group || resource.kind == "TRANSACTIONAL_ID") {
      rights = is_topic ? &kOnTopics : is_group ? &kOnGroups : &kOnTransactions;
      if (resource.name == "*" && is_topic) {
        return "* would also match consumer groups and the cluster; use a topic prefix, such as "
               "orders*";
      }
      if (resource.name != "*" && !IsPlain(resource.name)) {
        return "the name cannot be written in a policy";
      }
      const bool is_pattern = resource.prefixed && resource.name != "*";
      for (const std::string_view other : {"group:", "transaction:"}) {
        if (is_topic && is_pattern && other.starts_with(resource.name))
          return base::StrCat("the prefix would also match every object ", other, "NAME");
      }
      object = base::StrCat(is_topic   ? ""
                            : is_group ? "group:"
                                       : "transaction:",
                            resource.name, is_pattern ? "*" : "");
    } else if (resource.kind == "CLUSTER") {
      // Every client that may produce may do so idempotently.
      if (operation == "IDEMPOTENT_WRITE") return "";
      rights = &kOnCluster;
      object = "*";
    } else {
      return base::StrCat("resource type ", resource.kind, " is not supported");
    }
    const auto found = std::ranges::find(*rights, operation, &Rights::operation);
    if (found == rights->end()) {
      return base::StrCat(operation, " on ", resource.kind, " has no direct equivalent");
    }
    std::vector<std::string_view>& actions = actions_[{subject, object}];
    for (const std::string_view action : found->actions) {
      if (!std::ranges::contains(actions, action)) actions.push_back(action);
    }
    return "";
  }

  std::map<std::pair<std::string, std::string>, std::vector<std::string_view>> actions_;
  std::map<std::string, std::set<std::string>> principals_;  // by their subject in a policy
};

}  // namespace

TranslatedAcls TranslateKafkaAcls(std::string_view list) {
  TranslatedAcls translated;
  Translation translation(list);
  std::optional<Resource> resource;
  for (const std::string_view line : base::ItemsOf(list, "\r\n")) {
    if (line.starts_with("Current ACLs for resource")) {
      resource = ParseResource(line);
      if (!resource) translated.problems.push_back(base::StrCat(line, ": not a resource"));
      continue;
    }
    const std::string why = !line.starts_with('(') ? "not the output of kafka-acls --list"
                            : !resource            ? "the ACL is not preceded by a resource"
                                                   : translation.Take(*resource, line);
    if (why.empty()) continue;
    translated.problems.push_back(
        resource ? base::StrCat(resource->kind, " ", resource->name, " ", line, ": ", why)
                 : base::StrCat(line, ": ", why));
  }
  translated.rows = translation.Rows();
  return translated;
}

absl::StatusOr<std::vector<security::AclRule>> ReadKafkaAcls(std::string_view list) {
  std::vector<security::AclRule> rules;
  std::optional<Resource> resource;
  for (const std::string_view line : base::ItemsOf(list, "\r\n")) {
    const bool is_heading = line.starts_with("Current ACLs for resource");
    if (is_heading) resource = ParseResource(line);
    if (is_heading && resource) continue;
    const auto principal = MemberOf(line, "principal", "host");
    const auto host = MemberOf(line, "host", "operation");
    const auto operation = MemberOf(line, "operation", "permissionType");
    const auto permission = MemberOf(line, "permissionType", "");
    absl::StatusOr<security::AclRule> rule =
        absl::InvalidArgumentError("not the output of kafka-acls --list");
    if (resource && principal && host && operation &&
        (permission == "ALLOW" || permission == "DENY")) {
      rule = security::ReadAclRule({resource->kind, resource->name, resource->prefixed, *principal,
                                    *host, *operation, permission == "DENY"});
    }
    if (!rule.ok()) {
      return absl::InvalidArgumentError(base::StrCat(line, ": ", rule.status().message()));
    }
    rules.push_back(*std::move(rule));
  }
  return rules;
}

}  // namespace cairn::apps
