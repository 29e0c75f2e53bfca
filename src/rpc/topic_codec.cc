#include "rpc/topic_codec.h"

#include <map>
#include <optional>
#include <string>

#include "base/status_macros.h"
#include "base/strings.h"
#include "broker/stored_kafka_configs.h"
#include "broker/topic_configs.h"
#include "broker/topic_setting_table.h"
#include "rpc/mirror_rules.h"

namespace cairn::rpc {
namespace {

// Null for a setting that travels in kafka_configs.
const google::protobuf::FieldDescriptor* FieldOf(const broker::TopicSetting& setting) {
  return v1::TopicSettings::descriptor()->FindFieldByName(std::string(setting.name));
}

bool IsEnum(const google::protobuf::FieldDescriptor* field) {
  return field->cpp_type() == google::protobuf::FieldDescriptor::CPPTYPE_ENUM;
}

broker::TopicSettingsChange ReadSettingFields(const v1::TopicSettings& settings) {
  broker::TopicSettingsChange change;
  const google::protobuf::Reflection& reflection = *settings.GetReflection();
  for (const broker::TopicSetting& setting : broker::kTopicSettings) {
    const auto* field = FieldOf(setting);
    if (field == nullptr || !reflection.HasField(settings, field)) continue;
    change.*setting.change = IsEnum(field) ? reflection.GetEnumValue(settings, field)
                                           : reflection.GetInt64(settings, field);
  }
  return change;
}

bool HasOnlyFields(const v1::TopicSettings& settings) {
  return settings.kafka_configs().empty() && settings.use_default().empty() &&
         !settings.has_mirror();
}

absl::Status ConfigStatus(const std::optional<kafka::Refusal>& refusal) {
  return refusal ? absl::InvalidArgumentError(refusal->why) : absl::OkStatus();
}

// A promoted topic that follows its former source again keeps its scope. The command carries it,
// because nodes of 0.6 would drop it when they apply the adoption.
broker::SharedMirror WithScopeOf(const broker::SharedMirror& present,
                                 const broker::SharedMirror& wanted) {
  const bool is_adoption = present && present->is_promoted() && wanted.is_read_only();
  if (!is_adoption || present->source_cluster_id != wanted->source_cluster_id) return wanted;

  broker::TopicMirror mirror = *wanted;
  mirror.scope = present->scope;
  return broker::SharedMirror(std::move(mirror));
}

// The change that `settings` makes to a topic that has `now`. A new topic has `defaults`.
absl::StatusOr<broker::TopicSettingsChange> ReadChange(const v1::TopicSettings& settings,
                                                       broker::TopicConfigChange::Context context,
                                                       const broker::TopicSettings& now,
                                                       const broker::TopicSettings& defaults) {
  const broker::TopicSettingsChange fields = ReadSettingFields(settings);
  broker::TopicConfigChange configs(context, now);
  broker::SettingSet reset = 0;
  for (const std::string& name : settings.use_default()) {
    if (const broker::TopicSetting* const setting = broker::FindTopicSetting(name)) {
      reset |= BitOf(*setting);
    } else if (broker::FindByKafkaName(name) != nullptr || broker::FindKept(name) != nullptr) {
      configs.Reset(name);
    } else {
      return absl::InvalidArgumentError(
          base::StrCat("unknown setting ", name.substr(0, broker::kMaxKeptSettingBytes)));
    }
  }
  // Texts of settings whose fields are set, too. They are stored, but do not change the values.
  std::map<std::string, std::string> texts;
  for (const auto& config : settings.kafka_configs()) {
    const std::string name = config.first.substr(0, broker::kMaxKeptSettingBytes);
    const broker::TopicSetting* const setting = broker::FindByKafkaName(name);
    if (setting != nullptr && (fields.*setting->change).has_value()) {
      broker::TopicConfigChange trial(context, now);
      CAIRN_RETURN_IF_ERROR(ConfigStatus(trial.Set(name, config.second)));
      texts[name] = config.second;
    } else {
      CAIRN_RETURN_IF_ERROR(ConfigStatus(configs.Set(name, config.second)));
    }
  }
  broker::TopicSettingsChange change = configs.change();
  for (const auto& [name, text] : texts) change.kept[name] = text;
  change.reset |= reset;
  if (settings.has_mirror()) {
    CAIRN_ASSIGN_OR_RETURN(const broker::SharedMirror wanted, ReadMirror(settings.mirror()));
    change.mirror = WithScopeOf(now.mirror, wanted);
  }
  for (const broker::TopicSetting& setting : broker::kTopicSettings) {
    std::optional<int64_t>& value = change.*setting.change;
    if (fields.*setting.change) value = fields.*setting.change;
    if (!value || (change.reset & BitOf(setting)) == 0) continue;
    if (*value == defaults.*setting.value) {
      value.reset();
    } else {
      change.reset &= ~BitOf(setting);
    }
  }
  return change;
}

}  // namespace

absl::StatusOr<broker::TopicSettingsChange> ReadTopicSettings(
    cluster::Node& node, const v1::CreateTopicRequest& request) {
  if (HasOnlyFields(request.settings())) return ReadSettingFields(request.settings());
  const broker::TopicSettings& defaults = node.broker_options().default_settings;
  const broker::TopicConfigChange::Context context{.replicas = request.replication_factor(),
                                                   .has_archive = node.archive_reads() != nullptr};
  CAIRN_ASSIGN_OR_RETURN(broker::TopicSettingsChange change,
                         ReadChange(request.settings(), context, defaults, defaults));
  CAIRN_RETURN_IF_ERROR(
      ConfigStatus(broker::CheckConfigs(broker::NewTopicSettings(defaults, change))));
  return change;
}

absl::StatusOr<broker::TopicSettingsChange> ReadTopicSettings(
    cluster::Node& node, const v1::AlterTopicRequest& request) {
  if (HasOnlyFields(request.settings())) return ReadSettingFields(request.settings());
  CAIRN_ASSIGN_OR_RETURN(const broker::TopicInfo topic, node.DescribeTopic(request.name()));
  const broker::TopicSettings& defaults = node.broker_options().default_settings;
  const broker::TopicConfigChange::Context context{.replicas = request.has_replication_factor()
                                                                   ? request.replication_factor()
                                                                   : topic.replication_factor,
                                                   .has_archive = node.archive_reads() != nullptr};
  CAIRN_ASSIGN_OR_RETURN(broker::TopicSettingsChange change,
                         ReadChange(request.settings(), context, topic.settings, defaults));
  CAIRN_RETURN_IF_ERROR(ConfigStatus(
      broker::CheckConfigs(broker::Apply(topic.settings, broker::FillResets(change, defaults)))));
  return change;
}

void WriteTopic(const broker::TopicInfo& topic, v1::Topic& to) {
  to.set_name(topic.name);
  to.set_id(topic.id.ToString());
  to.set_partition_count(topic.partition_count);
  to.set_replication_factor(topic.replication_factor);
  to.set_created_ms(topic.created_ms);
  to.set_restored_from(topic.restored_from);
  v1::TopicSettings& settings = *to.mutable_settings();
  const google::protobuf::Reflection& reflection = *settings.GetReflection();
  broker::KeptSettings configs = broker::WrittenConfigs(topic.settings);
  for (const broker::TopicSetting& setting : broker::kTopicSettings) {
    const auto* field = FieldOf(setting);
    const int64_t value = topic.settings.*setting.value;
    if (field == nullptr) {
      broker::AddAsConfig(setting, topic.settings, configs);
    } else if (IsEnum(field)) {
      reflection.SetEnumValue(&settings, field, static_cast<int>(value));
    } else {
      reflection.SetInt64(&settings, field, value);
    }
    if ((topic.settings.own & BitOf(setting)) == 0) {
      to.add_inherited_settings(std::string(setting.name));
    }
  }
  settings.mutable_kafka_configs()->insert(configs.begin(), configs.end());
  if (topic.settings.mirror) WriteMirror(*topic.settings.mirror, *settings.mutable_mirror());
  to.set_supports_kafka_configs(true);
}

}  // namespace cairn::rpc
