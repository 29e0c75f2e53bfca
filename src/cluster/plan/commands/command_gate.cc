#include "cluster/plan/commands/command_gate.h"

#include <variant>

#include "base/status_macros.h"
#include "broker/batch_rules.h"
#include "broker/leader_racks.h"
#include "broker/restore_hold.h"
#include "broker/topic_setting_table.h"

namespace cairn::cluster {
namespace {

Feature FeatureOf(const broker::TopicSetting& setting) {
  return setting.in_every_release() ? feature::kEveryRelease
                                    : Feature{setting.since.level, setting.name};
}

// A setting with its built-in default needs nothing: older nodes behave that way.
Feature FeatureOf(const broker::TopicSettings& settings) {
  Feature needed = feature::kEveryRelease;
  if (settings.mirror)
    needed = settings.mirror->scope == 0 ? feature::kMirror : feature::kMirrorScopes;
  if (broker::NeedsVersion4(settings)) needed = Newer(needed, feature::kBatchRules);
  if (broker::HasRegistryConfig(settings) || broker::SchemaRulesOf(settings).any()) {
    needed = Newer(needed, feature::kSchemaRegistry);
  }
  if (broker::IsHeldForRestore(settings)) needed = Newer(needed, feature::kRestoreHolds);
  if (broker::HasLeaderRacks(settings)) needed = Newer(needed, feature::kLeaderRacks);
  const broker::TopicSettings defaults;
  for (const broker::TopicSetting& setting : broker::kTopicSettings) {
    if (settings.*setting.value != defaults.*setting.value) {
      needed = Newer(needed, FeatureOf(setting));
    }
  }
  return needed;
}

void DropUnknown(const Metadata& metadata, broker::SharedMirror& mirror) {
  if (!mirror || Has(metadata, feature::kMirrorEpochs)) return;
  broker::TopicMirror known = *mirror;
  known.epoch = 0;
  known.keeps_all = false;
  mirror = broker::SharedMirror(std::move(known));
}

void DropUnknown(const Metadata& metadata, broker::TopicSettings& settings) {
  DropUnknown(metadata, settings.mirror);
  for (const broker::TopicSetting& setting : broker::kTopicSettings) {
    if (!Has(metadata, FeatureOf(setting))) settings.own &= ~BitOf(setting);
  }
  if (Has(metadata, feature::kKafkaConfigs)) return;
  settings.own = 0;
  settings.kept.clear();
}

void DropUnknown(const Metadata& metadata, broker::TopicSettingsChange& change) {
  DropUnknown(metadata, change.mirror);
  for (const broker::TopicSetting& setting : broker::kTopicSettings) {
    if (Has(metadata, FeatureOf(setting))) continue;
    (change.*setting.change).reset();
    change.own &= ~BitOf(setting);
    change.reset &= ~BitOf(setting);
  }
  if (Has(metadata, feature::kKafkaConfigs)) return;
  change.own = change.reset = 0;
  change.kept.clear();
}

}  // namespace

Feature CreateTopic::Needs() const {
  Feature needed = FeatureOf(settings);
  if (!deleted_before.empty()) needed = Newer(needed, feature::kDeleteRecords);
  if (!gaps.empty() || !restored_ends.empty()) needed = Newer(needed, feature::kRestoredPositions);
  return needed;
}

Feature AlterTopic::Needs() const {
  return Newer(FeatureOf(broker::Apply({}, settings)),
               new_partitions.empty() ? feature::kEveryRelease : feature::kAtomicChanges);
}

absl::Status FitToAllNodes(const Metadata& metadata, Command& command) {
  // The nodes that a command fences permanently never apply it.
  std::span<const NodeId> fenced;
  if (const auto* recovery = std::get_if<RecoverPartitions>(&command);
      recovery != nullptr && recovery->fence == Fence::kLost)
    fenced = recovery->nodes;
  CAIRN_RETURN_IF_ERROR(
      Require(metadata, std::visit([](const auto& one) { return one.Needs(); }, command), fenced));
  if (auto* topic = std::get_if<CreateTopic>(&command)) DropUnknown(metadata, topic->settings);
  if (auto* change = std::get_if<AlterTopic>(&command)) DropUnknown(metadata, change->settings);
  return absl::OkStatus();
}

bool MayUseUnasked(const Metadata& metadata, const Feature& feature) {
  const bool is_new = metadata.feature_level == 0;
  return is_new ? Has(metadata, feature) : metadata.feature_level >= feature.level;
}

std::optional<SetFeatureLevel> NextFeatureLevel(const Metadata& metadata) {
  const int32_t level = CommonFeatureLevel(metadata);
  if (level < feature::kFeatureLevels.level || level <= metadata.feature_level) return std::nullopt;
  return SetFeatureLevel{level};
}

}  // namespace cairn::cluster
