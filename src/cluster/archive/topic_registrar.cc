#include "cluster/archive/topic_registrar.h"

#include <algorithm>

#include "cluster/archive/topic_list_writer.h"

namespace cairn::cluster {
namespace {

// Each write stores the whole list, so a stream of new topics must not cause one write for each.
constexpr int64_t kRegistrationIntervalMs = 10'000;
constexpr int64_t kRegistrationBurst = 10;
// The winner of a conflict has usually added the same topics.
constexpr int kMaxRegistrationAttempts = 5;

}  // namespace

void TopicRegistrar::Register(const base::Uuid& topic, Done done) {
  if (listed_.contains(topic)) return done(absl::OkStatus());
  requests_.emplace_back(topic, std::move(done));
  if (requests_.size() == 1) Read(1);
}

bool TopicRegistrar::IsThrottled(const base::Uuid& topic) const {
  return !listed_.contains(topic) &&
         paid_until_ms_ - NowMs() > kRegistrationBurst * kRegistrationIntervalMs;
}

void TopicRegistrar::Read(int attempt) {
  archive::FindTopicList(
      *dependencies_.store, dependencies_.metadata()->metadata.cluster_id,
      [self = shared_from_this(), attempt](absl::StatusOr<archive::StoredTopicList> stored) {
        if (!stored.ok()) return self->Finish(stored.status());
        self->Remember(stored->list);
        self->AddNewTopics(*std::move(stored), attempt);
      });
}

void TopicRegistrar::AddNewTopics(archive::StoredTopicList stored, int attempt) {
  const auto view = dependencies_.metadata();
  std::vector<archive::ArchivedTopic> added;
  for (const auto& [number, topic] : view->metadata.topics) {
    if (number.value() >= stored.list.next_number) added.push_back(ToArchived(topic));
  }
  if (added.empty() || listed_.contains(requests_.front().first)) return Finish(absl::OkStatus());

  const int64_t now_ms = dependencies_.clock->WallMs();
  stored.list.Update(std::move(added), archive::TopicList::Given::kSome, now_ms);
  ++stored.number;
  archive::PutTopicList(
      *dependencies_.store, view->metadata.cluster_id, stored, now_ms,
      [self = shared_from_this(), list = stored.list,
       attempt](const absl::StatusOr<env::PutResult>& put) {
        if (absl::IsAlreadyExists(put.status()) && attempt < kMaxRegistrationAttempts)
          return self->Read(attempt + 1);
        if (!put.ok()) return self->Finish(put.status());

        self->paid_until_ms_ =
            std::max(self->paid_until_ms_, self->NowMs()) + kRegistrationIntervalMs;
        self->Remember(list);
        self->Finish(absl::OkStatus());
      });
}

void TopicRegistrar::Remember(const archive::TopicList& list) {
  listed_.clear();
  for (const archive::ArchivedTopic& topic : list.topics) listed_.insert(topic.id);
}

void TopicRegistrar::Finish(absl::Status status) {
  Requests others = std::exchange(requests_, {});
  auto first = std::move(others.front());
  others.erase(others.begin());
  if (status.ok() && !listed_.contains(first.first)) {
    status = absl::UnavailableError("the archive's topic list does not name the topic yet");
  }
  first.second(std::move(status));
  for (auto& [topic, done] : others) Register(topic, std::move(done));
}

}  // namespace cairn::cluster
