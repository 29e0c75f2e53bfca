// BackCopier: `cairn mirror back`. It appends the records that promoted topics received to their
// old source topics, at the same offsets, and copies the group offsets back.
//
// The end of the source partition is the only checkpoint. All runs use the producer id that the
// topic stores, and a record's sequence is its distance from the promotion, so the source stores a
// repeated batch only once.
//
// Owned by one thread, which its calls block.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "mirror/context.h"
#include "mirror/group_sync.h"
#include "mirror/notes.h"
#include "mirror/run_stats.h"
#include "mirror/source/source_logs.h"

namespace cairn::mirror {

class BackCopier {
 public:
  // `context` outlives it. The topics are promoted.
  BackCopier(const Context& context, const std::vector<broker::TopicInfo>& topics);

  // Errors: the source cannot be used.
  absl::Status Start();
  // Sends at most one batch to each partition. Returns false if there was nothing to send.
  bool CopyOnce();
  absl::Status SyncGroups();

  RunStats Stats() const;
  absl::Status last_failure() const { return notes_.last_failure(); }

 private:
  struct Partition {
    std::optional<uint64_t> checked_end = std::nullopt;  // the source is equal to us up to there
    std::optional<uint64_t> first_offset = std::nullopt;
    uint64_t first_goal = 0;  // our end at the start
    uint64_t end = 0;
    int64_t complete_at_ms = 0;
    absl::Status stopped = {};
  };
  struct Topic {
    broker::TopicInfo info;
    std::optional<SourceTopic> source = std::nullopt;  // nullopt: must be read again
    size_t batch_bytes = 0;
    bool has_append_time = false;
    std::vector<Partition> partitions = {};
    size_t next_turn = 0;  // a full request must not starve the later partitions
    uint64_t bytes = 0;
    absl::Status error = {};
  };
  struct Outgoing {
    std::string batch;
    uint64_t end = 0;
  };

  void FollowPartitionCounts();
  absl::Status Prepare(Topic& topic);
  bool CopyTopic(Topic& topic);
  absl::Status CheckSourceEnd(Topic& topic, size_t index, const Range& here, uint64_t source_end);
  // Returns nullopt if no record is readable yet.
  absl::StatusOr<std::optional<Outgoing>> NextBatch(const Topic& topic, size_t index) const;
  void Fail(Topic& topic, size_t index, const absl::Status& error);

  const Context& context_;
  Notes notes_;
  KafkaClient kafka_;
  const std::unique_ptr<GroupStore> groups_here_;
  const std::unique_ptr<GroupStore> groups_there_;
  GroupSync groups_;
  int64_t groups_synced_ms_;
  int64_t counts_due_ms_ = 0;
  std::vector<Topic> topics_;
};

}  // namespace cairn::mirror
