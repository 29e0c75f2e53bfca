#include "cluster/plan/codec_parts.h"

#include <nlohmann/json.hpp>

#include "base/strings.h"
#include "broker/topic_setting_table.h"
#include "cluster/plan/features.h"

namespace cairn::cluster {
namespace {

Json NamesOf(broker::SettingSet set) {
  Json names = Json::array();
  for (const broker::TopicSetting& setting : broker::kTopicSettings) {
    if ((set & broker::BitOf(setting)) != 0) names.push_back(setting.name);
  }
  return names;
}

// Returns an empty set if the member is absent.
broker::SettingSet ReadNames(FieldReader& reader, const char* key) {
  broker::SettingSet set = 0;
  if (!reader.Has(key)) return set;
  for (const std::string& name : reader.Texts(key, broker::kTopicSettings.size())) {
    const broker::TopicSetting* setting = broker::FindTopicSetting(name);
    if (setting == nullptr) {
      reader.FailUnknown(key, name);
      break;
    }
    set |= broker::BitOf(*setting);
  }
  return set;
}

Json MirrorJson(const broker::TopicMirror& mirror) {
  Json ends = Json::array();
  for (const uint64_t end : mirror.promoted_ends) ends.push_back(Json{{"end", end}});
  return {{"source_address", mirror.source_address},
          {"source_cluster_id", mirror.source_cluster_id},
          {"source_topic_id", mirror.source_topic_id},
          {"promoted", std::move(ends)},
          {"back_producer_id", mirror.back_producer_id}};
}

broker::SharedMirror ReadMirror(FieldReader& settings) {
  if (!settings.Has("mirror")) return {};
  FieldReader reader = settings.Object("mirror");
  broker::TopicMirror mirror;
  mirror.source_address = reader.Text("source_address");
  mirror.source_cluster_id = reader.Text("source_cluster_id");
  mirror.source_topic_id = reader.Text("source_topic_id");
  for (const auto& [json, path] : reader.Array("promoted", broker::kMaxPartitionsPerTopic)) {
    FieldReader partition = reader.Element(*json, path);
    mirror.promoted_ends.push_back(
        static_cast<uint64_t>(partition.Integer("end", 0, kMaxFirstOffset)));
    partition.Finish();
  }
  mirror.back_producer_id = reader.Integer("back_producer_id", -1, INT64_MAX);
  reader.Finish();
  return broker::SharedMirror(std::move(mirror));
}

}  // namespace

Json ToJson(const std::vector<NodeId>& nodes) {
  Json json = Json::array();
  for (const NodeId node : nodes) json.push_back(node.value());
  return json;
}

Json ToJson(const ClusterSettings& settings) {
  Json json = {{"default_replication_factor", settings.default_replication_factor},
               {"grace_ms", settings.grace_ms},
               {"controller_voters", settings.controller_voters}};
  // Releases before 0.4 reject these members.
  if (settings.copy_rate_mib != ClusterSettings().copy_rate_mib) {
    json["copy_rate_mib"] = settings.copy_rate_mib;
  }
  if (settings.disk_high_percent != ClusterSettings().disk_high_percent) {
    json["disk_high_percent"] = settings.disk_high_percent;
  }
  if (settings.balance_paused) json["balance_paused"] = 1;
  return json;
}

// The first releases stop at an unknown member. So a newer member is written only when it is used,
// and features.h decides whether it may be used.
Json ToJson(const broker::TopicSettings& settings) {
  const broker::TopicSettings defaults;
  Json json = Json::object();
  for (const broker::TopicSetting& setting : broker::kTopicSettings) {
    const int64_t value = settings.*setting.value;
    if (setting.from_the_beginning || value != defaults.*setting.value)
      json[std::string(setting.name)] = value;
  }
  if (settings.own != 0) json["own"] = NamesOf(settings.own);
  if (!settings.kept.empty()) json["kept"] = settings.kept;
  if (settings.was_compacted) json["was_compacted"] = 1;
  if (settings.was_trimmed) json["was_trimmed"] = 1;
  if (settings.mirror) json["mirror"] = MirrorJson(*settings.mirror);
  return json;
}

Json ToJson(const broker::TopicSettingsChange& change) {
  Json json = Json::object();
  for (const broker::TopicSetting& setting : broker::kTopicSettings) {
    const std::optional<int64_t>& value = change.*setting.change;
    if (value.has_value()) json[std::string(setting.name)] = *value;
  }
  if (change.own != 0) json["own"] = NamesOf(change.own);
  if (change.reset != 0) json["reset"] = NamesOf(change.reset);
  if (!change.kept.empty()) {
    Json& kept = json["kept"] = Json::object();
    for (const auto& [name, text] : change.kept) kept[name] = text ? Json(*text) : Json(nullptr);
  }
  if (change.mirror) json["mirror"] = MirrorJson(*change.mirror);
  return json;
}

ClusterSettings ReadClusterSettings(FieldReader reader) {
  ClusterSettings settings;
  settings.default_replication_factor =
      static_cast<int32_t>(reader.Integer("default_replication_factor", INT32_MIN, INT32_MAX));
  settings.grace_ms = reader.Integer("grace_ms", INT64_MIN, INT64_MAX);
  settings.controller_voters =
      static_cast<int32_t>(reader.Integer("controller_voters", INT32_MIN, INT32_MAX));
  if (reader.Has("copy_rate_mib")) {
    settings.copy_rate_mib =
        static_cast<int32_t>(reader.Integer("copy_rate_mib", INT32_MIN, INT32_MAX));
  }
  if (reader.Has("disk_high_percent")) {
    settings.disk_high_percent =
        static_cast<int32_t>(reader.Integer("disk_high_percent", INT32_MIN, INT32_MAX));
  }
  settings.balance_paused =
      reader.Has("balance_paused") && reader.Integer("balance_paused", 1, 1) == 1;
  reader.Finish();
  return settings;
}

broker::TopicSettings ReadTopicSettings(FieldReader reader) {
  broker::TopicSettings settings;
  for (const broker::TopicSetting& setting : broker::kTopicSettings) {
    const std::string name(setting.name);
    if (setting.from_the_beginning || reader.Has(name.c_str())) {
      settings.*setting.value = reader.Integer(name.c_str(), INT64_MIN, INT64_MAX);
    }
  }
  settings.own = ReadNames(reader, "own");
  settings.was_compacted =
      reader.Has("was_compacted") && reader.Integer("was_compacted", 1, 1) == 1;
  settings.was_trimmed = reader.Has("was_trimmed") && reader.Integer("was_trimmed", 1, 1) == 1;
  if (reader.Has("kept")) {
    for (auto& [name, text] : reader.NullableTexts("kept", broker::kMaxKeptSettings)) {
      if (!text) reader.Fail("kept", "expected texts");
      settings.kept.emplace(name, text.value_or(""));
    }
  }
  settings.mirror = ReadMirror(reader);
  reader.Finish();
  return settings;
}

broker::TopicSettingsChange ReadTopicSettingsChange(FieldReader reader) {
  broker::TopicSettingsChange change;
  for (const broker::TopicSetting& setting : broker::kTopicSettings) {
    const std::string name(setting.name);
    if (!reader.Has(name.c_str())) continue;
    change.*setting.change = reader.Integer(name.c_str(), INT64_MIN, INT64_MAX);
  }
  change.own = ReadNames(reader, "own");
  change.reset = ReadNames(reader, "reset");
  if (reader.Has("kept")) change.kept = reader.NullableTexts("kept", broker::kMaxKeptSettings);
  change.mirror = ReadMirror(reader);
  reader.Finish();
  return change;
}

void WriteDescription(const NodeDescription& description, Json& json) {
  json["name"] = description.name;
  json["rpc_address"] = description.rpc_address;
  json["rack"] = description.rack;
  json["version"] = description.version;
  if (!description.gossip_address.empty()) json["gossip_address"] = description.gossip_address;
}

NodeDescription ReadDescription(FieldReader& reader) {
  NodeDescription description;
  description.name = reader.Text("name");
  description.rpc_address = reader.Text("rpc_address");
  description.rack = reader.Text("rack");
  description.version = reader.Text("version");
  if (reader.Has("gossip_address")) description.gossip_address = reader.Text("gossip_address");
  return description;
}

void WriteOffset(const char* key, Offset offset, Json& partition) {
  if (offset != Offset()) partition[key] = offset.value();
}

Offset ReadOffset(const char* key, FieldReader& partition) {
  if (!partition.Has(key)) return {};
  return Offset(static_cast<uint64_t>(partition.Integer(key, 1, kMaxFirstOffset)));
}

NodeState ReadNodeState(FieldReader& reader, const char* key) {
  const std::string text = reader.Text(key);
  for (const NodeState state :
       {NodeState::kActive, NodeState::kDraining, NodeState::kDead, NodeState::kRemoved}) {
    if (text == ToString(state)) return state;
  }
  reader.FailUnknown(key, text);
  return NodeState::kActive;
}

int32_t ReadFeatureLevel(FieldReader& reader) {
  const auto level = static_cast<int32_t>(reader.Integer("feature_level", 1, INT32_MAX));
  if (level > kNewestFeatureLevel) reader.FailUnknown("feature_level", base::StrCat(level));
  return level;
}

}  // namespace cairn::cluster
