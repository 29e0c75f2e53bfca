#include "cluster/plan/known_by_all.h"

#include <charconv>
#include <cstdint>
#include <optional>
#include <string_view>
#include <tuple>
#include <utility>
#include <variant>

#include "base/error_info.h"
#include "base/strings.h"
#include "broker/batch_rules.h"

namespace cairn::cluster {
namespace {

struct Version {
  int major = 0;
  int minor = 0;
  friend bool operator<(const Version& a, const Version& b) {
    return std::tie(a.major, a.minor) < std::tie(b.major, b.minor);
  }
};

// The first release that knows cleanup_policy, which settings are a topic's own, AddPartitions,
// DeleteRecords and users.
constexpr Version kNewestSince = {0, 2};
// The first release that compacts.
constexpr Version kCompactsSince = {0, 3};
// The first release that knows broker::BatchRules, and the flags of forwarded batches.
constexpr Version kBatchRulesSince = {0, 4};

// A program without a number was built by its user from newer sources than any release.
Version VersionOf(const NodeInfo& node) {
  const std::string_view text = node.description.version;
  Version version;
  const char* const end = text.data() + text.size();
  const auto [dot, error] = std::from_chars(text.data(), end, version.major);
  if (error != std::errc()) return {.major = INT32_MAX};
  if (dot != end && *dot == '.') std::from_chars(dot + 1, end, version.minor);
  return version;
}

const NodeInfo* FindOlderNode(const Metadata& metadata, const Version& since) {
  for (const auto& [id, node] : metadata.nodes) {
    const bool runs = node.state == NodeState::kActive || node.state == NodeState::kDraining;
    if (runs && VersionOf(node) < since) return &node;
  }
  return nullptr;
}

absl::Status MixedVersions(const Metadata& metadata, const NodeInfo& older, std::string_view what) {
  return base::MakeError(
      absl::StatusCode::kFailedPrecondition,
      base::StrCat(metadata.NodeText(older.id), " runs cairn ", older.description.version,
                   ", which does not support ", what, "; upgrade it first"),
      base::reason::kMixedVersions, {{"node_id", base::StrCat(older.id.value())}});
}

bool SetsVersion4Settings(const Command& command) {
  if (const auto* topic = std::get_if<CreateTopic>(&command)) {
    return broker::NeedsVersion4(topic->settings);
  }
  const auto* change = std::get_if<AlterTopic>(&command);
  return change != nullptr && broker::NeedsVersion4(broker::Apply({}, change->settings));
}

}  // namespace

bool KnowsBatchFlags(const Metadata& metadata, NodeId node) {
  const NodeInfo* const info = metadata.FindNode(node);
  return info != nullptr && !(VersionOf(*info) < kBatchRulesSince);
}

absl::Status FitToAllNodes(const Metadata& metadata, Command& command) {
  if (const NodeInfo* const before = FindOlderNode(metadata, kBatchRulesSince);
      before != nullptr && SetsVersion4Settings(command)) {
    return MixedVersions(
        metadata, *before,
        "LogAppendTime, max.decompressed.message.bytes or an empty cleanup policy");
  }
  const NodeInfo* const older = FindOlderNode(metadata, kNewestSince);
  if (older == nullptr) return absl::OkStatus();
  if (auto* topic = std::get_if<CreateTopic>(&command)) {
    if (broker::IsCompacted(topic->settings)) {
      return MixedVersions(metadata, *older, "cleanup_policy");
    }
    if (!topic->deleted_before.empty()) {
      return MixedVersions(metadata, *older, "deleting records before an offset");
    }
    topic->settings.own = 0;
    topic->settings.kept.clear();
  } else if (auto* change = std::get_if<AlterTopic>(&command)) {
    // To delete old records is what older nodes do anyway.
    const std::optional<int64_t> policy = std::exchange(change->settings.cleanup_policy, {});
    if (policy.value_or(broker::kCleanupDelete) != broker::kCleanupDelete) {
      return MixedVersions(metadata, *older, "cleanup_policy");
    }
    change->settings.own = change->settings.reset = 0;
    change->settings.kept.clear();
  } else if (std::holds_alternative<AddPartitions>(command)) {
    return MixedVersions(metadata, *older, "adding partitions to a topic");
  } else if (std::holds_alternative<DeleteRecords>(command)) {
    return MixedVersions(metadata, *older, "deleting records before an offset");
  } else if (std::holds_alternative<SetUser>(command) ||
             std::holds_alternative<DeleteUser>(command)) {
    return MixedVersions(metadata, *older, "users with passwords");
  }
  return absl::OkStatus();
}

bool KnowCompaction(const Metadata& metadata) {
  return FindOlderNode(metadata, kCompactsSince) == nullptr;
}

bool KnowMixedGroups(const Metadata& metadata) {
  return FindOlderNode(metadata, {.major = 0, .minor = 4}) == nullptr;
}

}  // namespace cairn::cluster
