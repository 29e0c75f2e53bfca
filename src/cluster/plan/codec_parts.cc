#include "cluster/plan/codec_parts.h"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_format.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "cluster/plan/codec/json_visitors.h"
#include "cluster/plan/commands/features.h"

namespace cairn::cluster {
namespace {

struct NewPartitionRow {
  std::vector<NodeId> replicas;
  Offset first_offset = {};
  Offset deleted_before = {};

  static void Fields(auto& self, auto& v) {
    v("replicas", self.replicas);
    v("first_offset", self.first_offset, field::IfSet());
    v("deleted_before", self.deleted_before, field::IfSet());
  }
};

struct PasswordRow {
  security::ScramHash hash = security::ScramHash::kSha256;
  security::PasswordRecord record;

  static void Fields(auto& self, auto& v) {
    v("mechanism", self.hash);
    v("iterations", self.record.iterations, field::kPositive);
    v("salt", self.record.salt, field::kBase64);
    v("stored_key", self.record.stored_key, field::kBase64);
    v("server_key", self.record.server_key, field::kBase64);
    v("set_ms", self.record.set_ms, field::kNotNegative);
  }
};

struct UserRow {
  std::string name;
  security::User user;

  friend bool operator==(const UserRow&, const UserRow&) = default;
  static void Fields(auto& self, auto& v) {
    v("name", self.name);
    v("changed", self.user.changed, field::kPositive);
    v("passwords", self.user.passwords);
  }
};

struct UserRows {
  uint64_t changes = 0;
  std::string decoy_key;
  std::vector<UserRow> list = {};

