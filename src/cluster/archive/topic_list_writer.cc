#include "cluster/archive/topic_list_writer.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "archive/chain_base.h"
#include "archive/concurrent_requests.h"
#include "archive/object_names.h"
#include "broker/topic_setting_table.h"
#include "cluster/plan/metadata.h"

namespace cairn::cluster {
namespace {

constexpr int64_t kWriteEveryMs = 60'000;
// How long a deleted topic can be restored.
constexpr int64_t kKeepDeletedMs = 7 * 86'400'000LL;
constexpr int64_t kRemoveAgainMs = 60'000;  // after a failure

// Returns the next folder of a deleted topic to remove, or "" after the last. The order is: chains,
// bases, notes of the chains' starts.
std::string FolderBehind(std::string_view folder) {
  std::string bases = archive::BaseFolder(folder);
  if (!bases.empty()) return bases;
  return archive::MovedName(folder, archive::kBasesFolder, archive::kStartsFolder);
}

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

void TopicListWriter::Poll() {
  auto view = dependencies_.metadata();
  if (view == nullptr) {
    last_.reset();  // another node takes over
    written_.reset();
    removal_ = absl::OkStatus();
    list_duty_.Cancel();
    removal_duty_.Cancel();
    return;
  }
  if (busy_) return;
  const bool may_write = std::exchange(flushes_next_, false) || NowMs() >= next_ms_;
  if (!may_write || (view == written_ && emptied_.empty())) return RemoveDeleted();
  busy_ = true;
  list_duty_.MarkDue();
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
  // This stops a TopicRegistrar with outdated metadata from adding a topic that was deleted. If one
  // has already done so, the write conflicts, and the next attempt marks the topic as deleted.
  next.list.next_number =
      std::max<uint64_t>(next.list.next_number, view->metadata.next_topic.value());
  std::erase_if(next.list.topics, [this](const archive::ArchivedTopic& topic) {
    return topic.deleted_ms && emptied_.contains(topic.id);
  });
  if (next.list == last_->list) {
    list_duty_.Report(absl::OkStatus());
    written_ = std::move(view);
    emptied_.clear();
    busy_ = false;
    return RemoveDeleted();
  }
  Put(std::move(next), std::move(view));
}

void TopicListWriter::Put(archive::StoredTopicList next, std::shared_ptr<const MetadataView> view) {
  archive::PutTopicList(
      *dependencies_.store, view->metadata.cluster_id, next, dependencies_.clock->WallMs(),
      [self = shared_from_this(), next, view](const absl::StatusOr<env::PutResult>& put) mutable {
        if (!put.ok()) return self->Fail(put.status());
        self->list_duty_.Report(absl::OkStatus());
        self->last_ = std::move(next);
        self->written_ = std::move(view);
        self->next_ms_ = self->NowMs() + kWriteEveryMs;
        self->emptied_.clear();
        self->Continue();
      });
}

void TopicListWriter::RemoveDeleted() {
  const std::optional<int64_t> now_ms = dependencies_.clock->ExpiryMs();
  if (!last_ || written_ == nullptr || !now_ms || NowMs() < next_removal_ms_) return;
  const archive::ArchivedTopic* const topic = last_->list.FindDeletedBefore(
      *now_ms - kKeepDeletedMs, written_->metadata.cluster_id, emptied_);
  if (topic == nullptr) return removal_duty_.Cancel();
  busy_ = true;
  removal_duty_.MarkDue();
  dependencies_.confirm(
      [self = shared_from_this(), next_listed = written_->metadata.next_topic, deleted = *topic,
       folder = archive::TopicFolder(written_->metadata.cluster_id, topic->folder())](
          const MetadataGate::View& confirmed) {
        if (IsUnneeded(confirmed->metadata, next_listed, deleted, folder))
          return self->RemoveFolder(folder, deleted.id);
        self->removal_duty_.Cancel();
        self->busy_ = false;
      });
}

void TopicListWriter::RemoveFolder(std::string folder, const base::Uuid& topic) {
  std::string listed = folder;
  dependencies_.store->List(std::move(listed), "", env::kMaxListedObjects,
                            [self = shared_from_this(), folder = std::move(folder),
                             topic](absl::StatusOr<std::vector<env::ObjectInfo>> objects) {
                              if (!objects.ok()) return self->FailToRemove(objects.status());
                              if (!objects->empty())
                                return self->RemoveObjects(*std::move(objects));
                              std::string next = FolderBehind(folder);
                              if (!next.empty()) return self->RemoveFolder(std::move(next), topic);
                              self->emptied_.insert(topic);
                              self->removal_duty_.Report(absl::OkStatus());
                              self->Continue();
                            });
}

void TopicListWriter::RemoveObjects(std::vector<env::ObjectInfo> objects) {
  const size_t count = objects.size();
  archive::RequestEach(
      count,
      [store = dependencies_.store, all = std::move(objects)](size_t i, archive::RequestDone done) {
        store->Delete(all[i].name, std::move(done));
      },
      [self = shared_from_this()](const absl::Status& status) {
        if (!status.ok()) return self->FailToRemove(status);
        self->removal_ = absl::OkStatus();
        self->removal_duty_.Report(status);
        self->Continue();
      });
}

void TopicListWriter::Continue() {
  busy_ = false;
  Poll();
}

void TopicListWriter::FailToRemove(const absl::Status& status) {
  busy_ = false;
  next_removal_ms_ = NowMs() + kRemoveAgainMs;
  removal_ = absl::IsUnavailable(status) ? absl::OkStatus() : status;
  removal_duty_.Report(status);
}

void TopicListWriter::Fail(const absl::Status& status) {
  busy_ = false;
  last_.reset();  // the write may have succeeded, or another node's
  written_.reset();
  if (absl::IsAlreadyExists(status)) return Flush();
  next_ms_ = NowMs() + kWriteEveryMs;
  list_duty_.Report(status);
}

}  // namespace cairn::cluster
