// The settings of the whole cluster, the command that changes them, and their table.
//
// All code that stores, checks, changes or shows them iterates over the table. A new setting needs
// its member in both structs, and a row.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>

#include "absl/status/status.h"
#include "cluster/plan/codec/json_rule.h"
#include "cluster/plan/commands/features.h"

namespace cairn::cluster {

// Every replica of a partition is sent every entry; more than 7 makes writes slow, not safer.
inline constexpr int32_t kMaxReplicationFactor = 7;
inline constexpr int32_t kMaxControllerVoters = 7;
// An operator who wants "never" drains by hand; this keeps sums with clock readings in range.
inline constexpr int64_t kMaxGraceMs = 366LL * 24 * 3600 * 1000;
// More than any network carries.
inline constexpr int32_t kMaxCopyRateMib = 1'000'000;
inline constexpr int64_t kMaxScrubIntervalMs = 366LL * 24 * 3600 * 1000;

struct ClusterSettings {
  // Of topics that name none: min(this, nodes), healed upwards as nodes come.
  int32_t default_replication_factor = 3;
  // A node that is silent for longer is dead, and its replicas are rebuilt elsewhere.
  int64_t grace_ms = 300'000;
  // Voters of group 0; odd. All other nodes are its standbys.
  int32_t controller_voters = 3;
  // The MiB per second that a node sends to new replicas, or loads for them from the archive.
  int32_t copy_rate_mib = 100;
  // Replicas move away from a disk that is fuller (node_fitness.h).
  int32_t disk_high_percent = 85;
  bool balance_paused = false;
  // Each node verifies all its logs once in about this time. 0: it does not.
  int64_t scrub_interval_ms = 7LL * 24 * 3600 * 1000;
  // The SecurityMode that every node must have. It is no row of the table (security_mode.h).
  int32_t security = 0;

  static void Fields(auto& self, auto& v);
  friend bool operator==(const ClusterSettings&, const ClusterSettings&) = default;
};

// Members that are set replace the setting. Errors: as ValidateClusterSettings.
struct ChangeSettings {
  std::optional<int32_t> default_replication_factor = {};
  std::optional<int64_t> grace_ms = {};
  std::optional<int32_t> controller_voters = {};
  std::optional<int32_t> copy_rate_mib = {};
  std::optional<int32_t> disk_high_percent = {};
  std::optional<bool> balance_paused = {};  // false also unpins all partitions
  std::optional<int64_t> scrub_interval_ms = {};
  // These protections are no longer required, and these are required again.
  int32_t lowered_security = 0;
  int32_t raised_security = 0;

  static constexpr std::string_view kName = "change_settings";
  Feature Needs() const;
  static void Fields(auto& self, auto& v);
  friend bool operator==(const ChangeSettings&, const ChangeSettings&) = default;
};

template <typename Value>
struct ClusterSetting {
  const char* name;  // in the API and the metadata
  Value ClusterSettings::*value;
  std::optional<Value> ChangeSettings::*change;
  Value low;
  Value high;
  // Required to change it. Unless every release has it, the default is left out of the metadata.
  Feature feature;
  bool in_api = true;  // clients may read and change it
};

inline constexpr std::tuple kClusterSettings = {
    ClusterSetting<int32_t>{.name = "default_replication_factor",
                            .value = &ClusterSettings::default_replication_factor,
                            .change = &ChangeSettings::default_replication_factor,
                            .low = 1,
                            .high = kMaxReplicationFactor,
                            .feature = feature::kEveryRelease,
                            .in_api = false},
    ClusterSetting<int64_t>{.name = "grace_ms",
                            .value = &ClusterSettings::grace_ms,
                            .change = &ChangeSettings::grace_ms,
                            .low = 1,
                            .high = kMaxGraceMs,
                            .feature = feature::kEveryRelease},
    ClusterSetting<int32_t>{.name = "controller_voters",
                            .value = &ClusterSettings::controller_voters,
                            .change = &ChangeSettings::controller_voters,
                            .low = 1,
                            .high = kMaxControllerVoters,
                            .feature = feature::kEveryRelease,
                            .in_api = false},
    ClusterSetting<int32_t>{.name = "copy_rate_mib",
                            .value = &ClusterSettings::copy_rate_mib,
                            .change = &ChangeSettings::copy_rate_mib,
                            .low = 1,
                            .high = kMaxCopyRateMib,
                            .feature = feature::kCopyRate},
    ClusterSetting<int32_t>{.name = "disk_high_percent",
                            .value = &ClusterSettings::disk_high_percent,
                            .change = &ChangeSettings::disk_high_percent,
                            .low = 20,
                            .high = 100,
                            .feature = feature::kBalancing},
    ClusterSetting<bool>{.name = "balance_paused",
                         .value = &ClusterSettings::balance_paused,
                         .change = &ChangeSettings::balance_paused,
                         .low = false,
                         .high = true,
                         .feature = feature::kBalancing},
    ClusterSetting<int64_t>{.name = "scrub_interval_ms",
                            .value = &ClusterSettings::scrub_interval_ms,
                            .change = &ChangeSettings::scrub_interval_ms,
                            .low = 0,
                            .high = kMaxScrubIntervalMs,
                            .feature = feature::kVerification},
};

// Calls `visit(row)` for each row of the table, in order.
void ForEachClusterSetting(auto visit) {
  std::apply([&visit](const auto&... rows) { (visit(rows), ...); }, kClusterSettings);
}

void ClusterSettings::Fields(auto& self, auto& v) {
  ForEachClusterSetting([&](const auto& row) {
    const bool always = row.feature.level == feature::kEveryRelease.level;
    v(row.name, self.*row.value, always ? JsonRule() : field::IfSet(ClusterSettings().*row.value));
  });
  v("security", self.security, field::kPositive.IfSet());
}

void ChangeSettings::Fields(auto& self, auto& v) {
  ForEachClusterSetting([&](const auto& row) { v(row.name, self.*row.change); });
  v("lowered_security", self.lowered_security, field::kPositive.IfSet());
  v("raised_security", self.raised_security, field::kPositive.IfSet());
}

// `settings` with the members that `change` sets.
ClusterSettings Changed(ClusterSettings settings, const ChangeSettings& change);
// Errors: INVALID_ARGUMENT naming the setting and the rule.
absl::Status ValidateClusterSettings(const ClusterSettings& settings);

// The settings of the API by name. A boolean is 0 or 1.
std::map<std::string, int64_t> SettingsByName(const ClusterSettings& settings);
// Errors: INVALID_ARGUMENT for an unknown name, a value out of range, or a setting that is set
// already.
absl::Status SetByName(std::string_view name, int64_t value, ChangeSettings& change);

}  // namespace cairn::cluster
