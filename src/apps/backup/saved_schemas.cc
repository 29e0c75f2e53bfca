#include "apps/backup/saved_schemas.h"

#include <algorithm>
#include <nlohmann/json.hpp>

#include "apps/schema/registry_client.h"
#include "backup/snapshot_objects.h"
#include "base/json.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "broker/schema_topic.h"
#include "client/client_impl.h"
#include "env/waiting.h"

namespace cairn::apps {
namespace {

constexpr int kMaxSaveTries = 5;  // another backup may take the same number

absl::StatusOr<std::vector<env::ObjectInfo>> ListSavedSchemas(env::ObjectStore& store,
                                                              const base::Uuid& cluster) {
  CAIRN_ASSIGN_OR_RETURN(auto objects, env::ListObjects(store, backup::SchemasFolder(cluster), ""));
  std::erase_if(objects,
                [](const env::ObjectInfo& one) { return !backup::IsSchemasObject(one.name); });
  return objects;
}

absl::StatusOr<SavedSchemas> DecodeSavedSchemas(std::string_view text) {
  CAIRN_RETURN_IF_ERROR(backup::CheckSnapshotSeal(text));
  CAIRN_ASSIGN_OR_RETURN(const nlohmann::json json,
                         schemas::ParseObject(text.substr(text.find('\n') + 1)));
  std::optional<schemas::Bundle> bundle;
  if (const nlohmann::json& registry = schemas::Member(json, "registry"); !registry.is_null()) {
    CAIRN_ASSIGN_OR_RETURN(bundle, schemas::ReadBundle(registry));
  }
  SavedSchemas saved{.topic_ids = {}, .bundle = std::move(bundle)};
  for (const nlohmann::json& id : schemas::Member(json, "topics"))
    saved.topic_ids.insert(schemas::TextOf(id));
  return saved;
}

nlohmann::json RegistryJsonOf(const std::optional<schemas::Bundle>& bundle) {
  return bundle ? WriteBundle(*bundle) : nlohmann::json();
}

absl::StatusOr<std::optional<schemas::Bundle>> ReadSchemasToSave(
    const std::shared_ptr<Client>& client, const std::vector<TopicInfo>& topics) {
  if (std::ranges::count(topics, broker::kSchemasTopic, &TopicInfo::name) > 0) return std::nullopt;
  // A user who may not see the topic may still read some of its schemas.
  if (absl::IsNotFound(Admin(client).DescribeTopic(std::string(broker::kSchemasTopic)).status()))
    return schemas::Bundle();
  std::vector<std::string> names;
  names.reserve(topics.size());
  for (const TopicInfo& topic : topics) names.push_back(topic.name);
  RegistryClient registry(client->impl().options());
  return schemas::FetchForTopics(registry.Getter(), names);
}

absl::Status PutSavedSchemas(env::ObjectStore& store, const base::Uuid& cluster,
                             const std::string& text) {
  const std::string folder = backup::SchemasFolder(cluster);
  for (int tries = 1;; ++tries) {
    CAIRN_ASSIGN_OR_RETURN(const auto objects, ListSavedSchemas(store, cluster));
    const uint64_t last =
        objects.empty() ? 0 : std::stoull(objects.back().name.substr(folder.size()));
    const std::string name = base::StrCat(folder, absl::Dec(last + 1, absl::kZeroPad20));
    const auto put = env::Await<absl::StatusOr<env::PutResult>>([&](auto done) {
      store.Put(name, {env::Slice(std::string(text))}, env::PutMode::kCreate, std::move(done));
    });
    if (absl::IsAlreadyExists(put.status()) && tries < kMaxSaveTries) continue;
    CAIRN_RETURN_IF_ERROR(put.status());
    CAIRN_ASSIGN_OR_RETURN(const std::string stored, env::GetObject(store, name));
    return stored == text ? absl::OkStatus()
                          : absl::DataLossError(name + " differs from what was written");
  }
}

}  // namespace

absl::StatusOr<std::vector<SavedSchemas>> FindSavedSchemas(env::ObjectStore& store,
                                                           const base::Uuid& cluster,
                                                           std::set<std::string> topic_ids) {
  std::vector<SavedSchemas> found;
  CAIRN_ASSIGN_OR_RETURN(auto objects, ListSavedSchemas(store, cluster));
  for (; !objects.empty() && !topic_ids.empty(); objects.pop_back()) {
    CAIRN_ASSIGN_OR_RETURN(const std::string text, env::GetObject(store, objects.back().name));
    auto saved = DecodeSavedSchemas(text);
    if (!saved.ok())
      saved = SavedSchemas{topic_ids, absl::DataLossError(base::StrCat(objects.back().name, ": ",
                                                                       saved.status().message()))};
    std::erase_if(saved->topic_ids,
                  [&](const std::string& id) { return topic_ids.erase(id) == 0; });
    if (!saved->topic_ids.empty()) found.push_back(*std::move(saved));
  }
  return found;
}

absl::Status SaveSchemas(const std::shared_ptr<Client>& client, env::ObjectStore& store,
                         const base::Uuid& cluster, const std::vector<TopicInfo>& topics,
                         std::vector<std::string>& warnings) {
  const auto bundle = ReadSchemasToSave(client, topics);
  if (!bundle.ok()) {
    warnings.push_back(
        base::StrCat("left out the schemas, without which records with schema IDs are unreadable: ",
                     bundle.status().message()));
    return absl::OkStatus();
  }
  const nlohmann::json registry = RegistryJsonOf(*bundle);
  std::set<std::string> ids;
  for (const TopicInfo& topic : topics) ids.insert(topic.id);
  CAIRN_ASSIGN_OR_RETURN(const auto before, FindSavedSchemas(store, cluster, ids));
  size_t unchanged = 0;
  for (const SavedSchemas& saved : before) {
    if (saved.bundle.ok() && RegistryJsonOf(*saved.bundle) == registry)
      unchanged += saved.topic_ids.size();
  }
  if (unchanged == ids.size()) return absl::OkStatus();
  return PutSavedSchemas(store, cluster,
                         backup::SealSnapshot(base::DumpJson(
                             nlohmann::json{{"topics", ids}, {"registry", registry}})));
}

}  // namespace cairn::apps
