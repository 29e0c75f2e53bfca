#include "cluster/plan/commands/features.h"

#include <algorithm>
#include <charconv>
#include <utility>

#include "base/error_info.h"
#include "base/strings.h"
#include "broker/internal_topic.h"
#include "cluster/plan/command.h"
#include "cluster/plan/metadata.h"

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

const NodeInfo* FindNodeWithout(const Metadata& metadata, const Feature& feature,
                                std::span<const NodeId> without) {
  if (metadata.feature_level >= feature.level) return nullptr;
  const bool is_used = metadata.used_features.level >= feature.level;
  for (const auto& [id, node] : metadata.nodes) {
    if (!node.may_connect() || LevelOf(node.description) >= feature.level) continue;
    if (is_used && node.state != NodeState::kActive) continue;
    if (!std::ranges::contains(without, id) && !metadata.IsReplaced(node)) return &node;
  }
  return nullptr;
}

Feature StoredFeatureOf(const Topic& topic) {
  CreateTopic create;
  create.settings = topic.settings;
  Feature stored = create.Needs();
  if (topic.settings.was_compacted || topic.settings.was_trimmed)
    stored = Newer(stored, feature::kCompaction);
  if (topic.settings.mirror && topic.settings.mirror->epoch != 0)
    stored = Newer(stored, feature::kMirrorEpochs);
  for (const PartitionInfo& partition : topic.partitions) {
    if (partition.deleted_before != Offset()) stored = Newer(stored, feature::kDeleteRecords);
    if (!partition.gaps.empty()) stored = Newer(stored, feature::kRecordedGaps);
    if (partition.restored_end != Offset()) stored = Newer(stored, feature::kRestoredPositions);
    if (partition.archived_end != Offset()) stored = Newer(stored, feature::kArchivedEnds);
    if (partition.pinned_ms != 0) stored = Newer(stored, feature::kPins);
    if (!partition.recorded.voters.empty()) stored = Newer(stored, feature::kOnlineRecovery);
  }
  return stored;
}

}  // namespace

bool Has(const Metadata& metadata, const Feature& feature) {
  return FindNodeWithout(metadata, feature, {}) == nullptr;
}

absl::Status Require(const Metadata& metadata, const Feature& feature,
                     std::span<const NodeId> without) {
  const NodeInfo* const older = FindNodeWithout(metadata, feature, without);
  if (older == nullptr) return absl::OkStatus();
  return base::MakeError(
      absl::StatusCode::kFailedPrecondition,
      base::StrCat(metadata.NodeText(older->id), " runs cairn ", older->description.version,
                   ", which does not support ", feature.name, "; upgrade it first",
                   older->state == NodeState::kDead ? ", or remove it if it will not return" : ""),
      base::reason::kMixedVersions, {{"node_id", base::StrCat(older->id.value())}});
}

bool LiveNodesHave(const Metadata& metadata, const Feature& feature) {
  return metadata.feature_level >= feature.level ||
         std::ranges::none_of(metadata.nodes, [&](const auto& node) {
           return node.second.holds_name() && LevelOf(node.second.description) < feature.level;
         });
}

int32_t StoredFeatureLevel(const Metadata& metadata) {
  Feature stored = feature::kEveryRelease;
  const auto note = [&stored](bool is_stored, const Feature& one) {
    if (is_stored) stored = Newer(stored, one);
  };

  note(metadata.users.changes != 0, feature::kUsers);
  note(metadata.acls.rules != 0 || !metadata.quotas.empty(), feature::kTenants);
  note(metadata.reassigned_ms != 0 || metadata.settings.balance_paused, feature::kBalancing);
  note(!metadata.identity.empty(), feature::kClusterIdentity);
  note(metadata.skipped_producers.end != 0, feature::kProducerBase);
  note((metadata.settings.security | metadata.lowered_security) != 0, feature::kSecurityMode);
  note(!metadata.group_settings.empty(), feature::kGroupSettings);
  for (const auto& [group, settings] : metadata.group_settings) note(true, FeatureOf(settings));

  for (const auto& [id, node] : metadata.nodes) {
    note(node.demoted, feature::kBalancing);
    note(node.stays_when_drained || node.has_first_copies, feature::kNodeMarks);
    note(node.fence != Fence::kNone, feature::kOnlineRecovery);
    note(node.stop_lease != StopLease(), feature::kStopLeases);
    note(node.security != 0, feature::kSecurityMode);
  }
  for (const auto& [number, topic] : metadata.topics)
    stored = Newer(stored, StoredFeatureOf(topic));
  return stored.level;
}

std::string VersionTrouble(const Metadata& metadata, const NodeDescription& node) {
  const int32_t level = std::max(metadata.feature_level, metadata.used_features.level);
  if (LevelOf(node) >= level) return "";
  return base::StrCat("runs cairn ", node.version, ", but the cluster uses features of ",
                      level / 100, ".", level % 100, ", so its metadata is frozen; upgrade it");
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

// Dead nodes count here: one that returns with an older version could not apply the command.
int32_t CommonFeatureLevel(const Metadata& metadata) {
  int64_t level = kNewestFeatureLevel;
  for (const auto& [id, node] : metadata.nodes) {
    if (node.is_member()) level = std::min(level, LevelOf(node.description));
  }
  return static_cast<int32_t>(level);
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
