#include "security/principal.h"

#include <array>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "base/printable.h"
#include "base/strings.h"
#include "security/tls/distinguished_name.h"
#include "security/users/user.h"

namespace cairn::security {
namespace {

// By Principal::Type.
constexpr std::array<std::string_view, 2> kPrincipalTypes = {"User", "Group"};

std::optional<Principal::Type> TypeOfTyped(std::string_view typed) {
  const size_t colon = typed.find(':');
  if (colon == std::string_view::npos) return std::nullopt;
  const absl::string_view word = base::AbslView(base::Trim(typed.substr(0, colon)));
  for (size_t i = 0; i < kPrincipalTypes.size(); ++i) {
    if (absl::EqualsIgnoreCase(word, base::AbslView(kPrincipalTypes[i]))) {
      return static_cast<Principal::Type>(i);
    }
  }
  return std::nullopt;
}

// Tokens carry the names of LDAP directories unchanged, and those are usually in lower case.
bool IsDirectoryName(std::string_view name) {
  return name.starts_with("uid=") || name.contains(",dc=");
}

// OpenSSL's default output, "O = Example, CN = shop" or "/O=Example/CN=shop", lists the attributes
// in the opposite order of RFC 2253.
bool IsInOpensslOrder(std::string_view name) {
  if (name.starts_with('/')) return DistinguishedName::Parse(name.substr(1)).has_value();
  const size_t equals = name.find('=');
  return equals != std::string_view::npos && equals > 0 && name[equals - 1] == ' ' &&
         name.contains(", ") && DistinguishedName::Parse(name);
}

// Returns a distinguished name in a spelling that certificates have, and other names unchanged.
std::string NormalUserName(std::string_view name) {
  const auto full = DistinguishedName::Parse(name);
  const bool stays =
      !full || name == full->kafka_text || IsDirectoryName(name) || IsInOpensslOrder(name);
  return stays ? std::string(name) : full->text;
}

// The common name of a wildcard certificate, "*.example.com", is a name like any other.
bool HasWildcard(std::string_view name) {
  for (size_t i = 0; i < name.size(); ++i) {
    const bool begins_value = i == 0 || name[i - 1] == '=';
    if (name[i] == '*' && !(begins_value && name.substr(i).starts_with("*."))) return true;
  }
  return false;
}

// Whether another principal with its type follows a separator.
bool ContinuesWithPrincipal(std::string_view name) {
  for (size_t i = 0; i < name.size(); ++i) {
    if ((name[i] == ',' || name[i] == ';') && TypeOfTyped(name.substr(i + 1))) return true;
  }
  return false;
}

// Returns "" if a client can have this principal.
std::string WhyNobodyIs(std::string_view text, const UserTable& users) {
  const std::optional<Principal> given = Principal::FromText(text);
  const Principal meant = Principal::Parse(text);
  if (!given && !TypeOfTyped(text)) return "its type must be User or Group";
  const bool is_user = meant.type() == Principal::Type::kUser;
  if (given && is_user && users.users.contains(given->name())) return "";
  const std::string& name = meant.name();
  if (name.empty()) return "its name is empty";
  if (given != meant) return base::StrCat("write \"", base::Printable(meant.text()), "\"");
  if (meant == Principal::AnyUser()) return "";
  if (Principal::FromText(name)) return "it has two types";
  if (HasWildcard(name)) return "names have no wildcards, except that User:* matches all users";
  if (is_user && IsInOpensslOrder(name)) {
    return "write a certificate's name as `openssl x509 -noout -subject -nameopt RFC2253` prints "
           "it";
  }
  const bool has_commas =
      is_user && name.contains(',') && !IsDirectoryName(name) && !DistinguishedName::Parse(name);
  if (has_commas || ContinuesWithPrincipal(name)) {
    return "name one principal at a time; in a certificate's full name, write a comma within a "
           "value as \\,";
  }
  return "";
}

}  // namespace

Principal Principal::Parse(std::string_view typed) {
  std::string_view name = WithoutType(typed);
  // An escaped space ends a distinguished name.
  const bool ends_with_space = name.ends_with("\\ ");
  name = ends_with_space ? base::StdView(absl::StripLeadingAsciiWhitespace(base::AbslView(name)))
                         : base::Trim(name);
  return TypeOfTyped(typed) == Type::kGroup ? Group(name) : User(NormalUserName(name));
}

std::optional<Principal> Principal::FromText(std::string_view text) {
  const size_t colon = text.find(':');
  for (size_t i = 0; colon != std::string_view::npos && i < kPrincipalTypes.size(); ++i) {
    if (text.substr(0, colon) == kPrincipalTypes[i]) {
      return Principal(static_cast<Type>(i), text.substr(colon + 1));
    }
  }
  return std::nullopt;
}

std::string_view Principal::WithoutType(std::string_view typed) {
  return TypeOfTyped(typed) ? typed.substr(typed.find(':') + 1) : typed;
}

std::string Principal::text() const {
  return base::StrCat(kPrincipalTypes[static_cast<size_t>(type_)], ":", name_);
}

absl::Status CheckNewPrincipal(std::string_view text, const UserTable& users) {
  const std::string why = WhyNobodyIs(text, users);
  if (why.empty()) return absl::OkStatus();
  return absl::InvalidArgumentError(
      base::StrCat("the principal \"", base::Printable(text), "\" would match no client: ", why));
}

Principals PrincipalsOf(const std::vector<Principal>& principals) {
  auto texts = std::make_shared<std::vector<std::string>>();
  texts->reserve(principals.size());
  for (const Principal& principal : principals) texts->push_back(principal.text());
  return texts;
}

Principals PrincipalsOf(const DistinguishedName& certificate) {
  if (certificate.text.empty()) return nullptr;
  std::vector<Principal> users = {Principal::User(certificate.text)};
  if (certificate.kafka_text != certificate.text) {
    users.push_back(Principal::User(certificate.kafka_text));
  }
  return PrincipalsOf(users);
}

}  // namespace cairn::security
