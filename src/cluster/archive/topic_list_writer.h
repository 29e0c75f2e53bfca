// TopicListWriter: has the archive know which topics there are, and their settings: a restore makes
// them anew. Removes the records of topics that were deleted a week ago.
//
// The controller's node writes the list when it has changed, at most once a minute. Lists are
// created, never replaced: of two nodes that both think they are the controller's one wins, and the
// other goes on behind it.
//
// Belongs to the executor on which the store answers.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "archive/topic_list.h"
#include "base/uuid.h"
#include "cluster/metadata/controller.h"
#include "env/clock.h"
#include "env/object_store.h"

namespace cairn::cluster {

class TopicListWriter : public std::enable_shared_from_this<TopicListWriter> {
 public:
  // All of it outlives the writer, and what the store has under way of it.
  struct Dependencies {
    env::ObjectStore* store;
    env::Clock* clock;
    // The metadata, while this node is the controller's; else nullptr.
    std::function<std::shared_ptr<const MetadataView>()> metadata;
    std::function<void(const absl::Status&)> on_failure;
  };
  explicit TopicListWriter(Dependencies dependencies) : dependencies_(std::move(dependencies)) {}

  // Writes the list if it is time to, or removes some objects. To be called about once a second.
  void Look();

  // Writes the list now, if it has changed: a topic is restored only when the list has it.
  void Flush() {
    flushes_next_ = true;
    Look();
  }

  // Why the store did not remove what is left of deleted topics; OK: it did, or there was nothing.
  const absl::Status& removal() const { return removal_; }

 private:
  int64_t NowMs() const { return dependencies_.clock->MonotonicNs() / 1'000'000; }
  void Write(std::shared_ptr<const MetadataView> view);
  void Put(archive::StoredTopicList next, std::shared_ptr<const MetadataView> view);
  void RemoveDeleted();
  // What is left of a deleted topic, and then the topic from the list.
  void RemoveFolder(std::string folder, const base::Uuid& topic);
  void Forget(const base::Uuid& topic);
  void RemoveObjects(std::vector<env::ObjectInfo> objects);
  void FailToRemove(const absl::Status& status);
  void Fail(const absl::Status& status);

  const Dependencies dependencies_;
  bool busy_ = false;
  int64_t next_ms_ = 0;
  bool flushes_next_ = false;  // whatever next_ms_ says
  int64_t next_removal_ms_ = 0;
  absl::Status removal_;
  std::optional<archive::StoredTopicList> last_;  // absent: the store is to be asked
  // What `last_` was made from, so that nothing is compared while nothing changes.
  std::shared_ptr<const MetadataView> written_;
};

}  // namespace cairn::cluster
