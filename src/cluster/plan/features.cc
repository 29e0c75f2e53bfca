#include "cluster/plan/features.h"

#include <algorithm>
#include <charconv>
#include <utility>

#include "base/error_info.h"
#include "base/strings.h"
#include "broker/internal_topic.h"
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

const NodeInfo* FindNodeWithout(const Metadata& metadata, const Feature& feature) {
  if (metadata.feature_level >= feature.level) return nullptr;
  for (const auto& [id, node] : metadata.nodes) {
    if (node.holds_name() && LevelOf(node.description) < feature.level) return &node;
  }
  return nullptr;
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
