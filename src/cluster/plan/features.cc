#include "cluster/plan/features.h"

#include <algorithm>
#include <charconv>
#include <utility>
#include <variant>

#include "base/error_info.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "broker/batch_rules.h"
#include "broker/internal_topic.h"

namespace cairn::cluster {
namespace {

// A binary without a version number was built from newer sources than any release.
int64_t LevelOf(const NodeDescription& node) {
  const std::string_view text = node.version;
  const char* const end = text.data() + text.size();
  int32_t major = 0;
  int32_t minor = 0;
  const auto [dot, error] = std::from_chars(text.data(), end, major);
  if (error != std::errc()) return INT64_MAX;
  if (dot != end && *dot == '.') std::from_chars(dot + 1, end, minor);
  return int64_t{major} * 100 + minor;
}

const NodeInfo* FindNodeWithout(const Metadata& metadata, const Feature& feature) {
  if (metadata.feature_level >= feature.level) return nullptr;
  for (const auto& [id, node] : metadata.nodes) {
    if (node.holds_name() && LevelOf(node.description) < feature.level) return &node;
  }
  return nullptr;
}

absl::Status FitCreation(const Metadata& metadata, CreateTopic& topic) {
  if (topic.settings.mirror) return Require(metadata, feature::kMirror);
  if (broker::NeedsVersion4(topic.settings)) return Require(metadata, feature::kBatchRules);
  if (broker::IsCompacted(topic.settings)) return Require(metadata, feature::kCleanupPolicy);
  if (!topic.deleted_before.empty()) return Require(metadata, feature::kDeleteRecords);
  if (!Has(metadata, feature::kCleanupPolicy)) {
    topic.settings.own = 0;
    topic.settings.kept.clear();
  }
  return absl::OkStatus();
}

absl::Status FitChange(const Metadata& metadata, broker::TopicSettingsChange& change) {
  if (change.mirror) return Require(metadata, feature::kMirror);
  if (broker::NeedsVersion4(broker::Apply({}, change))) {
    return Require(metadata, feature::kBatchRules);
  }
  if (Has(metadata, feature::kCleanupPolicy)) return absl::OkStatus();
  // Older nodes delete old records anyway.
  if (std::exchange(change.cleanup_policy, {}).value_or(broker::kCleanupDelete) !=
      broker::kCleanupDelete) {
    return Require(metadata, feature::kCleanupPolicy);
  }
  change.own = change.reset = 0;
  change.kept.clear();
  return absl::OkStatus();
}

}  // namespace

bool Has(const Metadata& metadata, const Feature& feature) {
  return FindNodeWithout(metadata, feature) == nullptr;
}

absl::Status Require(const Metadata& metadata, const Feature& feature) {
  const NodeInfo* const older = FindNodeWithout(metadata, feature);
  if (older == nullptr) return absl::OkStatus();
  return base::MakeError(
      absl::StatusCode::kFailedPrecondition,
      base::StrCat(metadata.NodeText(older->id), " runs cairn ", older->description.version,
                   ", which does not support ", feature.name, "; upgrade it first"),
      base::reason::kMixedVersions, {{"node_id", base::StrCat(older->id.value())}});
}

bool Supports(const Metadata& metadata, NodeId node, const Feature& feature) {
  if (metadata.feature_level >= feature.level) return true;
  const NodeInfo* const info = metadata.FindNode(node);
  return info != nullptr && LevelOf(info->description) >= feature.level;
}

bool UsesTransactions(const Metadata& metadata) {
  const Topic* const topic = metadata.FindTopic(broker::kTransactionsTopic.name);
  return metadata.feature_level >= feature::kTransactions.level && topic != nullptr &&
         std::cmp_equal(topic->partitions.size(), broker::kTransactionsTopic.partitions);
}

absl::Status FitToAllNodes(const Metadata& metadata, Command& command) {
  if (auto* topic = std::get_if<CreateTopic>(&command)) return FitCreation(metadata, *topic);
  if (auto* topic = std::get_if<AlterTopic>(&command)) {
    if (!topic->new_partitions.empty()) return Require(metadata, feature::kAtomicChanges);
    return FitChange(metadata, topic->settings);
  }
  if (auto* acls = std::get_if<ChangeAcls>(&command); acls != nullptr && acls->is_large()) {
    return Require(metadata, feature::kAtomicChanges);
  }
  if (std::holds_alternative<AddPartitions>(command)) {
    return Require(metadata, feature::kAddPartitions);
  }
  if (std::holds_alternative<DeleteRecords>(command)) {
    return Require(metadata, feature::kDeleteRecords);
  }
  if (std::holds_alternative<SetUser>(command) || std::holds_alternative<DeleteUser>(command)) {
    return Require(metadata, feature::kUsers);
  }
  if (std::holds_alternative<ChangeAcls>(command) || std::holds_alternative<SetQuota>(command)) {
    return Require(metadata, feature::kTenants);
  }
  const auto* change = std::get_if<ChangeSettings>(&command);
  if (change != nullptr && change->copy_rate_mib) return Require(metadata, feature::kCopyRate);
  if ((change != nullptr && (change->disk_high_percent || change->balance_paused)) ||
      std::holds_alternative<Reassign>(command) || std::holds_alternative<ConfigureNode>(command)) {
    return Require(metadata, feature::kBalancing);
  }
  return absl::OkStatus();
}

// Dead nodes count here: one that returns with an older version could not apply the command.
std::optional<SetFeatureLevel> NextFeatureLevel(const Metadata& metadata) {
  int64_t level = kNewestFeatureLevel;
  for (const auto& [id, node] : metadata.nodes) {
    if (node.is_member()) level = std::min(level, LevelOf(node.description));
  }
  if (level < feature::kFeatureLevels.level || level <= metadata.feature_level) return std::nullopt;
  return SetFeatureLevel{static_cast<int32_t>(level)};
}

absl::Status CheckFeatureLevel(const NodeDescription& node, int32_t level) {
  if (level == 0 || LevelOf(node) >= level) return absl::OkStatus();
  return base::MakeError(absl::StatusCode::kFailedPrecondition,
                         base::StrCat("node \"", node.name, "\" runs cairn ", node.version,
                                      ", but the cluster requires ", level / 100, ".", level % 100,
                                      " or later; upgrade the node"),
                         base::reason::kMixedVersions);
}

}  // namespace cairn::cluster
