// The commands that change ACL rules and quotas, and the JSON of both. A part of command.h,
// metadata.h and their codecs.
#pragma once

#include <cstddef>
#include <map>
#include <optional>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "cluster/plan/json_fields.h"
#include "cluster/plan/metadata.h"

namespace cairn::cluster {

// Of `add` and of `remove`: enough to replace all rules of a cluster.
inline constexpr size_t kMaxAclsPerCommand = security::kMaxAclRules;
// The same limit for nodes before 0.5.
inline constexpr size_t kMaxAclsPerStep = 250;

// As security::AclTable::Change.
struct ChangeAcls {
  std::vector<security::AclRule> add = {};
  std::vector<security::AclRule> remove = {};

  bool is_large() const { return add.size() > kMaxAclsPerStep || remove.size() > kMaxAclsPerStep; }
  friend bool operator==(const ChangeAcls&, const ChangeAcls&) = default;
};

// Sets or removes (nullopt) limits of an entity, and keeps its others. Errors: those of Validate;
// FAILED_PRECONDITION beyond kMaxQuotas.
struct SetQuota {
  QuotaEntity entity;
  std::map<QuotaKey, std::optional<double>> limits = {};
  friend bool operator==(const SetQuota&, const SetQuota&) = default;
};
// Errors: INVALID_ARGUMENT.
absl::Status Validate(const SetQuota& command);
absl::Status Change(QuotaTable& table, const SetQuota& command);

// The partitions of the topics with this prefix, without the internal topics.
int64_t PartitionsWithPrefix(const Metadata& metadata, std::string_view prefix);
// Whether the topic may get more partitions. Errors: QuotaExceeded.
absl::Status CheckPartitionQuotas(const Metadata& metadata, std::string_view topic, size_t added);

void Write(const ChangeAcls& command, Json& json);
void Read(FieldReader& reader, ChangeAcls& command);
void Write(const SetQuota& command, Json& json);
void Read(FieldReader& reader, SetQuota& command);

// The members "acls" and "quotas" of a snapshot, which are absent when they are empty.
void WriteTenants(const Metadata& metadata, Json& json);
void ReadTenants(FieldReader& reader, Metadata& metadata);

}  // namespace cairn::cluster
