// JobReader: finds the records of one partition by offset, for deliveries and dead letters.
//
// Workers mostly get neighbouring offsets, so it keeps the batches of its last read for a while,
// and one of them decompressed. Reads start small, and grow only while workers use them up, so the
// traffic follows the jobs at any pace. It reads from the partition's leader, one read at a time.
//
// Lives in a shared_ptr. Belongs to an executor that may block; any thread may construct it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "base/memory_pool.h"
#include "broker/partition.h"
#include "broker/topic.h"
#include "env/executor.h"
#include "groups/share/acknowledgement.h"
#include "log/records.h"

namespace cairn::cluster {
class Node;
}  // namespace cairn::cluster

namespace cairn::groups {

// Only the records that workers get count as consumed.
enum class ReadsFor : uint8_t { kWorkers, kNode };

// Errors: NOT_FOUND, also if the topic has another id.
absl::StatusOr<std::shared_ptr<broker::Partition>> OpenSharePartition(const cluster::Node& node,
                                                                      const SharePartition& id,
                                                                      broker::Isolation isolation,
                                                                      ReadsFor reader);

inline bool DeletesByAge(const broker::TopicSettings& settings) {
  return (settings.cleanup_policy & broker::kCleanupDelete) != 0 && settings.retention_ms >= 0;
}

// For an error of an unreachable archive: the first offset that does not need it. Otherwise 0.
int64_t LocalStartIn(const absl::Status& error);

// A batch, with the place of each record in its uncompressed bytes.
struct OpenedBatch {
  struct Record {
    int64_t offset = 0;
    std::string_view bytes;
  };
  log::Entry entry;
  std::string scratch;
  std::vector<Record> records;
  bool may_have_delays = false;  // A part of kDeliverAtHeader occurs in its bytes.

  // The view borrows from the batch. Errors: DATA_LOSS.
  absl::StatusOr<log::RecordView> Parse(size_t index) const;
};

// ParseDeliveryTime reads its value.
inline constexpr std::string_view kDeliverAtHeader = "cairn-deliver-at";
// Go's packages for HTTP and MIME write the name like this.
inline constexpr std::string_view kCapitalDeliverAtHeader = "Cairn-Deliver-At";

class JobReader : public std::enable_shared_from_this<JobReader> {
 public:
  struct Options {
    size_t read_bytes = 256 << 10;        // No read is larger.
    int64_t timeout_ns = 15'000'000'000;  // It applies to each read.
  };
  // What the log has at an offset.
  struct Found {
    enum class Kind : uint8_t {
      kNotLoaded,
      kRemoved,    // The log starts at `end`.
      kNoRecords,  // There is no record before `end`.
      kRecord,
    };
    Kind kind = Kind::kNotLoaded;
    int64_t end = 0;
    std::shared_ptr<const OpenedBatch> batch = nullptr;  // The reader shares it.
    size_t index = 0;                                    // This is the record's index in the batch.
  };
  using Loaded = absl::AnyInvocable<void(const absl::Status& status)>;

  // `memory` and `executor` outlive the reader's tasks.
  JobReader(std::shared_ptr<broker::Partition> log, base::MemoryPool& memory,
            env::Executor& executor, Options options);

  // Errors: DATA_LOSS.
  absl::StatusOr<Found> Find(int64_t offset);
  // After OK, and until `done` returns, Find knows `offset`. Errors: those of Partition::Read;
  // DEADLINE_EXCEEDED.
  void Load(int64_t offset, Loaded done);
  // Like Load, but keeps the batches long enough for their records to be granted first.
  void Preload(int64_t offset, Loaded done);
  env::Executor& executor() const { return executor_; }
  // Thread-safe.
  broker::Partition& log() const { return *log_; }

 private:
  struct Waiter {
    int64_t offset;
    Loaded done;
  };
  // Only its timer owns it, because the waiters may own the reader.
  struct PendingRead {
    std::vector<Waiter> waiters;
    broker::Reading reading;
    env::Executor::TimerId timer = 0;
  };

  bool Knows(int64_t offset) const {
    return offset < removed_ || (offset >= first_ && offset < end_);
  }
  void OnRead(PendingRead& pending, absl::StatusOr<broker::FetchResult> read);
  absl::Status Keep(int64_t from, absl::StatusOr<broker::FetchResult> read);
  absl::Status Open(const log::Entry& entry);
  void ForgetLater();
  // Counts a period, and returns true if the batches stay for another one.
  bool CountPeriodAndKeep();
  void Forget();

  const std::shared_ptr<broker::Partition> log_;  // Its reads share it.
  base::MemoryPool& memory_;
  env::Executor& executor_;
  const Options options_;
  std::weak_ptr<PendingRead> pending_;

  int64_t removed_ = 0;  // The log starts here or later.
  // The batches of the offsets [first_, end_).
  std::vector<log::Entry> entries_;
  int64_t first_ = 0;
  int64_t end_ = 0;
  std::shared_ptr<const OpenedBatch> opened_;
  base::MemoryPool::Share entries_memory_;
  base::MemoryPool::Share opened_memory_;
  bool forgets_soon_ = false;
  int kept_periods_ = 0;
  int promised_periods_ = 0;  // A preload has promised these periods.
                              // These describe the last read, even after its batches are forgotten.
  size_t read_bytes_ = 0;
  int64_t read_end_ = -1;
};

}  // namespace cairn::groups
