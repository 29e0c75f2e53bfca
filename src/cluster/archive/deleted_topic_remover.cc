#include "cluster/archive/deleted_topic_remover.h"

#include <algorithm>
#include <utility>

#include "archive/concurrent_requests.h"
#include "archive/object_names.h"
#include "cluster/plan/metadata.h"

namespace cairn::cluster {
namespace {

constexpr int64_t kRemoveAgainMs = 60'000;  // after a failure

// Whether `confirmed` proves that nobody needs the objects of the deleted `topic` in `folder`. The
// list accounts for the topics before `next_listed`. A later one may have been restored from it.
bool IsUnneeded(const Metadata& confirmed, TopicNumber next_listed,
                const archive::ArchivedTopic& topic, const std::string& folder) {
  for (TopicNumber number = next_listed; number < confirmed.next_topic; ++number) {
    const Topic* const newer = confirmed.FindTopic(number);
    if (newer == nullptr || newer->restored_from == folder) return false;
  }
  const Topic* const holder = confirmed.FindTopic(TopicNumber(topic.number));
  return holder == nullptr || holder->id != topic.id;
}

}  // namespace

void DeletedTopicRemover::SetList(const archive::TopicList& list, const Metadata& metadata) {
  Listed listed{.cluster = metadata.cluster_id,
                .next_topic = metadata.next_topic,
                .origins = {},
                .deleted_ms = {}};
  const std::string own = metadata.cluster_id.ToString();
  for (const std::string& origin : list.Origins()) {
    if (origin.starts_with(own)) listed.origins.push_back(origin);
  }
  for (const archive::ArchivedTopic& topic : list.topics)
    listed.deleted_ms[topic.id] = topic.deleted_ms;

  listed_ = std::move(listed);
  has_new_list_ = true;
}

void DeletedTopicRemover::Suspend() { listed_.reset(); }

void DeletedTopicRemover::Reset() {
  Suspend();
  removal_ = absl::OkStatus();
  duty_.Cancel();
}

void DeletedTopicRemover::Poll() {
  const std::optional<int64_t> now_ms = dependencies_.clock->ExpiryMs();
  const bool may_begin = !busy_ && listed_ && NowMs() >= not_before_ms_;
  if (!may_begin || !now_ms) return;
  if (passed_.empty()) {
    if (!has_new_list_ && *now_ms <= next_expiry_ms_) return;
    has_new_list_ = false;
  }

  busy_ = true;
  dependencies_.store->List(
      archive::DeletedTopicsFolder(listed_->cluster), passed_, 1,
      [self = shared_from_this()](const absl::StatusOr<std::vector<env::ObjectInfo>>& objects) {
        if (!objects.ok()) return self->Fail("", objects.status());
        self->OnListed(*objects);
      });
}

void DeletedTopicRemover::OnListed(const std::vector<env::ObjectInfo>& objects) {
  if (objects.empty()) return EndWalk(INT64_MAX);
  const std::string& name = objects.front().name;
  const auto key = archive::ParseDeletedTopicName(name);
  if (!key) return Pass(name);

  const int64_t expiry_ms =
      std::min(key->deleted_ms, INT64_MAX - archive::kKeepDeletedMs) + archive::kKeepDeletedMs;
  if (dependencies_.clock->ExpiryMs().value_or(0) <= expiry_ms) return EndWalk(expiry_ms);
  Examine(name, *key);
}

void DeletedTopicRemover::Examine(const std::string& name, const archive::DeletedTopicKey& key) {
  if (!listed_) return Pass(name);
  if (const auto found = listed_->deleted_ms.find(key.id); found != listed_->deleted_ms.end()) {
    // The next list omits the topic, unless recovered metadata has brought it back.
    return found->second == key.deleted_ms ? Pass(name) : Forget(name);
  }
  const auto may_own = [&key](const std::string& origin) { return key.MayOwn(origin); };
  if (std::ranges::any_of(listed_->origins, may_own)) return Pass(name);

  duty_.MarkDue();
  archive::GetDeletedTopic(
      *dependencies_.store, name,
      [self = shared_from_this(), name](const absl::StatusOr<archive::ArchivedTopic>& topic) {
        if (absl::IsNotFound(topic.status())) return self->Pass(name);
        if (!topic.ok()) return self->Fail(name, topic.status());
        self->ConfirmRemoval(name, *topic);
      });
}

void DeletedTopicRemover::ConfirmRemoval(const std::string& name,
                                         const archive::ArchivedTopic& topic) {
  if (!listed_) return Pass(name);
  const std::string folder = archive::TopicFolder(listed_->cluster, topic.folder());
  // The list may have changed during the request.
  if (std::ranges::contains(listed_->origins, folder)) return Pass(name);

  dependencies_.confirm([self = shared_from_this(), next_listed = listed_->next_topic, name, topic,
                         folder](const MetadataGate::View& confirmed) {
    if (!IsUnneeded(confirmed->metadata, next_listed, topic, folder)) {
      self->has_new_list_ = true;  // the next walk asks again
      self->not_before_ms_ = self->NowMs() + kRemoveAgainMs;
      return self->Pass(name);
    }
    self->RemoveFolder(name, folder, 0);
  });
}

void DeletedTopicRemover::RemoveFolder(const std::string& name, const std::string& topic_folder,
                                       size_t kind) {
  if (kind == archive::kPartitionFolders.size()) return Forget(name);
  const auto on_listed = [self = shared_from_this(), name, topic_folder,
                          kind](const absl::StatusOr<std::vector<env::ObjectInfo>>& objects) {
    if (!objects.ok()) return self->Fail(name, objects.status());
    if (objects->empty()) return self->RemoveFolder(name, topic_folder, kind + 1);

    const auto remove = [store = self->dependencies_.store, all = *objects](
                            size_t i, archive::RequestDone done) {
      store->Delete(all[i].name, std::move(done));
    };
    archive::RequestEach(objects->size(), remove,
                         [self, name, topic_folder, kind](const absl::Status& status) {
                           if (!status.ok()) return self->Fail(name, status);
                           self->ReportProgress();
                           self->RemoveFolder(name, topic_folder, kind);
                         });
  };

  dependencies_.store->List(
      archive::MovedName(topic_folder, archive::kChainsFolder, archive::kPartitionFolders[kind]),
      "", env::kMaxListedObjects, on_listed);
}

void DeletedTopicRemover::Forget(const std::string& name) {
  dependencies_.store->Delete(name, [self = shared_from_this(), name](const absl::Status& status) {
    if (!status.ok()) return self->Fail(name, status);
    self->ReportProgress();
    self->Pass(name);
  });
}

void DeletedTopicRemover::ReportProgress() {
  if (!walk_status_.ok()) return;
  removal_ = absl::OkStatus();
  duty_.Report(absl::OkStatus());
}

void DeletedTopicRemover::Pass(const std::string& name) {
  passed_ = name;
  busy_ = false;
  Poll();
}

void DeletedTopicRemover::Fail(const std::string& name, const absl::Status& status) {
  walk_status_.Update(status);
  // One unreadable topic must not keep the others.
  const bool concerns_topic = absl::IsDataLoss(status) || env::IsOfflineObject(status);
  if (concerns_topic && !name.empty()) return Pass(name);
  EndWalk(0);
}

void DeletedTopicRemover::EndWalk(int64_t next_expiry_ms) {
  const absl::Status status = std::exchange(walk_status_, absl::OkStatus());
  passed_.clear();
  busy_ = false;
  next_expiry_ms_ = status.ok() ? next_expiry_ms : 0;
  if (!status.ok()) not_before_ms_ = NowMs() + kRemoveAgainMs;
  if (!listed_) return;

  // An outage is reported separately.
  removal_ = absl::IsUnavailable(status) ? absl::OkStatus() : status;
  if (status.ok()) {
    duty_.Cancel();
  } else {
    duty_.Report(status);
  }
}

}  // namespace cairn::cluster
