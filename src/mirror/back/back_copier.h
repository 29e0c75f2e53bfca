// BackCopier: `cairn mirror back`. It appends the records that promoted topics received to their
// old source topics, and copies the group offsets back.
//
// The end of the source partition is the only checkpoint (back_log.h). All runs use the producer id
// that the topic stores, and continue the sequence of the last batch, so the source stores a
// repeated batch only once.
//
// Owned by one thread, which its calls block.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "mirror/back/back_batches.h"
#include "mirror/back/gap_writer.h"
#include "mirror/context.h"
#include "mirror/group_sync.h"
#include "mirror/notes.h"
#include "mirror/run_stats.h"
#include "mirror/source/source_logs.h"

namespace cairn::mirror {

class BackCopier {
 public:
  // A marker takes a few milliseconds, so such a gap holds the copy back for some seconds.
  static constexpr uint64_t kDefaultMaxGap = 1000;

  // `context` outlives it. The topics are promoted. `max_gap` is that of CanKeepOffsets.
  BackCopier(const Context& context, const std::vector<broker::TopicInfo>& topics,
             uint64_t max_gap);

  // Errors: the source cannot be used.
  absl::Status Start();
  // Sends at most one batch or gap to each partition. Returns false if there was nothing to send.
  bool CopyOnce();
  // Reads the group offsets when that is due, and stores them once the records before them are
  // copied. Logs its errors.
  void FollowGroups();
  // Copies until the present group offsets are stored.
  absl::Status SyncGroupsNow();

  RunStats Stats() const;
  absl::Status last_failure() const { return notes_.last_failure(); }

 private:
  struct Partition {
    BackPosition position = {};
    bool is_located = false;
    std::deque<BackBatch> ahead = {};  // a batch without records stands for a gap at the end
    std::optional<uint64_t> first_offset = std::nullopt;
    uint64_t first_goal = 0;  // our end at the start
    uint64_t copied = 0;      // all records before this offset of ours are at the source
    uint64_t end = 0;
    base::OffsetSpans gaps = {};  // ours
    int64_t complete_at_ms = 0;
    // The next value of complete_at_ms, and our end at that moment.
    int64_t seen_at_ms = 0;
    uint64_t seen_end = 0;
    absl::Status stopped = {};
  };
  struct Topic {
    broker::TopicInfo info;
    GapWriter gaps;
    uint64_t max_gap = 0;
    std::optional<SourceTopic> source = std::nullopt;  // nullopt: must be read again
    BackFormat format = {};
    bool has_append_time = false;
    int64_t retention_ms = -1;  // of the source
    bool has_failed = false;    // in this turn
    std::vector<Partition> partitions = {};
    size_t next_turn = 0;  // a full request must not starve the later partitions
    uint64_t records = 0;
    uint64_t bytes = 0;
    uint64_t lost_offsets = 0;
    absl::Status error = {};
  };
  struct GroupRound {
    GroupSnapshot snapshot;
    int64_t began_ms = 0;
    std::map<Place, uint64_t> ends = {};  // those that are not copied yet
  };

  absl::Status FollowPartitionCounts();
  absl::Status Prepare(Topic& topic);
  bool CopyTopic(Topic& topic, const SourceTopic& source);
  absl::Status Locate(Topic& topic, const Route& route, const Range& here,
                      const SourceRange& there);
  absl::Status ReadAhead(Topic& topic, const Route& route, const Range& here);
  // For a partition that shifts while its source has no record to show whether it did so before.
  absl::Status SkipExpired(const Topic& topic, const Route& route, uint64_t end,
                           Partition& partition);
  void WriteGaps(Topic& topic, const std::vector<GapWriter::Gap>& gaps);
  void WriteBatches(Topic& topic, const std::vector<const Route*>& routes,
                    const std::vector<std::string>& batches);
  void Fail(Topic& topic, const Route& route, const absl::Status& error);

  // back_groups.cc
  absl::StatusOr<GroupRound> BeginRound();
  // Errors: why the round has to wait.
  absl::Status CheckCopied(GroupRound& round) const;
  GroupReport Store(const GroupRound& round);

  const Context& context_;
  Notes notes_;
  KafkaClient kafka_;
  const std::unique_ptr<GroupStore> groups_here_;
  const std::unique_ptr<GroupStore> groups_there_;
  GroupSync groups_;
  std::optional<GroupRound> round_;
  int64_t groups_due_ms_;
  int64_t groups_synced_ms_;
  int64_t counts_due_ms_ = 0;
  std::map<std::string, Topic> topics_;
};

}  // namespace cairn::mirror
