#include "broker/schema_topic.h"

#include <algorithm>
#include <vector>

#include "base/error_info.h"
#include "base/items.h"
#include "base/strings.h"
#include "broker/stored_kafka_configs.h"

namespace cairn::broker {
namespace {

absl::Status SchemaTopicError(std::string_view consequence) {
  return base::MakeError(
      absl::StatusCode::kInvalidArgument,
      base::StrCat("topic \"", kSchemasTopic, "\" stores the schema registry: ", consequence),
      base::reason::kInvalidTopicName);
}

SubjectStrategy StrategyOf(const KeptSettings& configs, std::string_view validation,
                           std::string_view strategy) {
  if (!IsTrue(ConfigText(configs, validation))) return SubjectStrategy::kUnchecked;
  const std::string_view name = ConfigText(configs, strategy);
  if (name.ends_with("TopicRecordNameStrategy")) return SubjectStrategy::kTopicRecordName;
  return name.ends_with("RecordNameStrategy") ? SubjectStrategy::kRecordName
                                              : SubjectStrategy::kTopicName;
}

}  // namespace

std::string_view ConfigText(const KeptSettings& configs, std::string_view name) {
  for (const auto& [key, text] : configs) {
    if (key == name) return text;
  }
  return {};
}

SchemaRules SchemaRulesOf(const TopicSettings& settings) {
  return {.key = StrategyOf(settings.kept, "confluent.key.schema.validation",
                            "confluent.key.subject.name.strategy"),
          .value = StrategyOf(settings.kept, "confluent.value.schema.validation",
                              "confluent.value.subject.name.strategy")};
}

bool HasRegistryConfig(const TopicSettings& settings) {
  return IsTrue(ConfigText(settings.kept, kSchemaRegistryConfig));
}

bool IsWrittenByRegistry(std::string_view name, const TopicSettings& settings) {
  return name == kSchemasTopic && HasRegistryConfig(settings) && !settings.mirror.is_read_only();
}

std::string WithSchemaIdGap(const KeptSettings& configs, int64_t now_ms) {
  constexpr size_t kMaxLabels = 100;  // The labels must fit into one config.
  std::vector<std::string_view> labels = base::ItemsOf(ConfigText(configs, kSchemaGapsConfig), ",");
  std::string label = base::StrCat(now_ms);
  while (std::ranges::contains(labels, label)) {
    ++now_ms;
    label = base::StrCat(now_ms);
  }

  if (labels.size() >= kMaxLabels) labels.erase(labels.begin());
  labels.push_back(label);
  return base::JoinItems(labels, ",");
}

absl::Status CheckSchemaTopic(std::string_view name, size_t partitions,
                              const TopicSettings& settings) {
  const bool is_valid = partitions == 1 && settings.cleanup_policy == kCleanupCompact;
  if (is_valid || !IsWrittenByRegistry(name, settings)) return absl::OkStatus();
  return SchemaTopicError("it must have one partition, and cleanup.policy=compact");
}

absl::Status CheckSchemaTopicChange(std::string_view name, const TopicSettings& before,
                                    const TopicSettings& after) {
  if (!IsWrittenByRegistry(name, before)) return absl::OkStatus();
  // Kafka's AlterConfigs and declarative tools reset every config that they do not know.
  for (const std::string_view config : {kSchemaRegistryConfig, kSchemaGapsConfig}) {
    const bool is_removed =
        !ConfigText(before.kept, config).empty() && ConfigText(after.kept, config).empty();
    if (is_removed) {
      return SchemaTopicError(base::StrCat(config, " can be changed, but not removed"));
    }
  }
  return absl::OkStatus();
}

absl::Status CheckSchemaTopicDeletion(std::string_view name, const TopicSettings& settings) {
  if (!IsWrittenByRegistry(name, settings)) return absl::OkStatus();
  return SchemaTopicError(
      "records are unreadable without it; to replace it, a super user first runs: cairn topic "
      "alter _schemas --config cairn.schema.registry=false");
}

absl::Status SchemaTopicHasWriter() {
  return SchemaTopicError(
      "use its REST API, or set cairn.schema.registry=false for another registry to write there");
}

}  // namespace cairn::broker
