#include "restore/saved_schemas.h"

#include <algorithm>
#include <nlohmann/json.hpp>

#include "backup/snapshot_objects.h"
#include "base/json.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "env/waiting.h"

namespace cairn::restore {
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

absl::Status ForEachSavedSchemas(env::ObjectStore& store, const base::Uuid& cluster,
                                 const std::set<std::string>& topic_ids,
                                 absl::FunctionRef<absl::Status(SavedSchemas)> use) {
  CAIRN_ASSIGN_OR_RETURN(auto objects, ListSavedSchemas(store, cluster));
  for (; !objects.empty() && !topic_ids.empty(); objects.pop_back()) {
    CAIRN_ASSIGN_OR_RETURN(const std::string text, env::GetObject(store, objects.back().name));
    auto saved = DecodeSavedSchemas(text);
    if (!saved.ok())
      saved = SavedSchemas{topic_ids, absl::DataLossError(base::StrCat(objects.back().name, ": ",
                                                                       saved.status().message()))};
    std::erase_if(saved->topic_ids, [&](const std::string& id) { return !topic_ids.contains(id); });
    if (!saved->topic_ids.empty()) CAIRN_RETURN_IF_ERROR(use(*std::move(saved)));
  }
  return absl::OkStatus();
}

absl::StatusOr<std::vector<SavedSchemas>> FindSavedSchemas(env::ObjectStore& store,
                                                           const base::Uuid& cluster,
                                                           std::set<std::string> topic_ids) {
  std::vector<SavedSchemas> found;
  // The search ends when no ID is left.
  CAIRN_RETURN_IF_ERROR(ForEachSavedSchemas(store, cluster, topic_ids, [&](SavedSchemas saved) {
    for (const std::string& id : saved.topic_ids) topic_ids.erase(id);
    found.push_back(std::move(saved));
    return absl::OkStatus();
  }));
  return found;
}

absl::Status SaveSchemas(env::ObjectStore& store, const base::Uuid& cluster,
                         const std::set<std::string>& ids,
                         const std::optional<schemas::Bundle>& bundle) {
  const nlohmann::json registry = RegistryJsonOf(bundle);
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

}  // namespace cairn::restore
