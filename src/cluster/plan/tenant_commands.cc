#include "cluster/plan/tenant_commands.h"

#include <algorithm>
#include <array>
#include <cmath>
#include <nlohmann/json.hpp>
#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_format.h"
#include "base/printable.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "broker/internal_topic.h"

namespace cairn::cluster {
namespace {

using security::AclRule;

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

Json AclsJson(const std::vector<AclRule>& rules) {
  Json list = Json::array();
  for (const AclRule& rule : rules) {
    Json json = {{"resource", ToString(rule.resource)},
                 {"name", rule.name},
                 {"principal", rule.principal},
                 {"host", rule.host},
                 {"operation", ToString(rule.operation)}};
    if (rule.prefixed) json["prefixed"] = 1;
    if (rule.deny) json["deny"] = 1;
    list.push_back(std::move(json));
  }
  return list;
}

std::vector<AclRule> ReadAcls(FieldReader& reader, const char* key, size_t limit) {
  std::vector<AclRule> rules;
  for (const auto& [element, path] : reader.Array(key, limit)) {
    FieldReader one = reader.Element(*element, path);
    const std::string resource_name = one.Text("resource");
    const std::string operation_name = one.Text("operation");
    const auto resource = security::ParseAclResource(resource_name);
    const auto operation = security::ParseAclOperation(operation_name);
    if (!resource || !operation) {
      if (one.ok()) {
        one.FailUnknown(resource ? "operation" : "resource",
                        resource ? operation_name : resource_name);
      }
      break;
    }
    rules.push_back({.resource = *resource,
                     .name = one.Text("name"),
                     .prefixed = one.Has("prefixed") && one.Integer("prefixed", 1, 1) == 1,
                     .principal = one.Text("principal"),
                     .host = one.Text("host"),
                     .operation = *operation,
                     .deny = one.Has("deny") && one.Integer("deny", 1, 1) == 1});
    one.Finish();
  }
  return rules;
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
    if (name && (name->size() > kMaxQuotaNameBytes || !base::IsPlainLine(*name))) {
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
    if (std::isnan(*limit) || *limit <= 0 || *limit > kMaxQuotaLimit ||
        (whole && *limit != std::floor(*limit))) {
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
  for (const auto& [number, topic] : metadata.topics) {
    if (topic.name.starts_with(prefix) && !broker::IsInternalName(topic.name)) {
      count += topic.partitions.size();
    }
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

void Write(const ChangeAcls& command, Json& json) {
  json["add"] = AclsJson(command.add);
  json["remove"] = AclsJson(command.remove);
}

void Read(FieldReader& reader, ChangeAcls& command) {
  command.add = ReadAcls(reader, "add", kMaxAclsPerCommand);
  command.remove = ReadAcls(reader, "remove", kMaxAclsPerCommand);
}

// Limits are text, so that every node reads the same bits.
void Write(const SetQuota& command, Json& json) {
  for (const EntityMember& member : kEntityMembers) {
    if (const auto& name = command.entity.*member.value) json[member.name] = *name;
  }
  Json& limits = json["limits"] = Json::object();
  for (const auto& [key, limit] : command.limits) {
    limits[std::string(ToString(key))] = limit ? Json(absl::StrFormat("%.17g", *limit)) : Json();
  }
}

void Read(FieldReader& reader, SetQuota& command) {
  for (const EntityMember& member : kEntityMembers) {
    if (reader.Has(member.name)) command.entity.*member.value = reader.Text(member.name);
  }
  for (const auto& [name, text] : reader.NullableTexts("limits", kQuotaKeyNames.size())) {
    const auto key = ParseQuotaKey(name);
    if (!key.ok()) return reader.FailUnknown("limits", name);
    std::optional<double>& limit = command.limits[*key];
    if (text && !absl::SimpleAtod(*text, &limit.emplace())) {
      reader.Fail("limits", "has a value that is not a number");
    }
  }
}

void WriteTenants(const Metadata& metadata, Json& json) {
  if (metadata.acls.rules > 0) json["acls"] = AclsJson(metadata.acls.All());
  if (metadata.quotas.empty()) return;
  Json& quotas = json["quotas"] = Json::array();
  for (const auto& [entity, limits] : metadata.quotas) {
    Write(SetQuota{.entity = entity, .limits = {limits.begin(), limits.end()}},
          quotas.emplace_back(Json::object()));
  }
}

void ReadTenants(FieldReader& reader, Metadata& metadata) {
  const auto check = [&reader](const char* key, const absl::Status& status) {
    if (reader.ok() && !status.ok()) reader.Fail(key, base::StdView(status.message()));
  };
  if (reader.Has("acls")) {
    check("acls", metadata.acls.Change(ReadAcls(reader, "acls", security::kMaxAclRules), {}));
  }
  if (!reader.Has("quotas")) return;
  for (const auto& [element, path] : reader.Array("quotas", kMaxQuotas)) {
    FieldReader one = reader.Element(*element, path);
    SetQuota quota;
    Read(one, quota);
    one.Finish();
    check("quotas", Change(metadata.quotas, quota));
  }
}

}  // namespace cairn::cluster
