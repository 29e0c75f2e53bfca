// The JSON of the types in commands and snapshots that have no field list of their own: types of
// lower layers, and containers. For json_visitors.h.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "broker/topic.h"
#include "broker/topic_setting_table.h"
#include "cluster/plan/codec/json_rule.h"
#include "cluster/plan/command.h"
#include "cluster/plan/json_fields.h"
#include "cluster/plan/metadata.h"

namespace cairn::cluster {

// ---- integers ----

Json WriteInteger(int64_t value, const JsonRule& rule);
int64_t ReadInteger(FieldReader& object, const char* key, const JsonRule& rule);

constexpr JsonRule RangeOf(NodeId /*type*/) { return field::kPositive; }
constexpr JsonRule RangeOf(Offset /*type*/) { return field::Range(1, kMaxFirstOffset); }
constexpr JsonRule RangeOf(PartitionId /*type*/) {
  return field::Range(0, broker::kMaxPartitionsPerTopic - 1);
}
constexpr JsonRule RangeOf(TopicNumber /*type*/) {
  return field::Range(1, static_cast<int64_t>(kMaxTopicNumber));
}

// ---- structs ----

template <typename T>
struct FieldList {
  static void Fields(auto& self, auto& v) { T::Fields(self, v); }
};

template <>
struct FieldList<broker::TopicSettings> {
  static void Fields(auto& self, auto& v) {
    const broker::TopicSettings defaults;
    for (const broker::TopicSetting& setting : broker::kTopicSettings) {
      v(setting.name.data(), self.*setting.value,
        setting.from_the_beginning() ? JsonRule() : field::IfSet(defaults.*setting.value));
    }
    v("own", self.own, field::kSettingNames.IfSet());
    v("kept", self.kept, field::IfSet());
    v("was_compacted", self.was_compacted, field::IfSet());
    v("was_trimmed", self.was_trimmed, field::IfSet());
    v("mirror", self.mirror, field::IfSet());
  }
};

template <>
struct FieldList<broker::TopicSettingsChange> {
  static void Fields(auto& self, auto& v) {
    for (const broker::TopicSetting& setting : broker::kTopicSettings) {
      v(setting.name.data(), self.*setting.change);
    }
    v("own", self.own, field::kSettingNames.IfSet());
    v("reset", self.reset, field::kSettingNames.IfSet());
    v("kept", self.kept, field::IfSet());
    v("mirror", self.mirror, field::IfSet());
  }
};

template <>
struct FieldList<broker::TopicMirror> {
  static void Fields(auto& self, auto& v) {
    v("source_address", self.source_address);
    v("source_cluster_id", self.source_cluster_id);
    v("source_topic_id", self.source_topic_id);
    v("promoted", self.promoted_ends,
      field::Range(0, kMaxFirstOffset).List(broker::kMaxPartitionsPerTopic, "end"));
    v("back_producer_id", self.back_producer_id, field::Range(-1, INT64_MAX));
    v("epoch", self.epoch, field::Range(0, INT32_MAX).IfSet());
    v("keeps_all", self.keeps_all, field::IfSet());
    v("scope", self.scope, field::Range(0, INT32_MAX).IfSet());
  }
};

template <>
struct FieldList<security::AclRule> {
  static void Fields(auto& self, auto& v) {
    v("resource", self.resource);
    v("name", self.name);
    v("principal", self.principal);
    v("host", self.host);
    v("operation", self.operation);
    v("prefixed", self.prefixed, field::IfSet());
    v("deny", self.deny, field::IfSet());
  }
};

// ---- types with a form of their own ----

using KeptChanges = std::map<std::string, std::optional<std::string>>;
using NodeTable = decltype(Metadata::nodes);
using TopicTable = decltype(Metadata::topics);

// The member `key` of an object that is being read.
struct JsonMember {
  FieldReader& object;
  const char* key;
};

Json ToJson(const std::string& value, const JsonRule& rule);
void FromJson(JsonMember member, std::string& value, const JsonRule& rule);
Json ToJson(const base::Uuid& value);
void FromJson(JsonMember member, base::Uuid& value);
Json ToJson(const std::vector<NodeId>& value);
void FromJson(JsonMember member, std::vector<NodeId>& value);
Json ToJson(NodeState value);
void FromJson(JsonMember member, NodeState& value);
Json ToJson(Fence value);
void FromJson(JsonMember member, Fence& value);
Json ToJson(const NodeTable& value);
void FromJson(JsonMember member, NodeTable& value);
Json ToJson(const TopicTable& value);
void FromJson(JsonMember member, TopicTable& value);
Json ToJson(const broker::KeptSettings& value);
void FromJson(JsonMember member, broker::KeptSettings& value);
Json ToJson(const KeptChanges& value);
void FromJson(JsonMember member, KeptChanges& value);
Json ToJson(const broker::SharedMirror& value);
void FromJson(JsonMember member, broker::SharedMirror& value);
Json ToJson(security::ScramHash value);
void FromJson(JsonMember member, security::ScramHash& value);
Json ToJson(const Passwords& value);
void FromJson(JsonMember member, Passwords& value);
Json ToJson(const security::UserTable& value);
void FromJson(JsonMember member, security::UserTable& value);
Json ToJson(security::AclResource value);
void FromJson(JsonMember member, security::AclResource& value);
Json ToJson(security::AclOperation value);
void FromJson(JsonMember member, security::AclOperation& value);
Json ToJson(const security::AclTable& value);
void FromJson(JsonMember member, security::AclTable& value);
Json ToJson(const QuotaChanges& value);
void FromJson(JsonMember member, QuotaChanges& value);
Json ToJson(const QuotaTable& value);
void FromJson(JsonMember member, QuotaTable& value);
Json ToJson(const GroupSettingsTable& value);
void FromJson(JsonMember member, GroupSettingsTable& value);
// Only its partitions, whose replicas and offsets are in separate lists in memory.
Json ToJson(const CreateTopic& value);
void FromJson(JsonMember member, CreateTopic& value);

template <typename T>
concept HasOwnJson = requires(JsonMember member, T& value) {
  FromJson(member, value);
};

}  // namespace cairn::cluster
