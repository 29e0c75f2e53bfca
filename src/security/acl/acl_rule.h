// AclRule: an ACL binding of Apache Kafka (KIP-140, KIP-290), stored as the client sent it.
//
// The enumerations have the numbers of the Kafka protocol. Values and pure functions.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "security/principal.h"

namespace cairn::security {

enum class AclResource : int8_t {
  kTopic = 2,
  kGroup,
  kCluster,
  kTransactionalId,
  kDelegationToken,
  kUser,
};

enum class AclOperation : int8_t {
  kUnspecified = 0,
  kAll = 2,
  kRead,
  kWrite,
  kCreate,
  kDelete,
  kAlter,
  kDescribe,
  kClusterAction,
  kDescribeConfigs,
  kAlterConfigs,
  kIdempotentWrite,
  kCreateTokens,
  kDescribeTokens,
  kTwoPhaseCommit,
};

// In lower case, with hyphens: "transactional-id", "describe-configs". "" for an unknown value.
std::string_view ToString(AclResource resource);
std::string_view ToString(AclOperation operation);
// These ignore letter case, hyphens and underscores.
std::optional<AclResource> ParseAclResource(std::string_view text);
std::optional<AclOperation> ParseAclOperation(std::string_view text);

inline constexpr std::string_view kClusterResourceName = "kafka-cluster";
// Of a resource name, and of a principal.
inline constexpr size_t kMaxAclNameBytes = 512;

struct AclRule {
  AclResource resource = AclResource::kTopic;
  std::string name;  // the literal "*" matches every name
  bool prefixed = false;
  std::string principal;   // "User:shop", "User:*", "Group:billing"
  std::string host = "*";  // or an IP address, or a range in CIDR notation
  AclOperation operation = AclOperation::kAll;
  bool deny = false;

  // Whether the rule applies to the resource of its type that has this name.
  bool Covers(std::string_view resource_name) const;
  // The name looks like a pattern, but its * matches only itself.
  bool HasLiteralStar() const;
  // "orders", "orders*" for a prefix, or "\"orders*\" (literal)".
  std::string ShownName() const;

  friend bool operator==(const AclRule&, const AclRule&) = default;
  friend bool operator<(const AclRule& a, const AclRule& b) {
    return std::tie(a.principal, a.resource, a.name, a.prefixed, a.host, a.operation, a.deny) <
           std::tie(b.principal, b.resource, b.name, b.prefixed, b.host, b.operation, b.deny);
  }
};

// Checks what every stored rule must meet. Errors: INVALID_ARGUMENT naming the field.
absl::Status Validate(const AclRule& rule);

// Also checks that the rule can match a request. Call it before a rule is proposed, and not when a
// command is applied: earlier releases have stored such rules. `users` as in CheckNewPrincipal.
// Errors: INVALID_ARGUMENT with the cause.
absl::Status CheckNewRule(const AclRule& rule, const UserTable& users);

// "allow User:shop read on topic shop-* from 10.2.0.0/16".
std::string Describe(const AclRule& rule);

// Reads and validates a rule of the API, which has the fields of AclRule with the enumerations as
// text. An empty host is "*". Errors: INVALID_ARGUMENT.
struct AclText {
  std::string_view resource;
  std::string_view name;
  bool prefixed = false;
  std::string_view principal;
  std::string_view host;
  std::string_view operation;
  bool deny = false;
};
absl::StatusOr<AclRule> ReadAclRule(const AclText& text);

}  // namespace cairn::security
