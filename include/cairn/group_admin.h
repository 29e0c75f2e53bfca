// Consumer groups as operators see them: who is in them, what they have read, and where they go on.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "cairn/client.h"
#include "cairn/export.h"
#include "cairn/status.h"

namespace cairn {

// A partition, and an offset in it.
struct PartitionOffset {
  std::string topic = {};
  int32_t partition = 0;
  uint64_t offset = 0;
};

struct GroupSummary {
  std::string group = {};
  std::string state = {};  // "Empty", "PreparingRebalance", "CompletingRebalance", "Stable"
  int32_t members = 0;
  bool is_queue = false;
};

struct GroupInfo {
  struct Member {
    std::string id = {};
    std::string instance = {};
    std::string client_id = {};
    std::string host = {};
  };
  // The backlog of a queue in one partition.
  struct Jobs {
    uint64_t available = 0;
    uint64_t acquired = 0;
    uint64_t delayed = 0;
    uint64_t failed = 0;  // waiting for their dead letters
    uint64_t lost = 0;    // removed from the log before they were finished
    // The unfinished record with the lowest offset. It has no time if it could not be read.
    std::optional<uint64_t> oldest_offset = {};
    std::optional<int64_t> oldest_timestamp_ms = {};
    int32_t oldest_deliveries = 0;
    std::string oldest_holder = {};  // a worker or member id; "": none
    // Failed jobs that are finished.
    uint64_t discarded = 0;
    uint64_t dead_lettered = 0;

    uint64_t lag() const { return available + acquired + delayed + failed; }
  };
  struct Partition {
    std::string topic = {};
    int32_t partition = 0;
    std::optional<uint64_t> committed = {};  // the offset of the next record; nullopt: nothing
    uint64_t log_start = 0;
    uint64_t end = 0;         // the first offset that is not committed to the log yet
    std::string member = {};  // the id of the one that reads it now
    // After the last record that is not in an open or aborted transaction; nullopt: `end`.
    std::optional<uint64_t> readable_end = {};
    std::optional<Jobs> jobs = {};  // of a queue, whose `committed` is its start offset
    uint64_t gap_offsets = 0;  // skipped by accepted losses after `committed`; not part of the lag
  };
  std::string group = {};
  std::string state = {};
  std::string assignor = {};  // how its members share partitions; "" without members
  std::vector<Member> members = {};
  std::vector<Partition> partitions = {};  // sorted; those that are read or were
  bool is_queue = false;
  std::string dead_letter_error = {};  // why the failed jobs of a queue wait
  bool paused = false;
  std::string warning = {};  // about its delayed jobs
  // Of a queue: those that are set or follow from its declaration, if the caller may see them.
  std::map<std::string, std::string> settings = {};
};

// Where to go on in the partitions of a topic.
struct GroupReset {
  enum class To {
    kEarliest,
    kLatest,
    kOffset,     // `value`; beyond the log its first or its end
    kTimestamp,  // the first record at `value`, in ms since the Unix epoch, or later
    kLast,       // `value` records before the end
  };
  std::string group = {};
  std::string topic = {};
  std::vector<int32_t> partitions = {};  // empty: all
  To to = To::kEarliest;
  int64_t value = 0;
  bool dry_run = false;  // only say what would be done
  bool force = false;    // resets a queue although it has workers
};

// Selects dead letters of a queue. A job must match all fields that are set.
struct QueueRedrive {
  std::string group = {};
  std::string topic = {};
  std::optional<int32_t> partition = {};
  std::optional<uint64_t> offset = {};
  std::string reason = {};  // a part of it
  int64_t since_ms = 0;     // it has failed at this Unix time or later
  uint64_t max_jobs = UINT64_MAX;
  bool dry_run = false;
};

struct FailedJob {
  PartitionOffset position = {};
  int64_t failed_ms = 0;
  std::string reason = {};
};

// A job that a redrive could not return. Its letter remains for a later redrive.
struct SkippedJob {
  FailedJob job = {};
  std::string cause = {};
};

struct RedriveResult {
  static constexpr size_t kMaxSkippedJobs = 10'000;

  uint64_t jobs = 0;
  // Matching letters without a copy of their job, or whose topic is compacted, is not of the queue,
  // or rejects the job.
  uint64_t skipped = 0;
  uint64_t rejected = 0;  // those of the last kind
  // The first kMaxSkippedJobs. Nodes before 0.7 name none.
  std::vector<SkippedJob> skipped_jobs = {};
};

// As Admin: each call blocks up to the client's timeout_ms; thread-safe. Errors of all: UNAVAILABLE
// while a group has no coordinator.
class CAIRN_EXPORT GroupAdmin {
 public:
  explicit GroupAdmin(std::shared_ptr<Client> client);

  // Sorted by name.
  absl::StatusOr<std::vector<GroupSummary>> ListGroups();
  // Errors: NOT_FOUND (UNKNOWN_GROUP).
  absl::StatusOr<GroupInfo> DescribeGroup(const std::string& group);
  // Returns where the group reads on. Errors: FAILED_PRECONDITION (GROUP_IN_USE) while it has
  // members; NOT_FOUND (UNKNOWN_TOPIC, UNKNOWN_PARTITION).
  absl::StatusOr<std::vector<PartitionOffset>> ResetOffsets(const GroupReset& reset);
  // Errors: NOT_FOUND (UNKNOWN_GROUP), FAILED_PRECONDITION (GROUP_IN_USE).
  absl::Status DeleteGroup(const std::string& group);
  // Changes settings by their Kafka names; nullopt restores the default. The group need not exist.
  // Errors: INVALID_ARGUMENT, which changes nothing.
  absl::Status Configure(const std::string& group,
                         const std::map<std::string, std::optional<std::string>>& settings);

  // These need nodes of 0.6. Errors: as in queues.proto.

  // Declares a queue, and returns its dead-letter topic, which it creates if necessary.
  absl::StatusOr<std::string> CreateQueue(const std::string& group,
                                          const std::vector<std::string>& topics,
                                          const std::map<std::string, std::string>& settings = {});
  absl::Status PauseQueue(const std::string& group);
  absl::Status ResumeQueue(const std::string& group);
  // Finishes all jobs, and returns their number.
  absl::StatusOr<uint64_t> PurgeQueue(const std::string& group);
  // Appends failed jobs to their topics again, where all readers see them. The timeout applies to
  // each step. After an error, call it again: that loses no job, and repeats those of one step only
  // after a failover or a crash.
  absl::StatusOr<RedriveResult> Redrive(const QueueRedrive& redrive,
                                        const std::function<void(const FailedJob&)>& on_job = {});

 private:
  std::shared_ptr<Client> client_;  // shared with the producers and consumers of the program
};

}  // namespace cairn
