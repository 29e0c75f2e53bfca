// QueueReport: a share group's backlog, as the commands, the metrics and the console all show it.
#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/uuid.h"
#include "groups/lag.h"
#include "kafka/fields.h"

namespace cairn::groups {

// The type and the protocol type of a share group.
inline constexpr std::string_view kShareProtocol = "share";

// How deliveries have ended since the coordinator started.
enum class JobOutcome : uint8_t { kAccepted, kReleased, kExpired, kRejected, kExhausted };
inline constexpr std::array<std::string_view, 5> kJobOutcomeNames = {
    "accepted", "released", "expired", "rejected", "exhausted"};
using JobOutcomes = std::array<int64_t, kJobOutcomeNames.size()>;

struct QueuePartition {
  std::string topic;
  base::Uuid topic_id;
  int32_t partition = 0;
  int64_t start = 0;  // This is the lowest unfinished offset.
  int64_t next = 0;   // This offset is the first that was never delivered.
                      // The unfinished jobs below `next`. The count includes the next three.
  int64_t unfinished = 0;
  int64_t acquired = 0;
  int64_t delayed = 0;
  int64_t failed = 0;  // They wait for their dead letters.
  int64_t lost = 0;    // They were removed from the log before they were finished.
                       // These describe the record at `start`.
  std::string holder = {};
  int16_t deliveries = 0;
  // These count the failed jobs that are finished, and are absent without any.
  kafka::Tagged<int64_t> discarded = {};
  kafka::Tagged<int64_t> dead_lettered = {};

  // The reader of the report adds these, with SetRange and FindOldestJobs. -1 means unknown or
  // none.
  int64_t lag = -1;
  int64_t oldest_offset = -1;
  int64_t oldest_ms = -1;

  void SetRange(const LogRange& range) {
    lag = LagOf(next, range) + unfinished;
    if (lag == 0) return;
    oldest_offset = std::max(start, range.start);
    for (const base::OffsetSpan gap : range.gaps) {
      if (gap.first <= oldest_offset && oldest_offset < gap.end) oldest_offset = gap.end;
    }
  }
  // Requires a known lag.
  int64_t available() const { return lag - acquired - delayed - failed; }

  static void Fields(auto& self, auto& v) {
    v("topic", self.topic);
    v("topic_id", self.topic_id);
    v("partition", self.partition);
    v("start", self.start);
    v("next", self.next);
    v("unfinished", self.unfinished);
    v("acquired", self.acquired);
    v("delayed", self.delayed);
    v("failed", self.failed);
    v("lost", self.lost);
    v("holder", self.holder);
    v("deliveries", self.deliveries);
    v("discarded", self.discarded, kafka::FieldRule().Tag(0));
    v("dead_lettered", self.dead_lettered, kafka::FieldRule().Tag(1));
  }
};

struct QueueReport {
  // The partitions of existing topics, sorted.
  std::vector<QueuePartition> partitions;
  // The reason why failed records wait, or empty if they do not.
  std::string dead_letter_error;
  kafka::Tagged<bool> paused = {};
  // Why jobs are held up, or will be removed before they are due.
  kafka::Tagged<std::string> warning = {};
  // It is set only on the coordinator's node.
  JobOutcomes outcomes = {};

  static void Fields(auto& self, auto& v) {
    v("partitions", self.partitions);
    v("dead_letter_error", self.dead_letter_error);
    v("paused", self.paused, kafka::FieldRule().Tag(0));
    v("warning", self.warning, kafka::FieldRule().Tag(1));
  }
};

}  // namespace cairn::groups