  static void Fields(auto& self, auto& v) {
    v("changes", self.changes, field::kPositive);
    v("decoy_key", self.decoy_key, field::kBase64);
    v("list", self.list, field::List(security::kMaxUsers));
  }
};

absl::Status CheckStoredUser(const security::UserTable& table, const UserRow& row) {
  CAIRN_RETURN_IF_ERROR(security::ValidateUserName(row.name));
  if (table.users.contains(row.name)) return absl::InvalidArgumentError("name is duplicated");
  if (row.user.passwords.empty()) return absl::InvalidArgumentError("passwords is empty");
  for (const auto& [hash, record] : row.user.passwords) {
    CAIRN_RETURN_IF_ERROR(security::ValidateRecord(hash, record));
  }
  return absl::OkStatus();
}

// Reports an error of the element `index` of a list.
void CheckElement(JsonMember list, size_t index, const absl::Status& status) {
  if (status.ok()) return;
  list.object.Fail(base::StrCat(list.key, "[", index, "]:").c_str(),
                   base::StdView(status.message()));
}

// `parse` gives an optional. A name that it does not know is from a newer version.
template <typename Enum, typename Parse>
void ReadEnum(JsonMember member, Enum& value, Parse parse) {
  const std::string name = member.object.Text(member.key);
  const std::optional<Enum> parsed = parse(name);
  if (!parsed) return member.object.FailUnknown(member.key, name);
  value = *parsed;
}

template <typename Table>
Json ValuesOf(const Table& table) {
  Json list = Json::array();
  for (const auto& [key, value] : table) list.push_back(JsonWriter::Object(value));
  return list;
}

}  // namespace

// ---- plain values ----

Json WriteInteger(int64_t value, const JsonRule& rule) {
  if (rule.form != JsonRule::Form::kSettingNames) return value;
  Json names = Json::array();
  for (const broker::TopicSetting& setting : broker::kTopicSettings) {
    if ((value & broker::BitOf(setting)) != 0) names.push_back(setting.name);
  }
  return names;
}

int64_t ReadInteger(FieldReader& object, const char* key, const JsonRule& rule) {
  if (rule.form == JsonRule::Form::kSettingNames) {
    broker::SettingSet set = 0;
    for (const std::string& name : object.Texts(key, 8 * sizeof(set))) {
      const broker::TopicSetting* const setting = broker::FindTopicSetting(name);
      if (setting == nullptr) object.FailUnknown(key, name);
      if (setting != nullptr) set |= broker::BitOf(*setting);
    }
    return set;
  }
  const int64_t value = object.Integer(key, rule.low, rule.high);
  if (rule.form == JsonRule::Form::kFeatureLevel && value > kNewestFeatureLevel) {
    object.FailUnknown(key, base::StrCat(value));
  }
  return value;
}

Json ToJson(const std::string& value, const JsonRule& rule) {
  return rule.form == JsonRule::Form::kBase64 ? Json(absl::Base64Escape(value)) : Json(value);
}
void FromJson(JsonMember member, std::string& value, const JsonRule& rule) {
  std::string text = member.object.Text(member.key);
  if (rule.form != JsonRule::Form::kBase64) {
    value = std::move(text);
  } else if (!absl::Base64Unescape(text, &value)) {
    member.object.Fail(member.key, "is not valid base64");
  }
}

Json ToJson(const base::Uuid& value) { return value.ToString(); }
void FromJson(JsonMember member, base::Uuid& value) { value = member.object.Id(member.key); }

// ---- nodes ----

Json ToJson(const std::vector<NodeId>& value) {
  Json list = Json::array();
  for (const NodeId node : value) list.push_back(node.value());
  return list;
}
void FromJson(JsonMember member, std::vector<NodeId>& value) {
  value = member.object.Nodes(member.key);
}

Json ToJson(NodeState value) { return ToString(value); }
void FromJson(JsonMember member, NodeState& value) {
  ReadEnum(member, value, [](std::string_view name) -> std::optional<NodeState> {
    for (const NodeState state :
         {NodeState::kActive, NodeState::kDraining, NodeState::kDead, NodeState::kRemoved}) {
      if (name == ToString(state)) return state;
    }
    return std::nullopt;
  });
}

Json ToJson(Fence value) { return static_cast<int64_t>(value); }
void FromJson(JsonMember member, Fence& value) {
  value = static_cast<Fence>(member.object.Integer(
      member.key, static_cast<int64_t>(Fence::kLeaving), static_cast<int64_t>(Fence::kLost)));
}

Json ToJson(const NodeTable& value) { return ValuesOf(value); }
void FromJson(JsonMember member, NodeTable& value) {
  for (const NodeInfo& node : JsonReader::Rows<NodeInfo>(member, kMaxNodesEver)) {
    if (value.emplace(node.id, node).second) continue;
    return CheckElement(member, value.size(), absl::InvalidArgumentError("id is duplicated"));
  }
}

// ---- topics ----

Json ToJson(const TopicTable& value) { return ValuesOf(value); }
void FromJson(JsonMember member, TopicTable& value) {
  for (Topic& topic : JsonReader::Rows<Topic>(member, kMaxPartitionsPerCluster)) {
    const TopicNumber number = topic.number;
    if (value.contains(number)) {
      return CheckElement(member, value.size(), absl::InvalidArgumentError("is duplicated"));
    }
    value.Set(number, std::move(topic));
  }
}

Json ToJson(const CreateTopic& value) {
  Json list = Json::array();
  for (size_t i = 0; i < value.partitions.size(); ++i) {
    NewPartitionRow row{value.partitions[i]};
    if (i < value.first_offsets.size()) row.first_offset = value.first_offsets[i];
    if (i < value.deleted_before.size()) row.deleted_before = value.deleted_before[i];
    list.push_back(JsonWriter::Object(row));
  }
  return list;
}
void FromJson(JsonMember member, CreateTopic& value) {
  for (auto& row : JsonReader::Rows<NewPartitionRow>(member, broker::kMaxPartitionsPerTopic)) {
    value.partitions.push_back(std::move(row.replicas));
    value.first_offsets.push_back(row.first_offset);
    value.deleted_before.push_back(row.deleted_before);
  }
  for (std::vector<Offset>* const offsets : {&value.first_offsets, &value.deleted_before}) {
    if (std::ranges::all_of(*offsets, [](Offset o) { return o == Offset(); })) offsets->clear();
  }
}

Json ToJson(const broker::KeptSettings& value) { return value; }
void FromJson(JsonMember member, broker::KeptSettings& value) {
  for (auto& [name, text] : member.object.NullableTexts(member.key, broker::kMaxKeptSettings)) {
    if (!text) return member.object.Fail(member.key, "expected texts");
    value.emplace(name, *std::move(text));
  }
}

Json ToJson(const KeptChanges& value) {
  Json object = Json::object();
  for (const auto& [name, text] : value) object[name] = text ? Json(*text) : Json();
  return object;
}
void FromJson(JsonMember member, KeptChanges& value) {
  value = member.object.NullableTexts(member.key, broker::kMaxKeptSettings);
}

Json ToJson(const broker::SharedMirror& value) { return JsonWriter::Object(*value); }
void FromJson(JsonMember member, broker::SharedMirror& value) {
  broker::TopicMirror mirror;
  JsonReader::Object(member.object.Object(member.key), mirror);
  value = broker::SharedMirror(std::move(mirror));
}

// ---- users ----

Json ToJson(security::ScramHash value) { return security::MechanismOf(value); }
void FromJson(JsonMember member, security::ScramHash& value) {
  ReadEnum(member, value, security::ParseScramHash);
}

Json ToJson(const Passwords& value) {
  Json list = Json::array();
  for (const auto& [hash, record] : value)
    list.push_back(JsonWriter::Object(PasswordRow{hash, record}));
  return list;
}
void FromJson(JsonMember member, Passwords& value) {
  for (auto& row : JsonReader::Rows<PasswordRow>(member, std::size(security::kScramHashes))) {
    value.emplace(row.hash, std::move(row.record));
  }
}

Json ToJson(const security::UserTable& value) {
  UserRows rows{value.changes, value.decoy_key};
  for (const auto& [name, user] : value.users) rows.list.push_back({name, user});
  return JsonWriter::Object(rows);
}
void FromJson(JsonMember member, security::UserTable& value) {
  UserRows rows;
  FieldReader object = member.object.Object(member.key);
  JsonReader::Object(object, rows);
  value.changes = rows.changes;
  value.decoy_key = std::move(rows.decoy_key);
  for (UserRow& row : rows.list) {
    CheckElement({object, "list"}, value.users.size(), CheckStoredUser(value, row));
    value.users.Set(row.name, std::move(row.user));
  }
}

// ---- ACL rules and quotas ----

Json ToJson(security::AclResource value) { return ToString(value); }
void FromJson(JsonMember member, security::AclResource& value) {
  ReadEnum(member, value, security::ParseAclResource);
}

Json ToJson(security::AclOperation value) { return ToString(value); }
void FromJson(JsonMember member, security::AclOperation& value) {
  ReadEnum(member, value, security::ParseAclOperation);
}

Json ToJson(const security::AclTable& value) { return JsonWriter::Of(value.All()); }
void FromJson(JsonMember member, security::AclTable& value) {
  const absl::Status added =
      value.Change(JsonReader::Rows<security::AclRule>(member, security::kMaxAclRules), {});
  if (!added.ok()) member.object.Fail(member.key, base::StdView(added.message()));
}

// Limits are text, so that every node reads the same bits.
Json ToJson(const QuotaChanges& value) {
  Json object = Json::object();
  for (const auto& [key, limit] : value) {
    object[std::string(ToString(key))] = limit ? Json(absl::StrFormat("%.17g", *limit)) : Json();
  }
  return object;
}
void FromJson(JsonMember member, QuotaChanges& value) {
  for (const auto& [name, text] : member.object.NullableTexts(member.key, kQuotaKeyNames.size())) {
    const auto key = ParseQuotaKey(name);
    if (!key.ok()) return member.object.FailUnknown(member.key, name);
    std::optional<double>& limit = value[*key];
    if (text && !absl::SimpleAtod(*text, &limit.emplace())) {
      member.object.Fail(member.key, "has a value that is not a number");
    }
  }
}

Json ToJson(const QuotaTable& value) {
  Json list = Json::array();
  for (const auto& [entity, limits] : value) {
    list.push_back(JsonWriter::Object(SetQuota{entity, {limits.begin(), limits.end()}}));
  }
  return list;
}
void FromJson(JsonMember member, QuotaTable& value) {
  size_t index = 0;
  for (const SetQuota& quota : JsonReader::Rows<SetQuota>(member, kMaxQuotas)) {
    CheckElement(member, index++, Change(value, quota));
  }
}

// ---- settings of groups ----

Json ToJson(const GroupSettingsTable& value) {
  Json list = Json::array();
  for (const auto& [group, settings] : value) {
    list.push_back(JsonWriter::Object(ConfigureGroup{group, {settings.begin(), settings.end()}}));
  }
  return list;
}
void FromJson(JsonMember member, GroupSettingsTable& value) {
  size_t index = 0;
  for (const auto& group : JsonReader::Rows<ConfigureGroup>(member, kMaxConfiguredGroups)) {
    CheckElement(member, index++, Change(value, group));
  }
}

}  // namespace cairn::cluster
