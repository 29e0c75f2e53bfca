// TopicRegistrar: adds new topics to the archive's topic list before their first upload. Objects of
// an unlisted topic could be neither restored nor deleted.
//
// It runs on every node, so that uploads do not wait for the controller. It adds only topics whose
// numbers the list has not reached, so outdated metadata cannot bring back a deleted topic. All
// other changes are left to the TopicListWriter.
//
// Belongs to the executor on which the store responds.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <set>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "archive/topic_list.h"
#include "cluster/metadata/controller.h"
#include "env/clock.h"
#include "env/object_store.h"

namespace cairn::cluster {

class TopicRegistrar : public std::enable_shared_from_this<TopicRegistrar> {
 public:
  using Done = absl::AnyInvocable<void(absl::Status)>;

  // All dependencies outlive the registrar and its requests.
  struct Dependencies {
    env::ObjectStore* store;
    env::Clock* clock;
    std::function<std::shared_ptr<const MetadataView>()> metadata;
  };
  explicit TopicRegistrar(Dependencies dependencies) : dependencies_(std::move(dependencies)) {}

  // Calls `done` with OK once the stored list names the topic. Errors: UNAVAILABLE if the topic was
  // deleted, or only the controller may add it; those of archive::FindTopicList and the store.
  void Register(const base::Uuid& topic, Done done);

  // True if the caller should postpone Register, because this node has just written many lists.
  bool IsThrottled(const base::Uuid& topic) const;

 private:
  using Requests = std::vector<std::pair<base::Uuid, Done>>;

  int64_t NowMs() const { return dependencies_.clock->MonotonicNs() / 1'000'000; }
  void Read(int attempt);
  void AddNewTopics(archive::StoredTopicList stored, int attempt);
  void Remember(const archive::TopicList& list);
  void Finish(absl::Status status);

  const Dependencies dependencies_;
  std::set<base::Uuid> listed_;
  Requests requests_;          // the first one is running
  int64_t paid_until_ms_ = 0;  // each write advances it by one interval
};

}  // namespace cairn::cluster
