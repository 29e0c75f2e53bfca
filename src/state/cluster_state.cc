#include "state/cluster_state.h"

#include <algorithm>
#include <charconv>

#include "base/printable.h"
#include "base/strings.h"
#include "broker/batch_rules.h"
#include "broker/record_limit.h"
#include "broker/restore_hold.h"
#include "broker/stored_kafka_configs.h"
#include "broker/topic_configs.h"
#include "cluster/plan/settings/group_settings.h"

namespace cairn::state {

bool HasKeys(const Verifiers& verifiers) {
  return !verifiers.empty() && !verifiers.begin()->second.stored_key.empty();
}

bool HaveSameSalts(const Verifiers& a, const Verifiers& b) {
  return std::ranges::equal(a, b, [](const auto& one, const auto& other) {
    return one.first == other.first && one.second.salt == other.second.salt &&
           one.second.iterations == other.second.iterations;
  });
}

Sections AllSections() {
  Sections all;
  for (size_t i = 0; i < kSectionNames.size(); ++i) all.insert(static_cast<Section>(i));
  return all;
}

Sections AccessSections() { return {Section::kUsers, Section::kAcls, Section::kQuotas}; }

Sections SectionsOf(const ClusterState& state) {
  Sections present;
  if (state.topics) present.insert(Section::kTopics);
  if (state.users) present.insert(Section::kUsers);
  if (state.acls) present.insert(Section::kAcls);
  if (state.quotas) present.insert(Section::kQuotas);
  if (state.groups) present.insert(Section::kGroups);
  if (state.offsets) present.insert(Section::kOffsets);
  return present;
}

TopicState StateOf(const broker::TopicInfo& topic) {
  const broker::TopicSettings& settings = topic.settings;
  TopicState state{.partitions = topic.partition_count,
                   .replication_factor = topic.replication_factor};
  const auto is_inherited = [&](const broker::TopicSetting* setting) {
    return setting != nullptr && (settings.own & BitOf(*setting)) == 0;
  };
  for (const broker::TopicConfig& config : broker::ConfigsOf(topic, {})) {
    if (!config.own || config.name == broker::kRestoreHoldConfig) continue;
    state.configs[config.name] = config.value;
    if (is_inherited(broker::FindByKafkaName(config.name))) {
      state.inherited[config.name] = config.value;
    }
  }
  const Configs::value_type limit(broker::kRecordLimit, base::StrCat(settings.max_record_bytes));
  if (broker::RecordLimitFollowsKafkaLimit(settings)) {
    state.inherited.insert(limit);
  } else if (!is_inherited(broker::FindTopicSetting(broker::kRecordLimit))) {
    state.configs.insert(limit);
  } else if (settings.max_record_bytes != broker::TopicSettings().max_record_bytes) {
    state.configs.insert(limit);
    state.inherited.insert(limit);
  }
  return state;
}

absl::Status CheckTopic(const TopicState& topic) {
  // Without a replication factor, only the cluster can judge min.insync.replicas.
  const int32_t replicas = topic.replication_factor > 0 ? topic.replication_factor : INT32_MAX;
  broker::TopicConfigChange change({.replicas = replicas, .has_archive = true}, {});
  for (const auto& [name, value] : topic.configs) {
    if (name == broker::kRecordLimit) {
      if (broker::ParseRecordLimit(value)) continue;
      return absl::InvalidArgumentError(
          base::StrCat(name, " must be a whole number from 1 to ", broker::kMaxTopicBatchBytes));
    }
    if (const broker::TopicSetting* const setting = broker::FindTopicSetting(name)) {
      return absl::InvalidArgumentError(base::StrCat("write ", name, " as ", setting->kafka_name));
    }
    if (auto refusal = change.Set(name, value)) return absl::InvalidArgumentError(refusal->why);
  }
  const auto refusal = broker::CheckConfigs(broker::Apply({}, change.change()));
  return refusal ? absl::InvalidArgumentError(refusal->why) : absl::OkStatus();
}

absl::Status CheckGroupSettings(const std::string& group, const Configs& settings) {
  cluster::GroupSettingsTable table;
  return cluster::Change(table, {.group = group, .settings = {settings.begin(), settings.end()}});
}

std::string TopicSubject(std::string_view topic) { return "topic " + base::Printable(topic); }
std::string GroupSubject(std::string_view group) { return "group " + base::Printable(group); }
std::string AclSubject(const security::AclRule& rule) { return "ACL " + Describe(rule); }
std::string QuotaSubject(const cluster::QuotaEntity& entity) {
  return "quota of " + Describe(entity);
}

std::string LimitText(double limit) {
  std::array<char, 400> text{};  // enough for any double without an exponent
  return {
      text.data(),
      std::to_chars(text.data(), text.data() + text.size(), limit, std::chars_format::fixed).ptr};
}

}  // namespace cairn::state
