#include "state/snapshots.h"

#include <memory>
#include <utility>

#include "base/status_macros.h"
#include "base/strings.h"
#include "env/list_all.h"
#include "env/waiting.h"

namespace cairn::state {

void ListSnapshots(env::ObjectStore& store, const base::Uuid& cluster,
                   env::ObjectStore::Done<SnapshotList> done) {
  const auto list = std::make_shared<SnapshotList>();  // shared by both callbacks
  env::ListAll(
      store, backup::SnapshotFolder(cluster), "",
      [list](const env::ObjectInfo& object) {
        if (auto one = backup::ParseSnapshotName(object.name)) list->push_back(*std::move(one));
        return true;
      },
      [list, then = std::move(done)](const absl::Status& status) mutable {
        status.ok() ? then(std::move(*list)) : then(status);
      });
}

void PutSnapshot(env::ObjectStore& store, const std::string& name, const Document& snapshot,
                 env::ObjectStore::Done<env::PutResult> done) {
  std::string text = backup::SealSnapshot(WriteDocument(snapshot));
  if (text.size() > kMaxDocumentBytes) {
    return done(absl::OutOfRangeError(base::StrCat("the cluster's state has ", text.size(),
                                                   " bytes; the limit is ", kMaxDocumentBytes)));
  }
  store.Put(name, {env::Slice(std::move(text))}, env::PutMode::kCreate, std::move(done));
}

absl::StatusOr<Document> ReadSnapshot(env::ObjectStore& store, const std::string& name) {
  CAIRN_ASSIGN_OR_RETURN(const std::string text, env::GetObject(store, name));
  const absl::Status sealed = backup::CheckSnapshotSeal(text);
  auto snapshot = sealed.ok() ? ReadDocument(text, ConfigCheck::kSkip) : sealed;
  if (snapshot.ok()) return snapshot;
  return absl::DataLossError(base::StrCat(name, ": ", snapshot.status().message()));
}

std::string Fingerprint(const Document& snapshot) {
  return security::Hash(security::ScramHash::kSha256,
                        WriteDocument({.state = snapshot.state, .topic_ids = snapshot.topic_ids}));
}

std::optional<std::string> FindTopicBehind(const Document& snapshot, const LogEnds& held) {
  for (const auto& [id, ends] : snapshot.log_ends) {
    const auto found = held.find(id);
    if (found == held.end()) continue;
    for (size_t i = 0; i < ends.size(); ++i) {
      if (ends[i] > (i < found->second.size() ? found->second[i] : 0)) return id;
    }
  }
  return std::nullopt;
}

void KeepListedTopics(Document& snapshot) {
  ClusterState& state = snapshot.state;
  const auto& ids = snapshot.topic_ids;
  std::erase_if(*state.topics, [&](const auto& topic) { return !ids.contains(topic.first); });
  if (!state.offsets) return;

  for (auto& [group, offsets] : *state.offsets) {
    std::erase_if(offsets, [&](const auto& one) { return !ids.contains(one.first.first); });
  }
  std::erase_if(*state.offsets, [](const auto& group) { return group.second.empty(); });
}

}  // namespace cairn::state
