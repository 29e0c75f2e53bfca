#include "cluster/archive/topic_list_writer.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "archive/deleted_topics.h"
#include "archive/object_names.h"
#include "broker/topic_setting_table.h"
#include "cluster/plan/commands/features.h"
#include "cluster/plan/metadata.h"

namespace cairn::cluster {
namespace {

constexpr int64_t kWriteEveryMs = 60'000;
// An unchanged list is written again, before a lifecycle rule moves it to an offline tier.
constexpr int64_t kListRefreshMs = 86'400'000;
constexpr int64_t kCheckEveryMs = 600'000;
constexpr int64_t kCleanUpAgainMs = 60'000;
// The delay after the store has rejected the replacement of a list.
constexpr int64_t kEmptyAgainMs = 86'400'000;
// If the last list is corrupt, an operator can fall back on these.
constexpr uint64_t kKeptLists = 10;
// Uploads share the store's few writing threads.
constexpr size_t kTopicsMovedAtOnce = 16;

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

TopicListWriter::TopicListWriter(Dependencies dependencies)
    : dependencies_(std::move(dependencies)),
      remover_(std::make_shared<DeletedTopicRemover>(
          DeletedTopicRemover::Dependencies{.store = dependencies_.store,
                                            .clock = dependencies_.clock,
                                            .confirm = dependencies_.confirm,
                                            .duties = dependencies_.duties})) {}

void TopicListWriter::Poll() {
  View view = dependencies_.metadata();
  if (view == nullptr) {
    remover_->Reset();
    list_duty_.Cancel();
    cleanup_duty_.Cancel();
    if (busy_) return;
    last_.reset();  // another node takes over
    written_.reset();
    return;
  }
  remover_->Poll();
  if (busy_) return;
  const bool may_write = flushes_next_ || NowMs() >= next_ms_;
  flushes_next_ = false;
  if (!may_write || !IsOutdated(view)) {
    const bool has_list = last_ && last_->number > 0;
    return has_list && NowMs() >= next_check_ms_ ? CheckIsStored(view) : CleanUp();
  }

  busy_ = true;
  list_duty_.MarkDue();
  if (last_) {
    Write(std::move(view));
  } else {
    Read(view);
  }
}

bool TopicListWriter::IsOutdated(const View& view) const {
  const bool has_changes = view != written_ || !moved_.empty();
  if (!last_ || has_changes || skipped_) return true;
  return last_->number > 0 && dependencies_.clock->WallMs() - last_->written_ms >= kListRefreshMs;
}

void TopicListWriter::CheckIsStored(const View& view) {
  busy_ = true;
  next_check_ms_ = NowMs() + kCheckEveryMs;
  archive::FindTopicListNumber(*dependencies_.store, view->metadata.cluster_id,
                               [self = shared_from_this()](const absl::StatusOr<uint64_t>& number) {
                                 if (!number.ok()) return self->Fail(number.status());
                                 self->busy_ = false;
                                 if (*number < self->last_->number) {
                                   self->last_->written_ms = 0;  // due for its refresh
                                   self->flushes_next_ = true;
                                 }
                                 self->Poll();
                               });
}

void TopicListWriter::Read(const View& view) {
  archive::FindTopicList(
      *dependencies_.store, view->metadata.cluster_id,
      [self = shared_from_this(), view](absl::StatusOr<archive::StoredTopicList> found) {
        if (env::IsOfflineObject(found.status())) return self->SkipOfflineList(view);
        if (!found.ok()) return self->Fail(found.status());
        self->last_ = *std::move(found);
        self->Write(view);
      });
}

void TopicListWriter::SkipOfflineList(const View& view) {
  const base::Uuid cluster = view->metadata.cluster_id;
  const auto on_number = [self = shared_from_this(), view,
                          cluster](const absl::StatusOr<uint64_t>& number) {
    if (!number.ok()) return self->Fail(number.status());
    // A newer list may have been written since the error.
    archive::GetTopicList(
        *self->dependencies_.store, cluster, *number,
        [self, view, last = *number](absl::StatusOr<archive::StoredTopicList> list) {
          if (env::IsOfflineObject(list.status())) {
            list = archive::StoredTopicList{.number = last,
                                            .list = {.topics = {}, .unread_list = last}};
          }
          if (!list.ok()) return self->Fail(list.status());
          self->last_ = *std::move(list);
          self->Write(view);
        });
  };
  archive::FindTopicListNumber(*dependencies_.store, cluster, on_number);
}

void TopicListWriter::Write(View view) {
  archive::StoredTopicList next = *last_;
  ++next.number;
  if (skipped_) {
    next.list.Merge(skipped_->topics);
    next.list.next_number = std::max(next.list.next_number, skipped_->next_number);
    next.list.unread_list = skipped_->unread_list;
  }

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
  std::erase_if(next.list.topics, [&](const archive::ArchivedTopic& topic) {
    return topic.deleted_ms &&
           moved_.contains(archive::DeletedTopicName(view->metadata.cluster_id, topic));
  });

  const bool is_recent = last_->number == 0 || now_ms - last_->written_ms < kListRefreshMs;
  if (next.list == last_->list && is_recent) return OnCurrent(std::move(view));
  next.written_ms = now_ms;
  Put(std::move(next), std::move(view));
}

void TopicListWriter::Put(archive::StoredTopicList next, View view) {
  archive::PutTopicList(
      *dependencies_.store, view->metadata.cluster_id, next, next.written_ms,
      [self = shared_from_this(), next, view](const absl::StatusOr<env::PutResult>& put) mutable {
        if (!put.ok()) return self->Fail(put.status());
        self->last_ = std::move(next);
        self->next_ms_ = self->NowMs() + kWriteEveryMs;
        self->next_check_ms_ = self->NowMs() + kCheckEveryMs;
        self->written_.reset();
        self->OnCurrent(std::move(view));
      });
}

// `last_` is the stored list, and agrees with `view`.
void TopicListWriter::OnCurrent(View view) {
  // A topic that only the unread list names may need the objects of a deleted one.
  if (last_->list.unread_list != 0) {
    remover_->Suspend();
  } else if (written_ == nullptr) {
    remover_->SetList(last_->list, view->metadata);
  }

  list_duty_.Report(absl::OkStatus());
  written_ = std::move(view);
  moved_.clear();
  skipped_.reset();
  busy_ = false;
  Poll();
}

void TopicListWriter::Fail(const absl::Status& status) {
  busy_ = false;
  last_.reset();  // the write may have succeeded, or another node's
  written_.reset();
  skipped_.reset();
  remover_->Suspend();
  if (absl::IsAlreadyExists(status)) return Flush();
  next_ms_ = NowMs() + kWriteEveryMs;
  list_duty_.Report(status);
}

void TopicListWriter::CleanUp() {
  const bool has_written = last_ && written_ != nullptr && !skipped_;
  if (!has_written || NowMs() < next_cleanup_ms_) return;

  if (last_->list.unread_list != 0) return ReadSkippedList();
  if (auto deleted = ChooseDeleted(); !deleted.empty()) return MoveDeleted(std::move(deleted));
  if (emptied_before_ + kKeptLists < last_->number && NowMs() >= next_emptying_ms_)
    return EmptyOldLists();
  cleanup_duty_.Cancel();
}

void TopicListWriter::ReadSkippedList() {
  busy_ = true;
  archive::GetTopicList(
      *dependencies_.store, written_->metadata.cluster_id, last_->list.unread_list,
      [self = shared_from_this()](absl::StatusOr<archive::StoredTopicList> found) {
        // An operator who cannot restore the list may delete it.
        if (absl::IsNotFound(found.status())) found = archive::StoredTopicList();
        if (found.ok()) self->skipped_ = std::move(found->list);
        self->EndCleanup(found.status());
      });
}

// The deleted topics that may leave the list. A restored one stays until it expires, and while
// another topic needs it, because its entry protects the objects of its own origin.
std::vector<archive::ArchivedTopic> TopicListWriter::ChooseDeleted() const {
  std::vector<archive::ArchivedTopic> chosen;
  const Metadata& metadata = written_->metadata;
  const int64_t expired_before_ms =
      dependencies_.clock->ExpiryMs().value_or(0) - archive::kKeepDeletedMs;
  for (const archive::ArchivedTopic& topic : last_->list.topics) {
    if (!topic.deleted_ms || moved_.contains(archive::DeletedTopicName(metadata.cluster_id, topic)))
      continue;
    if (!topic.restored_from.empty()) {
      if (*topic.deleted_ms >= expired_before_ms) continue;
      const std::string folder = archive::TopicFolder(metadata.cluster_id, topic.folder());
      if (last_->list.Origins().contains(folder)) continue;
    }
    if (!Has(metadata, feature::kDeletedTopicObjects)) break;
    chosen.push_back(topic);
    if (chosen.size() == kTopicsMovedAtOnce) break;
  }
  return chosen;
}

void TopicListWriter::MoveDeleted(std::vector<archive::ArchivedTopic> topics) {
  busy_ = true;
  cleanup_duty_.MarkDue();
  const base::Uuid cluster = written_->metadata.cluster_id;
  std::set<std::string> names;
  for (const archive::ArchivedTopic& topic : topics)
    names.insert(archive::DeletedTopicName(cluster, topic));

  archive::PutDeletedTopics(
      *dependencies_.store, cluster, std::move(topics),
      [self = shared_from_this(), stored = std::move(names)](const absl::Status& status) mutable {
        if (status.ok()) self->moved_.merge(stored);
        self->EndCleanup(status);
      });
}

void TopicListWriter::EmptyOldLists() {
  busy_ = true;
  archive::EmptyTopicLists(*dependencies_.store, written_->metadata.cluster_id, emptied_before_,
                           last_->number - kKeptLists,
                           [self = shared_from_this()](const absl::StatusOr<uint64_t>& next) {
                             if (next.ok()) self->emptied_before_ = *next;
                             if (next.ok() || absl::IsUnavailable(next.status()))
                               return self->EndCleanup(next.status());
                             // A bucket may forbid replacements, which `cairn archive check`
                             // reports.
                             self->next_emptying_ms_ = self->NowMs() + kEmptyAgainMs;
                             self->EndCleanup(absl::OkStatus());
                           });
}

void TopicListWriter::EndCleanup(const absl::Status& status) {
  busy_ = false;
  cleanup_duty_.Report(status);
  if (!status.ok()) next_cleanup_ms_ = NowMs() + kCleanUpAgainMs;
  Poll();
}

}  // namespace cairn::cluster
