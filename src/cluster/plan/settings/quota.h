// Quotas as the metadata holds them: limits for clients, and for prefixes of topics and groups.
//
// Values and pure functions.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "base/shared_map.h"
#include "security/principal.h"

namespace cairn::cluster {

inline constexpr size_t kMaxQuotas = 10'000;  // entities
inline constexpr size_t kMaxQuotaNameBytes = 255;

// Kafka has the first four, which are rates.
enum class QuotaKey : uint8_t {
  kProducerByteRate,
  kConsumerByteRate,
  kRequestPercentage,
  kControllerMutationRate,
  kConnections,
  kStoredBytes,
  kPartitions,
  kGroupBytes,
  kSchemaBytes,
};
inline constexpr std::array<std::string_view, 9> kQuotaKeyNames = {
    "producer_byte_rate", "consumer_byte_rate", "request_percentage", "controller_mutation_rate",
    "connections",        "stored_bytes",       "partitions",         "group_bytes",
    "schema_bytes"};
constexpr bool IsRate(QuotaKey key) { return key <= QuotaKey::kControllerMutationRate; }
constexpr std::string_view ToString(QuotaKey key) {
  return kQuotaKeyNames[static_cast<size_t>(key)];
}
// Errors: INVALID_ARGUMENT.
absl::StatusOr<QuotaKey> ParseQuotaKey(std::string_view name);

// What a quota applies to: a user, a client id, or both; or topics; or groups.
struct QuotaEntity {
  // "" is the default, which applies to each user or client id without a quota of its own.
  std::optional<std::string> user = {};
  std::optional<std::string> client_id = {};
  // Prefixes of names; "" stands for all.
  std::optional<std::string> topics = {};
  std::optional<std::string> groups = {};

  friend bool operator==(const QuotaEntity&, const QuotaEntity&) = default;
  friend bool operator<(const QuotaEntity& a, const QuotaEntity& b) {
    return std::tie(a.groups, a.topics, a.user, a.client_id) <
           std::tie(b.groups, b.topics, b.user, b.client_id);
  }
};
// "user bulk", "topics bulk-*".
std::string Describe(const QuotaEntity& entity);
// A name looks like a pattern, but its * matches only itself.
bool HasLiteralStar(const QuotaEntity& entity);

// Checks that a client can be the entity's user. Call it before a limit is proposed, and not when a
// command is applied. Errors: as security::CheckNewPrincipal.
absl::Status CheckNewQuota(const QuotaEntity& entity, const security::UserTable& users);

using QuotaLimits = std::map<QuotaKey, double>;
using QuotaTable = base::SharedMap<QuotaEntity, QuotaLimits>;

std::optional<double> FindLimit(const QuotaTable& table, const QuotaEntity& entity, QuotaKey key);

// RESOURCE_EXHAUSTED with QUOTA_EXCEEDED.
absl::Status QuotaExceeded(const QuotaEntity& entity, QuotaKey key, double limit);

}  // namespace cairn::cluster
