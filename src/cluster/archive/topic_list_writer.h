// TopicListWriter: writes the list of topics and their settings to the archive, so that a restore
// can create them again. It also removes the records of topics that were deleted a week ago.
//
// The controller writes the list when it has changed, at most once a minute. Lists are created,
// never replaced. If two nodes both act as controller, one write wins, and the other node continues
// from that list.
//
// Belongs to the executor on which the store answers.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "archive/topic_list.h"
#include "base/uuid.h"
#include "cluster/metadata/controller.h"
#include "cluster/metadata/metadata_gate.h"
#include "env/clock.h"
#include "env/object_store.h"
#include "telemetry/duties.h"

namespace cairn::cluster {

archive::ArchivedTopic ToArchived(const Topic& topic);

class TopicListWriter : public std::enable_shared_from_this<TopicListWriter> {
 public:
  // All dependencies outlive the writer and its running requests to the store.
  struct Dependencies {
    env::ObjectStore* store;
    env::Clock* clock;
    // Returns the metadata while this node is the controller, else nullptr.
    std::function<std::shared_ptr<const MetadataView>()> metadata;
    // As MetadataGate::Confirm, but answers on the writer's executor.
    std::function<void(MetadataGate::Done)> confirm;
    std::shared_ptr<telemetry::DutyTable> duties;
  };
  explicit TopicListWriter(Dependencies dependencies) : dependencies_(std::move(dependencies)) {}

  // Writes the list if it is due, or removes some objects. Call it about once a second.
  void Poll();

  // Writes the list now if it has changed. A restore finds only topics that are in the list.
  void Flush() {
    flushes_next_ = true;
    Poll();
  }

  // Why the store did not remove the objects of deleted topics; OK if it did, or there were none.
  const absl::Status& removal() const { return removal_; }

 private:
  int64_t NowMs() const { return dependencies_.clock->MonotonicNs() / 1'000'000; }
  void Write(std::shared_ptr<const MetadataView> view);
  void Put(archive::StoredTopicList next, std::shared_ptr<const MetadataView> view);
  void RemoveDeleted();
  // Removes a page of the objects of a deleted topic, or records that it has none left.
  void RemoveFolder(std::string folder, const base::Uuid& topic);
  void RemoveObjects(std::vector<env::ObjectInfo> objects);
  void Continue();
  void FailToRemove(const absl::Status& status);
  void Fail(const absl::Status& status);

  const Dependencies dependencies_;
  telemetry::DutyItem list_duty_{dependencies_.duties, telemetry::Duty::kArchiving,
                                 "the list of topics"};
  telemetry::DutyItem removal_duty_{dependencies_.duties, telemetry::Duty::kArchiveRetention,
                                    "the objects of deleted topics"};
  bool busy_ = false;
  int64_t next_ms_ = 0;
  bool flushes_next_ = false;  // regardless of next_ms_
  int64_t next_removal_ms_ = 0;
  absl::Status removal_;
  std::set<base::Uuid> emptied_;  // deleted topics without objects, which the next list omits
  std::optional<archive::StoredTopicList> last_;  // absent: read it from the store
  // The metadata that `last_` was made from. An unchanged view needs no comparison.
  std::shared_ptr<const MetadataView> written_;
};

}  // namespace cairn::cluster
