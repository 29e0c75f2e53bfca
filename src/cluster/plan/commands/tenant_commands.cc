#include "cluster/plan/commands/tenant_commands.h"

#include <algorithm>
#include <array>
#include <cmath>
#include <utility>

#include "base/printable.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "broker/internal_topic.h"

namespace cairn::cluster {
namespace {

constexpr double kMaxQuotaLimit = 9.3e18;  // Kafka's tools write the largest int64 for "unlimited"

struct EntityMember {
  const char* name;
  std::optional<std::string> QuotaEntity::*value;
};
constexpr std::array<EntityMember, 4> kEntityMembers = {{{"user", &QuotaEntity::user},
                                                         {"client_id", &QuotaEntity::client_id},
                                                         {"topics", &QuotaEntity::topics},
                                                         {"groups", &QuotaEntity::groups}}};

// Returns "" if the key suits the entity.
std::string_view EntityNeededBy(QuotaKey key, const QuotaEntity& entity) {
  if (IsRate(key)) return entity.user || entity.client_id ? "" : "users and client ids";
  if (key == QuotaKey::kConnections) return entity.user && !entity.client_id ? "" : "users";
  if (key == QuotaKey::kGroupBytes) return entity.groups ? "" : "groups";
  return entity.topics ? "" : "topics";
}

}  // namespace

absl::Status Validate(const SetQuota& command) {
  const QuotaEntity& entity = command.entity;
  const std::array kinds = {entity.user || entity.client_id, entity.topics.has_value(),
                            entity.groups.has_value()};
  if (std::ranges::count(kinds, true) != 1) {
    return absl::InvalidArgumentError(
        "a quota applies to a user, a client id or both; or to topics; or to groups");
  }

  for (const EntityMember& member : kEntityMembers) {
    const std::optional<std::string>& name = entity.*member.value;
    if (!name) continue;
    if (name->size() > kMaxQuotaNameBytes || !base::IsPlainLine(*name)) {
      return absl::InvalidArgumentError(base::StrCat(
          member.name, " must be at most ", kMaxQuotaNameBytes, " bytes of printable UTF-8"));
    }
  }

  for (const auto& [key, limit] : command.limits) {
    if (const std::string_view needed = EntityNeededBy(key, entity); !needed.empty()) {
      return absl::InvalidArgumentError(base::StrCat(ToString(key), " applies only to ", needed));
    }
    if (!limit) continue;
    const bool whole =
        key != QuotaKey::kRequestPercentage && key != QuotaKey::kControllerMutationRate;
    const bool is_in_range = !std::isnan(*limit) && *limit > 0 && *limit <= kMaxQuotaLimit;
    const bool has_forbidden_fraction = whole && *limit != std::floor(*limit);
    if (!is_in_range || has_forbidden_fraction) {
      return absl::InvalidArgumentError(base::StrCat(
          ToString(key), " must be a ", whole ? "whole " : "", "number above 0, not ", *limit));
    }
  }
  return absl::OkStatus();
}

absl::Status Change(QuotaTable& table, const SetQuota& command) {
  CAIRN_RETURN_IF_ERROR(Validate(command));
  const bool exists = table.contains(command.entity);
  QuotaLimits limits = exists ? table.at(command.entity) : QuotaLimits();
  for (const auto& [key, limit] : command.limits) {
    limits.erase(key);
    if (limit) limits[key] = *limit;
  }
  if (limits.empty()) {
    table.erase(command.entity);
  } else if (exists || table.size() < kMaxQuotas) {
    table.Set(command.entity, std::move(limits));
  } else {
    return absl::FailedPreconditionError(
        base::StrCat("the cluster has ", kMaxQuotas, " quotas, which is the limit"));
  }
  return absl::OkStatus();
}

int64_t PartitionsWithPrefix(const Metadata& metadata, std::string_view prefix) {
  size_t count = 0;
  const auto& names = metadata.topic_names;
  for (auto next = names.lower_bound(prefix);
       next != names.end() && next->first.starts_with(prefix); ++next) {
    if (broker::IsInternalName(next->first)) continue;
    count += metadata.topics.at(next->second).partitions.size();
  }
  return static_cast<int64_t>(count);
}

absl::Status CheckPartitionQuotas(const Metadata& metadata, std::string_view topic, size_t added) {
  if (metadata.quotas.empty() || broker::IsInternalName(topic)) return absl::OkStatus();
  for (size_t length = 0; length <= std::min(topic.size(), kMaxQuotaNameBytes); ++length) {
    const std::string_view prefix = topic.substr(0, length);
    const QuotaEntity entity{.topics = std::string(prefix)};
    const auto limit = FindLimit(metadata.quotas, entity, QuotaKey::kPartitions);
    if (!limit) continue;
    const int64_t total = PartitionsWithPrefix(metadata, prefix) + static_cast<int64_t>(added);
    if (static_cast<double>(total) > *limit) {
      return QuotaExceeded(entity, QuotaKey::kPartitions, *limit);
    }
  }
  return absl::OkStatus();
}

}  // namespace cairn::cluster
