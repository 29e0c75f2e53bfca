// TopicListWriter: writes the list of topics and their settings to the archive, so that a restore
// can create them again. It keeps that bookkeeping small: it moves deleted topics to objects of
// their own, from which its DeletedTopicRemover works, and empties superseded lists.
//
// The controller writes the list when it has changed, at most once a minute. Each list has a
// new name. If two nodes both act as controller, one write wins, and the other node continues
// from that list. A list that has disappeared from the store is written again.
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
#include "cluster/archive/deleted_topic_remover.h"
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
  explicit TopicListWriter(Dependencies dependencies);

  // Writes the list if it is due, or takes a step of the cleanup. Call it about once a second.
  void Poll();

  // Writes the list now if it has changed. A restore finds only topics that are in the list.
  void Flush() {
    flushes_next_ = true;
    next_check_ms_ = 0;
    Poll();
  }

  // Why the store did not remove the objects of deleted topics; OK if it did, or there were none.
  const absl::Status& removal() const { return remover_->removal(); }

 private:
  int64_t NowMs() const { return dependencies_.clock->MonotonicNs() / 1'000'000; }
  using View = std::shared_ptr<const MetadataView>;

  bool IsOutdated(const View& view) const;
  void CheckIsStored(const View& view);
  void Read(const View& view);
  // Continues without the last list, which is in an offline tier.
  void SkipOfflineList(const View& view);
  void Write(View view);
  void Put(archive::StoredTopicList next, View view);
  void OnCurrent(View view);
  void Fail(const absl::Status& status);

  // The cleanup, while the list is current.
  void CleanUp();
  void ReadSkippedList();
  std::vector<archive::ArchivedTopic> ChooseDeleted() const;
  void MoveDeleted(std::vector<archive::ArchivedTopic> topics);
  void EmptyOldLists();
  void EndCleanup(const absl::Status& status);

  const Dependencies dependencies_;
  telemetry::DutyItem list_duty_{dependencies_.duties, telemetry::Duty::kArchiving,
                                 "the list of topics"};
  telemetry::DutyItem cleanup_duty_{dependencies_.duties, telemetry::Duty::kArchiveRetention,
                                    "the archive's topic lists"};
  const std::shared_ptr<DeletedTopicRemover> remover_;  // shared with its requests
  bool busy_ = false;
  int64_t next_ms_ = 0;
  bool flushes_next_ = false;  // regardless of next_ms_
  int64_t next_check_ms_ = 0;
  int64_t next_cleanup_ms_ = 0;
  std::set<std::string> moved_;  // the objects of deleted topics that the next list omits
  std::optional<archive::TopicList> skipped_;  // an offline list that has become readable
  uint64_t emptied_before_ = 0;                // the earlier lists are empty
  int64_t next_emptying_ms_ = 0;
  std::optional<archive::StoredTopicList> last_;  // absent: read it from the store
  // The metadata that `last_` was made from. An unchanged view needs no comparison.
  View written_;
};

}  // namespace cairn::cluster
