#include "security/acl/acl_rule.h"

#include <algorithm>
#include <array>
#include <span>

#include "absl/strings/ascii.h"
#include "base/items.h"
#include "base/printable.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "security/casbin/ip_address.h"

namespace cairn::security {
namespace {

constexpr int kFirstAclCode = 2;  // Kafka's UNKNOWN and ANY come before
constexpr std::array<std::string_view, 6> kAclResourceNames = {
    "topic", "group", "cluster", "transactional-id", "delegation-token", "user"};
constexpr std::array<std::string_view, 14> kAclOperationNames = {"all",
                                                                 "read",
                                                                 "write",
                                                                 "create",
                                                                 "delete",
                                                                 "alter",
                                                                 "describe",
                                                                 "cluster-action",
                                                                 "describe-configs",
                                                                 "alter-configs",
                                                                 "idempotent-write",
                                                                 "create-tokens",
                                                                 "describe-tokens",
                                                                 "two-phase-commit"};

std::string_view NameOfAclCode(std::span<const std::string_view> names, int code) {
  const auto index = static_cast<size_t>(code - kFirstAclCode);
  return index < names.size() ? names[index] : "";
}

std::string LettersOf(std::string_view text) {
  std::string letters;
  for (const char one : text) {
    if (one != '-' && one != '_') letters += absl::ascii_tolower(static_cast<unsigned char>(one));
  }
  return letters;
}

template <typename Enum>
std::optional<Enum> ParseAclCode(std::span<const std::string_view> names, std::string_view text) {
  const std::string letters = LettersOf(text);
  for (size_t i = 0; i < names.size(); ++i) {
    if (LettersOf(names[i]) == letters) return static_cast<Enum>(i + kFirstAclCode);
  }
  return std::nullopt;
}

absl::Status ValidateAclName(std::string_view what, std::string_view name) {
  if (name.empty() || name.size() > kMaxAclNameBytes) {
    return absl::InvalidArgumentError(base::StrCat("the ", what, " must have 1 to ",
                                                   kMaxAclNameBytes, " bytes, not ", name.size()));
  }
  if (base::IsPlainLine(name)) return absl::OkStatus();
  return absl::InvalidArgumentError(
      base::StrCat("the ", what, " must be UTF-8 without control characters"));
}

absl::Status UnknownAclWord(std::string_view what, std::string_view word,
                            std::span<const std::string_view> names) {
  return absl::InvalidArgumentError(
      base::StrCat("unknown ", what, " \"", base::Printable(word.substr(0, kMaxAclNameBytes)),
                   "\"; expected one of: ", base::JoinItems(names, ", ")));
}

}  // namespace

std::string_view ToString(AclResource resource) {
  return NameOfAclCode(kAclResourceNames, static_cast<int>(resource));
}
std::string_view ToString(AclOperation operation) {
  return NameOfAclCode(kAclOperationNames, static_cast<int>(operation));
}
std::optional<AclResource> ParseAclResource(std::string_view text) {
  return ParseAclCode<AclResource>(kAclResourceNames, text);
}
std::optional<AclOperation> ParseAclOperation(std::string_view text) {
  return ParseAclCode<AclOperation>(kAclOperationNames, text);
}

bool AclRule::Covers(std::string_view resource_name) const {
  return prefixed ? resource_name.starts_with(name) : name == "*" || name == resource_name;
}

bool AclRule::HasLiteralStar() const { return name.contains('*') && (prefixed || name != "*"); }

std::string AclRule::ShownName() const {
  if (!HasLiteralStar()) return name + (prefixed ? "*" : "");
  return base::StrCat("\"", name, prefixed ? "\"*" : "\"", " (literal)");
}

absl::Status Validate(const AclRule& rule) {
  if (ToString(rule.resource).empty()) return absl::InvalidArgumentError("unknown resource type");
  if (ToString(rule.operation).empty()) return absl::InvalidArgumentError("unknown operation");
  CAIRN_RETURN_IF_ERROR(ValidateAclName("resource name", rule.name));
  CAIRN_RETURN_IF_ERROR(ValidateAclName("principal", rule.principal));
  if (rule.resource == AclResource::kCluster && rule.name != kClusterResourceName) {
    return absl::InvalidArgumentError(
        base::StrCat("the name of the cluster resource must be ", kClusterResourceName));
  }
  if (!rule.principal.contains(':')) {
    return absl::InvalidArgumentError(
        base::StrCat("the principal must be TYPE:NAME, such as User:", rule.principal));
  }
  if (rule.host == "*" || casbin::ParseIpRange(rule.host)) return absl::OkStatus();
  return absl::InvalidArgumentError(
      "the host must be *, an IP address or a range such as 10.2.0.0/16; host names are not "
      "supported");
}

absl::Status CheckNewRule(const AclRule& rule, const UserTable& users) {
  CAIRN_RETURN_IF_ERROR(Validate(rule));
  CAIRN_RETURN_IF_ERROR(CheckNewPrincipal(rule.principal, users));
  const bool every_name = !rule.prefixed && rule.name == "*";
  if (rule.resource != AclResource::kTopic || every_name) return absl::OkStatus();
  const auto wrong = std::ranges::find_if_not(rule.name, [](char letter) {
    return absl::ascii_isalnum(static_cast<unsigned char>(letter)) || letter == '.' ||
           letter == '_' || letter == '-';
  });
  if (wrong == rule.name.end()) return absl::OkStatus();
  return absl::InvalidArgumentError(base::StrCat(
      "the name \"", rule.name, "\" would match no topic: ",
      *wrong == '*' ? "* matches all topics only as the whole literal name; use a prefixed rule"
                    : "topic names have only letters, digits, '.', '_' and '-'"));
}

std::string Describe(const AclRule& rule) {
  std::string text = base::StrCat(rule.deny ? "deny " : "allow ", rule.principal, " ",
                                  ToString(rule.operation), " on ", ToString(rule.resource));
  if (rule.resource != AclResource::kCluster) {
    text += base::StrCat(" ", rule.ShownName());
  }
  if (rule.host != "*") text += base::StrCat(" from ", rule.host);
  return text;
}

absl::StatusOr<AclRule> ReadAclRule(const AclText& text) {
  const auto resource = ParseAclResource(text.resource);
  if (!resource) return UnknownAclWord("resource type", text.resource, kAclResourceNames);
  const auto operation = ParseAclOperation(text.operation);
  if (!operation) return UnknownAclWord("operation", text.operation, kAclOperationNames);
  AclRule rule{.resource = *resource,
               .name = std::string(text.name),
               .prefixed = text.prefixed,
               .principal = std::string(text.principal),
               .host = std::string(text.host.empty() ? "*" : text.host),
               .operation = *operation,
               .deny = text.deny};
  CAIRN_RETURN_IF_ERROR(Validate(rule));
  return rule;
}

}  // namespace cairn::security
