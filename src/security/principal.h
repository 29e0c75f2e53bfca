// Principal: a user or a group of users, as ACL rules, quotas and `super_users` name it. A value.
//
// Principals are stored, sent and compared as text(). Only input that a person types is normalised,
// by Parse, so that a stored rule never changes its meaning.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"

namespace cairn::security {

struct DistinguishedName;
struct UserTable;

// The user name of every client of a node that does not authenticate its clients.
inline constexpr char kAnonymous[] = "ANONYMOUS";

class Principal {
 public:
  enum class Type : uint8_t { kUser, kGroup };

  // A user with a password or a token, or a name of a certificate.
  static Principal User(std::string_view name) { return {Type::kUser, name}; }
  static Principal Group(std::string_view name) { return {Type::kGroup, name}; }
  static Principal AnyUser() { return User("*"); }

  // Reads what a person types: "shop", "user: shop", "Group:billing", "cn=shop, o=Example". A name
  // without a type is a user. CheckNewPrincipal says whether the result can match a client.
  static Principal Parse(std::string_view typed);
  // Takes `text` literally. Returns nullopt unless it begins with "User:" or "Group:".
  static std::optional<Principal> FromText(std::string_view text);
  // The same, but a name without a type is a user.
  static Principal Literal(std::string_view text) { return FromText(text).value_or(User(text)); }
  // Returns what follows the type, in any letter case; all of `typed` if it has no type.
  static std::string_view WithoutType(std::string_view typed);

  Type type() const { return type_; }
  const std::string& name() const { return name_; }
  // "User:shop", "Group:billing".
  std::string text() const;

  friend bool operator==(const Principal&, const Principal&) = default;

 private:
  Principal(Type of_type, std::string_view its_name) : type_(of_type), name_(its_name) {}

  Type type_;
  std::string name_;
};

// Checks the principal of a new rule or quota. A name in `users` is always accepted.
// Errors: INVALID_ARGUMENT with the cause, and with the intended spelling if that is evident, when
// `text` can match no client, or is evidently a list or a pattern.
absl::Status CheckNewPrincipal(std::string_view text, const UserTable& users);

// The text() of a client's principals besides its user name: the full name of its certificate, or
// the groups of its token. Null: none. Immutable, and shared by the requests of a connection.
using Principals = std::shared_ptr<const std::vector<std::string>>;

Principals PrincipalsOf(const std::vector<Principal>& principals);
// One user for each spelling of the name.
Principals PrincipalsOf(const DistinguishedName& certificate);

}  // namespace cairn::security
