// The commands that change ACL rules and quotas. A part of command.h.
#pragma once

#include <cstddef>
#include <map>
#include <optional>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "cluster/plan/codec/json_rule.h"
#include "cluster/plan/commands/features.h"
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

  static constexpr std::string_view kName = "change_acls";
  Feature Needs() const { return is_large() ? feature::kAtomicChanges : feature::kTenants; }
  static void Fields(auto& self, auto& v) {
    v("add", self.add, field::List(kMaxAclsPerCommand));
    v("remove", self.remove, field::List(kMaxAclsPerCommand));
  }
  friend bool operator==(const ChangeAcls&, const ChangeAcls&) = default;
};

using QuotaChanges = std::map<QuotaKey, std::optional<double>>;

// Sets or removes (nullopt) limits of an entity, and keeps its others. Errors: those of Validate;
// FAILED_PRECONDITION beyond kMaxQuotas.
struct SetQuota {
  QuotaEntity entity;
  QuotaChanges limits = {};

  static constexpr std::string_view kName = "set_quota";
  Feature Needs() const {
    return limits.contains(QuotaKey::kSchemaBytes) ? feature::kSchemaRegistry : feature::kTenants;
  }
  static void Fields(auto& self, auto& v) {
    v("user", self.entity.user);
    v("client_id", self.entity.client_id);
    v("topics", self.entity.topics);
    v("groups", self.entity.groups);
    v("limits", self.limits);
  }
  friend bool operator==(const SetQuota&, const SetQuota&) = default;
};
// Errors: INVALID_ARGUMENT.
absl::Status Validate(const SetQuota& command);
absl::Status Change(QuotaTable& table, const SetQuota& command);

// The partitions of the topics with this prefix, without the internal topics.
int64_t PartitionsWithPrefix(const Metadata& metadata, std::string_view prefix);
// Whether the topic may get more partitions. Errors: QuotaExceeded.
absl::Status CheckPartitionQuotas(const Metadata& metadata, std::string_view topic, size_t added);

}  // namespace cairn::cluster
