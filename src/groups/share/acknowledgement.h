// The values that workers, agents and the coordinator of a share group exchange, and their limits.
#pragma once

#include <cstddef>
#include <cstdint>
#include <limits>
#include <string>
#include <vector>

#include "base/uuid.h"
#include "kafka/fields.h"

namespace cairn::groups {

// A group is rewritten in one batch of `__groups`. Together these limits keep it below 15 MiB.
// The longest name of a group or a worker.
inline constexpr size_t kMaxShareNameBytes = 255;
inline constexpr size_t kMaxShareMembers = 1'000;
inline constexpr size_t kMaxShareMemberBytes = 2 << 20;  // It applies to all members together.
inline constexpr size_t kMaxSharePartitions = 10'000;
inline constexpr int64_t kMaxUnfinishedRecords = 100'000;
inline constexpr int64_t kMaxShareHolders = 10'000;  // A worker counts once in each partition.
// The limit for scheduled jobs and partitions together.
inline constexpr size_t kMaxScheduleBytes = 7'200'000;
// The limit for the errors of all jobs that wait for their dead letters.
inline constexpr size_t kMaxAllErrorBytes = 384 << 10;
inline constexpr size_t kMaxJobErrorBytes = 512;
// Errors that exceed kMaxAllErrorBytes together are shortened, down to this length. If they still
// exceed it, they use a part of kMaxScheduleBytes.
inline constexpr size_t kMinJobErrorBytes = 16;
// The tag and the lengths of a stored error take this much.
inline constexpr size_t kErrorFramingBytes = 5;

// How far ahead a job may be due.
inline constexpr int64_t kMaxScheduleMs = int64_t{30} * 24 * 3600 * 1000;

// These limits of one request keep the calls to the coordinator below kafka::kMaxElements.
inline constexpr int32_t kMaxShareFetchRecords = 10'000;
inline constexpr size_t kMaxAckRanges = 50'000;
inline constexpr size_t kMaxShareFetchBytes = 16 << 20;
inline constexpr int32_t kMaxShareWaitMs = 60'000;

// This offer means that a partition can deliver no offset.
inline constexpr int64_t kNoOffer = std::numeric_limits<int64_t>::max();

struct SharePartition {
  std::string topic;
  base::Uuid topic_id;
  int32_t partition = 0;

  static void Fields(auto& self, auto& v) {
    v("topic", self.topic);
    v("topic_id", self.topic_id);
    v("partition", self.partition);
  }
};

// The numbers are Kafka's.
enum class AckType : int8_t { kGap = 0, kAccept = 1, kRelease = 2, kReject = 3, kRenew = 4 };

// A worker's verdict on the offsets [first, end).
struct AckRange {
  int64_t first = 0;
  int64_t end = 0;
  AckType type = AckType::kAccept;
  // The delay of a release. With -1, the group's back-off applies.
  int32_t delay_ms = -1;
  // The delivery that is meant. 0 means the current one.
  int16_t deliveries = 0;
  // The error of a single job, for its dead letter.
  kafka::Tagged<std::string> error = {};
  kafka::Tagged<bool> uncounted = {};  // The release undoes the delivery.

  static void Fields(auto& self, auto& v) {
    v("first", self.first);
    v("end", self.end);
    v("type", self.type);
    v("delay_ms", self.delay_ms);
    v("deliveries", self.deliveries);
    v("error", self.error, kafka::FieldRule().Tag(0));
    v("uncounted", self.uncounted, kafka::FieldRule().Tag(1));
  }
};

// Acknowledgements that succeed or fail together.
struct AckSet {
  int32_t partition = 0;  // It is an index into the partitions of the request.
  std::vector<AckRange> ranges;

  static void Fields(auto& self, auto& v) {
    v("partition", self.partition);
    v("ranges", self.ranges);
  }
};

// The offsets [first, end) are locked for a worker.
struct ShareGrant {
  int32_t partition = 0;  // It is an index, as in AckSet.
  int64_t first = 0;
  int64_t end = 0;
  int16_t deliveries = 0;  // The count includes this delivery.

  static void Fields(auto& self, auto& v) {
    v("partition", self.partition);
    v("first", self.first);
    v("end", self.end);
    v("deliveries", self.deliveries);
  }
};

// The job that its topic must retain longest.
struct LongestWait {
  int64_t age_ms = 0;  // The job has this age when it is due.
  int64_t due_ms = 0;

  static void Fields(auto& self, auto& v) {
    v("age_ms", self.age_ms);
    v("due_ms", self.due_ms);
  }
};

// The values are stored. The last two require feature::kTimeFailures.
enum class JobFailure : uint8_t {
  kRejected,
  kExhausted,
  kDelayTooLong,
  kUnreadableTime,
  kDueAfterRetention,
};
// Whether no worker has got the job, because of its cairn-deliver-at.
constexpr bool IsTimeFailure(JobFailure failure) { return failure >= JobFailure::kDelayTooLong; }

// Why granted offsets did not reach their worker. Applying a note twice changes nothing.
struct ReadNote {
  enum class Type : int8_t {
    // The offsets hold markers, or aborted or compacted records. The note may exceed the grant.
    kNoRecords = 0,
    kUnsent = 1,
    // The jobs are not due for at least `delay_ms`. With `due_ms`, the note may exceed the grant.
    kNotDue = 2,
    kRemoved = 3,  // The log starts at `end`.
  };
  int32_t partition = 0;  // It is an index, as in AckSet.
  int64_t ticket = 0;     // It identifies the call that got the grant.
  int64_t first = 0;
  int64_t end = 0;
  Type type = Type::kUnsent;
  int64_t delay_ms = 0;
  kafka::Tagged<std::vector<int64_t>> due_ms = {};  // It has the Unix time of each offset.
  kafka::Tagged<LongestWait> longest = {};
  // With kNotDue: the jobs fail. Requires feature::kTimeFailures.
  kafka::Tagged<JobFailure> failure = {};

  static void Fields(auto& self, auto& v) {
    v("partition", self.partition);
    v("ticket", self.ticket);
    v("first", self.first);
    v("end", self.end);
    v("type", self.type);
    v("delay_ms", self.delay_ms);
    v("due_ms", self.due_ms, kafka::FieldRule().Tag(0));
    v("longest", self.longest, kafka::FieldRule().Tag(1));
    // Release 0.8 has used tag 2.
    v("failure", self.failure, kafka::FieldRule().Tag(3));
  }
};

// Which locks of a worker end after its acknowledgements.
enum class ShareClose : int8_t { kNothing = 0, kSession = 1, kSessionsOfNode = 2 };

}  // namespace cairn::groups
