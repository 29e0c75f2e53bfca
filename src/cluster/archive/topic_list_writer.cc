#include "cluster/archive/topic_list_writer.h"

#include <utility>
#include <vector>

#include "archive/chain_base.h"
#include "archive/object_names.h"
#include "broker/topic_setting_table.h"
#include "cluster/plan/metadata.h"

namespace cairn::cluster {
namespace {

constexpr int64_t kWriteEveryMs = 60'000;
// How long a deleted topic can be restored.
constexpr int64_t kKeepDeletedMs = 7 * 86'400'000LL;
constexpr size_t kRemovedAtATime = 100;
constexpr int64_t kRemoveAgainMs = 3'600'000;  // when the store refuses

// Returns the next folder of a deleted topic to remove, or "" after the last. The order is: chains,
// bases, notes of the chains' starts.
std::string FolderBehind(std::string_view folder) {
  std::string bases = archive::BaseFolder(folder);
  if (!bases.empty()) return bases;
  return archive::MovedName(folder, archive::kBasesFolder, archive::kStartsFolder);
}

archive::ArchivedTopic ToArchived(const Topic& topic) {
  archive::ArchivedTopic archived{.number = topic.number.value(),
                                  .name = topic.name,
                                  .id = topic.id,
                                  .partition_count = static_cast<int32_t>(topic.partitions.size()),
                                  .replication_factor = topic.replication_factor,
                                  .settings = {},
                                  .created_ms = topic.created_ms,
                                  .restored_from = topic.restored_from,
                                  .kafka_settings = topic.settings.kept};
  const broker::TopicSettings defaults;
  for (const broker::TopicSetting& setting : broker::kTopicSettings) {
    const int64_t value = topic.settings.*setting.value;
    if ((topic.settings.own & BitOf(setting)) == 0) archived.inherited.emplace_back(setting.name);
    if (!setting.from_the_beginning() && value == defaults.*setting.value) continue;
    archived.settings[std::string(setting.name)] = value;
  }
  if (topic.settings.was_compacted) archived.settings["was_compacted"] = 1;
  return archived;
}

}  // namespace

void TopicListWriter::Look() {
  auto view = dependencies_.metadata();
  if (view == nullptr) {
    last_.reset();  // another node takes over
    written_.reset();
    removal_ = absl::OkStatus();
    return;
  }
  if (busy_ || (NowMs() < next_ms_ && !flushes_next_)) return;
  flushes_next_ = false;
  if (view == written_) return RemoveDeleted();
  busy_ = true;
  if (last_) return Write(std::move(view));
  archive::FindTopicList(
      *dependencies_.store, view->metadata.cluster_id,
      [self = shared_from_this(), view](absl::StatusOr<archive::StoredTopicList> found) mutable {
        if (!found.ok()) return self->Fail(found.status());
        self->last_ = *std::move(found);
        self->Write(std::move(view));
      });
}

void TopicListWriter::Write(std::shared_ptr<const MetadataView> view) {
  archive::StoredTopicList next = *last_;
  ++next.number;
  std::vector<archive::ArchivedTopic> topics;
  for (const auto& [number, topic] : view->metadata.topics) topics.push_back(ToArchived(topic));
  // Metadata that was recovered from an older state has never had some topics, and the archive is
  // their last copy. Only a number that was given out and is now unused proves a deletion.
  for (const archive::ArchivedTopic& listed : next.list.topics) {
    const TopicNumber number(listed.number);
    const Topic* const holder = view->metadata.FindTopic(number);
    if (holder != nullptr ? holder->id != listed.id : number >= view->metadata.next_topic)
      topics.push_back(listed);
  }
  const int64_t now_ms = dependencies_.clock->WallMs();
  next.list.Update(std::move(topics), archive::TopicList::Given::kAll, now_ms);
  if (next.list == last_->list) {
    written_ = std::move(view);
    busy_ = false;
    return;
  }
  Put(std::move(next), std::move(view));
}

void TopicListWriter::Put(archive::StoredTopicList next, std::shared_ptr<const MetadataView> view) {
  archive::PutTopicList(
      *dependencies_.store, view->metadata.cluster_id, next, dependencies_.clock->WallMs(),
      [self = shared_from_this(), next, view](const absl::StatusOr<env::PutResult>& put) mutable {
        if (!put.ok()) return self->Fail(put.status());
        self->last_ = std::move(next);
        self->written_ = std::move(view);
        self->next_ms_ = self->NowMs() + kWriteEveryMs;
        self->busy_ = false;
      });
}

void TopicListWriter::RemoveDeleted() {
  const std::optional<int64_t> now_ms = dependencies_.clock->ExpiryMs();
  if (!now_ms || NowMs() < next_removal_ms_) return;
  const archive::ArchivedTopic* const topic =
      last_->list.FindDeletedBefore(*now_ms - kKeepDeletedMs, written_->metadata.cluster_id);
  if (topic == nullptr) return;
  busy_ = true;
  // A topic that was restored meanwhile may need these objects.
  dependencies_.confirm(
      [self = shared_from_this(), applied = written_->applied, id = topic->id,
       folder = archive::TopicFolder(written_->metadata.cluster_id, topic->folder())](
          const MetadataGate::View& confirmed) {
        if (confirmed->applied == applied) return self->RemoveFolder(folder, id);
        self->busy_ = false;
      });
}

void TopicListWriter::RemoveFolder(std::string folder, const base::Uuid& topic) {
  std::string listed = folder;
  dependencies_.store->List(std::move(listed), "", kRemovedAtATime,
                            [self = shared_from_this(), folder = std::move(folder),
                             topic](absl::StatusOr<std::vector<env::ObjectInfo>> objects) {
                              if (!objects.ok()) return self->FailToRemove(objects.status());
                              if (!objects->empty())
                                return self->RemoveObjects(*std::move(objects));
                              std::string next = FolderBehind(folder);
                              next.empty() ? self->Forget(topic)
                                           : self->RemoveFolder(std::move(next), topic);
                            });
}

void TopicListWriter::Forget(const base::Uuid& topic) {
  if (!last_ || written_ == nullptr) {  // another node takes over
    busy_ = false;
    return;
  }
  archive::StoredTopicList next = *last_;
  ++next.number;
  std::erase_if(next.list.topics, [&](const auto& one) { return one.id == topic; });
  Put(std::move(next), written_);
}

// Removes these objects one by one. The next Look lists the remaining objects.
void TopicListWriter::RemoveObjects(std::vector<env::ObjectInfo> objects) {
  if (objects.empty()) {
    busy_ = false;
    return;
  }
  std::string name = std::move(objects.back().name);
  objects.pop_back();
  dependencies_.store->Delete(std::move(name),
                              [self = shared_from_this(),
                               objects = std::move(objects)](const absl::Status& status) mutable {
                                if (!status.ok()) return self->FailToRemove(status);
                                self->removal_ = absl::OkStatus();
                                self->RemoveObjects(std::move(objects));
                              });
}

void TopicListWriter::FailToRemove(const absl::Status& status) {
  busy_ = false;
  next_removal_ms_ = NowMs() + kRemoveAgainMs;
  removal_ = absl::IsUnavailable(status) ? absl::OkStatus() : status;
  dependencies_.on_failure(status);
}

void TopicListWriter::Fail(const absl::Status& status) {
  busy_ = false;
  last_.reset();  // the write may have succeeded, or another node's
  written_.reset();
  if (absl::IsAlreadyExists(status)) return;
  next_ms_ = NowMs() + kWriteEveryMs;
  dependencies_.on_failure(status);
}

}  // namespace cairn::cluster
