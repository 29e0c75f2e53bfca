#include "restore/new_topic.h"

#include <map>
#include <string_view>
#include <utility>

#include "base/status_macros.h"
#include "base/strings.h"
#include "broker/restore_hold.h"
#include "broker/restore_release.h"
#include "broker/schema_topic.h"
#include "broker/stored_kafka_configs.h"
#include "broker/topic.h"
#include "broker/topic_setting_table.h"
#include "restore/topic_settings.h"

namespace cairn::restore {
namespace {

using Configs = std::map<std::string, std::string>;

// A leader that could not read the archive tries again after a minute.
constexpr int64_t kAlterMs = 90'000;
constexpr int64_t kAlterPauseMs = 250;

// A server before 0.4 applies a request without its Kafka configs and resets.
absl::Status UnlessTooOld(const absl::Status& status) {
  return absl::IsUnimplemented(status) ? absl::OkStatus() : status;
}

absl::Status CreateWithAvailableReplicas(Target& target, NewTopic wanted) {
  absl::Status made = target.CreateTopic(wanted);
  if (!absl::IsInvalidArgument(made) || wanted.replication_factor == 0) return made;
  wanted.replication_factor = 0;
  return target.CreateTopic(wanted);
}

// Repeats the change while it is unavailable. Before a topic becomes compacted, its leaders must
// have looked at the archive, which takes a moment for a new topic.
absl::Status AlterWithRetries(Host& host, Target& target, const std::string& topic,
                              const TopicSettings& change) {
  const int64_t deadline_ms = host.WallMs() + kAlterMs;
  while (true) {
    absl::Status altered = target.AlterTopic(topic, change);
    if (!absl::IsUnavailable(altered) || host.WallMs() > deadline_ms) return altered;
    host.Pause(kAlterPauseMs);
  }
}

// Removes the configs that make demands on the cluster. They have no effect on the records.
Configs TakeClusterConfigs(TopicSettings& settings) {
  Configs taken;
  for (const std::string_view name : {broker::kMinInsyncReplicas, broker::kRemoteStorage}) {
    taken.insert(settings.kafka_configs.extract(std::string(name)));
  }
  // An earlier release does not know this one, and only cairn's registry depends on it.
  if (!settings.kafka_configs.contains(std::string(broker::kSchemaRegistryConfig))) {
    taken.insert(settings.kafka_configs.extract(std::string(broker::kSchemaGapsConfig)));
  }
  return taken;
}

absl::Status ApplyClusterConfigs(Host& host, Target& target, const std::string& topic,
                                 const Configs& configs, std::vector<std::string>& notes) {
  for (const auto& config : configs) {
    absl::Status applied = AlterWithRetries(host, target, topic, {.kafka_configs = {config}});
    if (applied.ok()) continue;
    if (!absl::IsInvalidArgument(applied) && !absl::IsUnimplemented(applied) &&
        !absl::IsPermissionDenied(applied)) {
      return applied;
    }
    notes.push_back(base::StrCat(topic, "  ", config.first, "=", config.second,
                                 " not applied: ", base::StdView(applied.message())));
  }
  return absl::OkStatus();
}

// The hold of `during` also stores what `real` has in place of the temporary settings.
void StoreRealSettings(const TopicSettings& real, TopicSettings& during) {
  const auto hold = during.kafka_configs.find(std::string(broker::kRestoreHoldConfig));
  if (hold == during.kafka_configs.end()) return;

  broker::RealSettings stored{.inherited = real.use_default, .configs = real.kafka_configs};
  stored.configs.erase(hold->first);
  const auto values = SettingsByName(real);
  for (const auto& [name, temporary] : SettingsByName(during)) {
    const auto value = values.find(name);
    const int64_t wanted = value != values.end()
                               ? value->second
                               : broker::TopicSettings().*broker::FindTopicSetting(name)->value;
    if (wanted != temporary) stored.values[name] = wanted;
  }
  hold->second = broker::RestoreHoldText(hold->second, std::move(stored));
}

TopicSettings SettingsWhileRestoring(const TopicSettings& real) {
  TopicSettings settings = real;
  const auto policy =
      static_cast<int64_t>(settings.cleanup_policy.value_or(CleanupPolicy::kDelete));
  if ((policy & broker::kCleanupDelete) == 0) settings.retention_ms = settings.retention_bytes = -1;
  settings.cleanup_policy = CleanupPolicy::kDelete;
  settings.max_record_bytes = settings.max_batch_bytes = broker::kMaxTopicBatchBytes;
  const std::string registry(broker::kSchemaRegistryConfig);
  const bool has_registry = settings.kafka_configs.contains(registry);
  auto hold = settings.kafka_configs.extract(std::string(broker::kRestoreHoldConfig));
  settings.kafka_configs = {
      {std::string(broker::kFutureLimitConfig), base::StrCat(broker::kNoLimit)}};
  settings.kafka_configs.insert(std::move(hold));
  // The registry must not hand out the IDs that are still to be restored.
  if (has_registry) settings.kafka_configs[registry] = "false";
  // An existing topic may have these, which reject or rewrite batches.
  settings.use_default = {"compression.type", "max.decompressed.message.bytes",
                          "message.timestamp.before.max.ms", "message.timestamp.difference.max.ms",
                          "message.timestamp.type"};
  StoreRealSettings(real, settings);
  return settings;
}

}  // namespace

NewTopic NewTopicOf(const archive::ArchivedTopic& archived, const std::string& name, bool keep_all,
                    int64_t now_ms) {
  NewTopic wanted{.name = name,
                  .partition_count = archived.partition_count,
                  .replication_factor = archived.replication_factor,
                  .settings = SettingsOf(archived.settings)};
  // The topic list of an archive leaves out these settings when they have their built-in defaults.
  TopicSettings& settings = wanted.settings;
  settings.cleanup_policy = settings.cleanup_policy.value_or(CleanupPolicy::kDelete);
  for (const auto& [config, text] : archived.kafka_settings) settings.kafka_configs[config] = text;
  // The original may have been copied during its own restore.
  settings.kafka_configs.erase(std::string(broker::kRestoreHoldConfig));
  for (const std::string& inherited : archived.inherited) {
    // A newer release may have more settings.
    if (broker::FindTopicSetting(inherited) != nullptr) settings.use_default.push_back(inherited);
  }
  if (archived.MayLackRecords()) {
    settings.local_retention_bytes = settings.local_retention_bytes.value_or(-1);
    settings.local_retention_ms = settings.local_retention_ms.value_or(-1);
  }
  // The backup may lack the newest registrations.
  if (name == broker::kSchemasTopic) {
    settings.kafka_configs[std::string(broker::kSchemaGapsConfig)] =
        broker::WithSchemaIdGap(settings.kafka_configs, now_ms);
  }
  if (keep_all) wanted.settings.retention_ms = wanted.settings.retention_bytes = -1;
  return wanted;
}

absl::Status MakeTopic(Host& host, Target& target, NewTopic wanted,
                       std::vector<std::string>& notes) {
  const Configs of_cluster = TakeClusterConfigs(wanted.settings);
  const absl::Status made = CreateWithAvailableReplicas(target, wanted);
  CAIRN_RETURN_IF_ERROR(wanted.settings.kafka_configs.empty() ? UnlessTooOld(made) : made);
  return ApplyClusterConfigs(host, target, wanted.name, of_cluster, notes);
}

absl::Status FinishTopic(Host& host, Target& target, NewTopic wanted,
                         std::vector<std::string>& notes) {
  return ApplyClusterConfigs(host, target, wanted.name, TakeClusterConfigs(wanted.settings), notes);
}

absl::Status FinishRestoring(Host& host, Target& target, const std::string& topic,
                             TopicSettings settings, std::vector<std::string>& notes) {
  CAIRN_RETURN_IF_ERROR(
      ApplyClusterConfigs(host, target, topic, TakeClusterConfigs(settings), notes));
  // The configs come first, so that a server that ignores them does not begin to compact records
  // that they protect. The text of a native setting would also change its value. The registry
  // requires a compacted topic. The hold stores the real settings until they are applied.
  TopicSettings configs{.kafka_configs = settings.kafka_configs};
  std::erase_if(configs.kafka_configs, [](const auto& config) {
    return broker::FindByKafkaName(config.first) != nullptr ||
           config.first == broker::kSchemaRegistryConfig ||
           config.first == broker::kRestoreHoldConfig;
  });
  if (!configs.kafka_configs.empty()) {
    CAIRN_RETURN_IF_ERROR(AlterWithRetries(host, target, topic, configs));
  }
  settings.use_default.emplace_back(broker::kFutureLimitConfig);
  return UnlessTooOld(AlterWithRetries(host, target, topic, settings));
}

absl::Status MakeTopicForRestoring(Target& target, NewTopic wanted) {
  wanted.settings = SettingsWhileRestoring(wanted.settings);
  return UnlessTooOld(CreateWithAvailableReplicas(target, std::move(wanted)));
}

absl::Status BeginRestoring(Target& target, const NewTopic& wanted, const TopicSettings& present) {
  TopicSettings settings = SettingsWhileRestoring(wanted.settings);
  for (const auto& [config, text] : present.kafka_configs) {
    if (config.ends_with(".schema.validation")) settings.use_default.push_back(config);
  }
  return UnlessTooOld(target.AlterTopic(wanted.name, settings));
}

bool HasCopySettings(const TopicSettings& settings) {
  return settings.max_record_bytes == broker::kMaxTopicBatchBytes &&
         settings.max_batch_bytes == broker::kMaxTopicBatchBytes &&
         settings.cleanup_policy.value_or(CleanupPolicy::kDelete) == CleanupPolicy::kDelete;
}

bool IsUnfinishedRestore(const archive::ArchivedTopic& topic) {
  return broker::IsHeldForRestore({.kept = topic.kafka_settings});
}

}  // namespace cairn::restore
