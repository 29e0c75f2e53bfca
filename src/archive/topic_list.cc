#include "archive/topic_list.h"

#include <algorithm>
#include <set>
#include <utility>

#include "archive/chain_end.h"
#include "archive/json_members.h"
#include "archive/object_names.h"
#include "archive/object_tail.h"
#include "base/json.h"
#include "base/status_macros.h"

namespace cairn::archive {
namespace {

constexpr std::string_view kWhat = "the list of topics";

std::string ListFolder(const base::Uuid& cluster) {
  return base::StrCat(cluster.ToString(), "/metadata/");
}

Json TopicJson(const ArchivedTopic& topic) {
  Json json = {{"number", topic.number},
               {"name", topic.name},
               {"id", topic.id.ToString()},
               {"partition_count", topic.partition_count},
               {"replication_factor", topic.replication_factor},
               {"settings", topic.settings},
               {"created_ms", topic.created_ms}};
  if (topic.deleted_ms) json["deleted_ms"] = *topic.deleted_ms;
  if (!topic.restored_from.empty()) json["restored_from"] = topic.restored_from;
  if (!topic.kafka_settings.empty()) json["kafka_settings"] = topic.kafka_settings;
  if (!topic.inherited.empty()) json["inherited"] = topic.inherited;
  return json;
}

absl::StatusOr<ArchivedTopic> ReadTopic(const Json& json) {
  if (!json.is_object())
    return absl::DataLossError(base::StrCat(kWhat, " contains an invalid entry"));
  MemberReader reader(json, kWhat);
  ArchivedTopic topic{.number = reader.Integer<uint64_t>("number"),
                      .name = reader.Text("name"),
                      .id = reader.Id("id"),
                      .partition_count = reader.Integer<int32_t>("partition_count"),
                      .replication_factor = reader.Integer<int32_t>("replication_factor"),
                      .settings = {},
                      .created_ms = reader.Integer<int64_t>("created_ms"),
                      .deleted_ms = reader.MaybeInteger<int64_t>("deleted_ms")};
  if (json.contains("restored_from")) topic.restored_from = reader.Text("restored_from");
  reader.Expect(topic.partition_count > 0, "partition_count");
  if (const auto texts = json.find("kafka_settings"); texts != json.end()) {
    reader.Expect(texts->is_object(), "kafka_settings");
    for (const auto& [name, text] : texts->items()) {
      reader.Expect(text.is_string(), "kafka_settings");
      if (text.is_string()) topic.kafka_settings[name] = text.get<std::string>();
    }
  }
  if (const auto names = json.find("inherited"); names != json.end()) {
    reader.Expect(names->is_array(), "inherited");
    for (const Json& name : *names) {
      reader.Expect(name.is_string(), "inherited");
      if (name.is_string()) topic.inherited.push_back(name.get<std::string>());
    }
  }
  const auto settings = json.find("settings");
  reader.Expect(settings != json.end() && settings->is_object(), "settings");
  CAIRN_RETURN_IF_ERROR(reader.status());
  MemberReader values(*settings, kWhat);
  for (const auto& [name, value] : settings->items()) {
    topic.settings[name] = values.Integer<int64_t>(name.c_str());
    CAIRN_RETURN_IF_ERROR(values.status());
  }
  return topic;
}

absl::StatusOr<StoredTopicList> DecodeStoredList(uint64_t number, std::string_view text) {
  const Json json = base::ParseOrderedJson(text);
  if (!json.is_object()) return absl::DataLossError(base::StrCat(kWhat, " is not a JSON object"));
  MemberReader reader(json, kWhat);
  const auto format = reader.Integer<uint16_t>("format");
  CAIRN_RETURN_IF_ERROR(reader.status());
  if (format != kObjectFormatVersion) {
    return absl::UnimplementedError(base::StrCat(kWhat, " has format ", format,
                                                 "; this version of cairn supports format ",
                                                 kObjectFormatVersion));
  }
  TopicList list{.next_number = reader.Integer<uint64_t>("next_number"), .topics = {}};
  const int64_t written_ms = reader.MaybeInteger<int64_t>("written_ms").value_or(0);
  const auto topics = json.find("topics");
  reader.Expect(topics != json.end() && topics->is_array(), "topics");
  CAIRN_RETURN_IF_ERROR(reader.status());
  for (const Json& one : *topics) {
    CAIRN_ASSIGN_OR_RETURN(ArchivedTopic topic, ReadTopic(one));
    list.topics.push_back(std::move(topic));
  }
  return StoredTopicList{number, std::move(list), written_ms};
}

}  // namespace

std::string ArchivedTopic::folder() const {
  return restored_from.empty() ? base::StrCat(name, "~", number) : RestoredDirectory(name, id);
}

bool ArchivedTopic::MayLackRecords() const {
  constexpr int64_t kCompactBit = 2;
  const auto policy = settings.find("cleanup_policy");
  return settings.contains("was_compacted") ||
         (policy != settings.end() && (policy->second & kCompactBit) != 0);
}

const ArchivedTopic* TopicList::Find(std::string_view name) const {
  const ArchivedTopic* found = nullptr;
  for (const ArchivedTopic& topic : topics) {
    // Of several topics with this name, the last in the list is the newest.
    if (topic.name == name) found = &topic;
  }
  return found;
}

void TopicList::Update(std::vector<ArchivedTopic> now, Given given, int64_t now_ms) {
  std::map<base::Uuid, size_t> known;
  for (size_t i = 0; i < topics.size(); ++i) known[topics[i].id] = i;
  std::vector<bool> exists(topics.size(), given == Given::kSome);
  for (ArchivedTopic& topic : now) {
    const auto same = known.find(topic.id);
    if (same != known.end()) {
      if (topic.number == 0) topic.number = topics[same->second].number;
      exists[same->second] = true;
      topics[same->second] = std::move(topic);
      continue;
    }
    if (topic.number == 0) topic.number = next_number;
    next_number = std::max(next_number, topic.number + 1);
    topics.push_back(std::move(topic));
  }
  for (size_t i = 0; i < exists.size(); ++i) {
    if (!exists[i] && !topics[i].deleted_ms) topics[i].deleted_ms = now_ms;
  }
  std::ranges::sort(topics, {}, &ArchivedTopic::number);
}

const ArchivedTopic* TopicList::FindDeletedBefore(int64_t time_ms, const base::Uuid& cluster,
                                                  const std::set<base::Uuid>& except) const {
  std::set<std::string_view> needed;
  for (const ArchivedTopic& topic : topics) needed.insert(topic.restored_from);
  const auto found = std::ranges::find_if(topics, [&](const ArchivedTopic& topic) {
    return topic.deleted_ms.value_or(time_ms) < time_ms && !except.contains(topic.id) &&
           !needed.contains(TopicFolder(cluster, topic.folder()));
  });
  return found == topics.end() ? nullptr : &*found;
}

std::string EncodeTopicList(const TopicList& list, int64_t now_ms) {
  Json topics = Json::array();
  for (const ArchivedTopic& topic : list.topics) topics.push_back(TopicJson(topic));
  return base::DumpJson(Json{{"format", kObjectFormatVersion},
                             {"written_ms", now_ms},
                             {"next_number", list.next_number},
                             {"topics", std::move(topics)}});
}

absl::StatusOr<TopicList> DecodeTopicList(std::string_view text) {
  CAIRN_ASSIGN_OR_RETURN(StoredTopicList stored, DecodeStoredList(0, text));
  return std::move(stored.list);
}

void FindTopicList(env::ObjectStore& store, const base::Uuid& cluster, TopicListDone done) {
  FindLastInfo(
      store, ListFolder(cluster), Offset(0),
      [&store, folder = ListFolder(cluster),
       done = std::move(done)](absl::StatusOr<std::optional<env::ObjectInfo>> found) mutable {
        if (!found.ok()) return done(found.status());
        if (!*found) return done(StoredTopicList{});
        const std::string name = (*found)->name;
        const uint64_t number = ParseObjectName(folder, name)->value();
        store.Get(
            name, {},
            [name, number, done = std::move(done)](absl::StatusOr<std::string> text) mutable {
              if (!text.ok()) return done(text.status());
              auto list = DecodeStoredList(number, *text);
              if (list.ok()) return done(std::move(list));
              done(absl::Status(list.status().code(),
                                base::StrCat(name, ": ", base::StdView(list.status().message()))));
            });
      });
}

void PutTopicList(env::ObjectStore& store, const base::Uuid& cluster, const StoredTopicList& next,
                  int64_t now_ms, env::ObjectStore::Done<env::PutResult> done) {
  std::vector<env::Slice> content;
  content.emplace_back(EncodeTopicList(next.list, now_ms));
  store.Put(ObjectName(ListFolder(cluster), Offset(next.number)), std::move(content),
            env::PutMode::kCreate, std::move(done));
}

}  // namespace cairn::archive
