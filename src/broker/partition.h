// A partition: one totally ordered log, as producers and consumers see it.
//
// Sits between the rpc layer and the partition's replica (consensus/raft/replica.h). The public
// methods are thread-safe: they reach the partition's shard through its executor, or read what the
// shard publishes.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "base/types.h"
#include "broker/record_wait.h"
#include "env/worker_pool.h"
#include "log/batch.h"
#include "log/entry.h"

namespace cairn::broker {

struct ProduceResult {
  Offset base_offset;      // of the batch's first record
  int64_t timestamp_ms;    // the broker's clock when the batch was accepted
  bool duplicate = false;  // true: this is a retry, and the first try was stored at base_offset
};

// Where ReadNow looks for records: only in memory, which never blocks, or on the disk, too.
enum class ReadSource : uint8_t {
  kMemory,
  kDisk,
  kDiskIfFits,  // as kDisk, but a first batch beyond the limit is not read from the disk
};

// Which records of transactions a reader gets. A Partition object has one isolation. For a reader
// of committed records the log ends at the last stable offset, the start of the oldest open
// transaction: in this file, "high watermark" is then that offset.
enum class Isolation : uint8_t {
  kUncommitted,  // all records
  kCommitted,    // a log::TransactionGap takes the place of each aborted batch
};

// The ends of a log, whatever the reader's isolation.
struct LogEnds {
  Offset high_watermark;
  Offset last_stable;
  Offset readable;  // last_stable without the markers and aborted batches before it

  Offset For(Isolation isolation) const {
    return isolation == Isolation::kCommitted ? last_stable : high_watermark;
  }
};

// Batches, in order. Their offsets are consecutive, unless compaction has removed some. Views live
// as long as the entries.
struct FetchResult {
  std::vector<log::Entry> entries;
  // The offset where the read began. Without entries: the offset for the next read, which is larger
  // if compaction has removed all records up to there.
  Offset from;
  Offset log_start;
  Offset high_watermark;
  // Compaction may have dropped deletions of keys before this offset.
  Offset deletions_before;
  bool needs_disk = false;  // with ReadSource::kMemory: the records are on the disk
  // The read has used the node's bulk budget. Wait this long before the reader can ask for more.
  int64_t pause_ns = 0;
  bool too_large = false;  // with ReadSource::kDiskIfFits: the first batch exceeds the limit
};

// A place in a log that a reader looks for.
struct LogPlace {
  enum class Kind : uint8_t {
    kStart,   // the first readable record
    kEnd,     // after the last committed record
    kTime,    // the first record whose timestamp is >= timestamp_ms; the end when there is none
    kOffset,  // the record with this offset; for Read alone
  };
  Kind kind = Kind::kStart;
  int64_t timestamp_ms = 0;
  Offset offset = {};
  // Spares a request to the archive or the leader, for a reader that will not read from the start.
  bool allows_outdated_start = false;

  static constexpr LogPlace At(Offset at) { return {.kind = Kind::kOffset, .offset = at}; }
  static constexpr LogPlace Start() { return {.kind = Kind::kStart}; }
  static constexpr LogPlace End() { return {.kind = Kind::kEnd}; }
  static constexpr LogPlace Time(int64_t ms) { return {.kind = Kind::kTime, .timestamp_ms = ms}; }
};

// How well a reader must know the end of the log.
enum class EndIs : uint8_t {
  kAny,     // it does not matter
  kKnown,   // as a leader has told this replica
  kProven,  // includes every commit before the request, so the read is linearizable
};

// Decides when, and how much, a client may read. The steps of one read call it, one at a time.
class ReadGate {
 public:
  virtual ~ReadGate() = default;

  // Returns how many of `max_bytes` may be read now, and reserves them. nullopt: none yet.
  virtual std::optional<size_t> Admit(size_t max_bytes) = 0;
  // The largest first batch that the last admission covers. A larger one counts as a refusal.
  virtual size_t batch_limit() const { return SIZE_MAX; }
  // After a refusal. Calls `ready` once, on any thread: with OK when Admit may succeed, with
  // CANCELLED, or with the reason why the read must end.
  virtual RecordWait AwaitAdmission(absl::AnyInvocable<void(absl::Status)> ready) = 0;
  // Returns the reservation, because the read has found no records.
  virtual void Release() = 0;
};

// How long a read waits.
struct ReadUntil {
  // The behaviour of a read that reaches the end of the log, or begins after it.
  enum class AtEnd : uint8_t {
    kAnswer,   // answers without records, or with OUT_OF_RANGE
    kConfirm,  // the same, after a leader has confirmed the end
    kWait,     // waits for records
  };
  EndIs end = EndIs::kAny;  // before the read begins
  AtEnd at_end = AtEnd::kAnswer;
  // Called once, on a worker, if the read has to wait for records. May be empty.
  absl::AnyInvocable<void()> on_wait = nullptr;
  // The form of transaction markers and aborted batches in the result.
  enum class Gaps : uint8_t {
    kSkipped,       // left out; the read continues to the next record
    kEmptyBatches,  // a log::TransactionGap for each, so that the reader reaches the end
    kAsRead,        // as ReadNow returns them
  };
  Gaps gaps = Gaps::kSkipped;
  ReadGate* gate = nullptr;  // outlives the read; null: it is admitted at once
};

class PartitionRead;

// The handle of a running read. Dropping it does not cancel the read. Thread-compatible.
class Reading {
 public:
  Reading() = default;
  explicit Reading(std::weak_ptr<PartitionRead> read) : read_(std::move(read)) {}

  // Ends the read with CANCELLED, unless its result is already being delivered.
  void Cancel() const;

 private:
  std::weak_ptr<PartitionRead> read_;
};

// The error for an offset that the log does not hold.
absl::Status OutOfLog(Offset asked, Offset log_start, Offset high_watermark);
// The error when the workers have no room for a read.
absl::Status TooManyReads();

class Partition {
 public:
  using ProduceCallback = absl::AnyInvocable<void(absl::StatusOr<ProduceResult>)>;
  // Called once, within the call or later on any thread. Must not block.
  using Ready = absl::AnyInvocable<void(absl::Status)>;

  virtual ~Partition() = default;

  // Appends `batch` and calls `done` once it is committed: on disk on a majority of the replicas.
  // Results of one caller's successive calls come in the order of the calls. `done` runs on the
  // shard's thread and must not block. With `expected_offset`, the batch is stored only if it gets
  // exactly that offset. Errors: INVALID_ARGUMENT (faults that AdmitBatch finds);
  // FAILED_PRECONDITION with reason UNEXPECTED_OFFSET and actual_offset; OUT_OF_ORDER_SEQUENCE or
  // STALE_PRODUCER_EPOCH; ALREADY_EXISTS with DUPLICATE_SEQUENCE for a retry older than the window;
  // RESOURCE_EXHAUSTED with DISK_FULL or OVERLOADED, also if the batch's predecessor in its chain
  // is missing; NOT_FOUND when the topic was deleted; UNAVAILABLE while shutting down or when the
  // disk failed. After UNAVAILABLE the batch may be stored or not.
  virtual void Produce(log::Batch batch, std::optional<Offset> expected_offset,
                       ProduceCallback done) = 0;

  // Runs `task` on the answering thread, after the answers that are ready now, so that their common
  // work is done once. Thread-safe; `task` must not block.
  virtual void PostBehindAnswers(absl::AnyInvocable<void()> task) = 0;

  // The first readable offset and the first uncommitted offset, as this node knows them. They may
  // be out of date; Find tells whether they are. Readable: [start, watermark).
  virtual Offset log_start() const = 0;
  virtual Offset high_watermark() const = 0;
  virtual LogEnds ends() const {
    const Offset end = high_watermark();
    return {end, end, end};
  }

  // ---- reads ----

  // Reads committed batches, beginning with the batch that holds `where`: about max_bytes, and at
  // least one batch. They may be in memory, on the disk, in the archive or on another node. The
  // caller skips the records before FetchResult::from. With max_bytes 0 it only finds the place.
  //
  // No thread waits for records. `workers` read the disk and call `done` with a result, so `done`
  // may take long. An error may arrive on any thread, even within the call. The caller keeps the
  // partition and the workers alive until then. Errors: those of the four steps below;
  // RESOURCE_EXHAUSTED with OVERLOADED when the workers have no room.
  using ReadDone = absl::AnyInvocable<void(absl::StatusOr<FetchResult>)>;
  Reading Read(LogPlace where, size_t max_bytes, ReadUntil until, env::Workers& workers,
               ReadDone done);

  // ---- the steps of Read ----
  //
  // ReadNow and Find answer from this node's present state. The other two steps wait until it has
  // more. Kafka's Fetch calls the steps directly, because it fills one answer from many partitions
  // (docs/adr/0031).

  // Like Read, but never waits for records. The result is empty at the end of the log, and while
  // this node does not have the records. Errors: OUT_OF_RANGE with reason OFFSET_OUT_OF_RANGE,
  // log_start and high_watermark; DATA_LOSS with reason DAMAGED_LOG, file and position when the
  // range is damaged; NOT_FOUND when the topic was deleted.
  virtual absl::StatusOr<FetchResult> ReadNow(Offset from, size_t max_bytes, ReadSource source) = 0;

  // As ReadNow, but a first batch beyond `batch_limit` is `too_large`, and is not read from the
  // disk. With SIZE_MAX it is ReadNow.
  absl::StatusOr<FetchResult> ReadWithin(Offset from, size_t max_bytes, size_t batch_limit,
                                         ReadSource source);

  // Calls `ready` with OK once ReadNow(from) has records or an error, with CANCELLED after Cancel,
  // with NOT_FOUND when the topic is deleted, UNAVAILABLE when the broker stops or the replica here
  // hears no leader.
  virtual RecordWait AwaitRecords(Offset from, Ready ready) = 0;

  // Calls `ready` after a FetchResult::pause_ns, or earlier with an error as AwaitRecords does.
  virtual RecordWait AwaitPause(int64_t /*pause_ns*/, Ready ready) {
    ready(absl::OkStatus());
    return {};
  }

  // Returns the offset of `place`, as far as it is known now. A search by time reads the disk.
  // Errors: as ReadNow; UNAVAILABLE while the answer may be wrong, with reason ARCHIVE_UNREACHABLE
  // when the archive may have earlier records, or NOT_LEADER when no leader has told the end of the
  // log.
  virtual absl::StatusOr<Offset> Find(LogPlace place) const = 0;

  // False if the start may have moved without this node's knowledge. AwaitPlace then updates it.
  virtual bool IsStartCurrent() const { return true; }

  // Calls `ready` with OK once Find(place) can answer and the end is known as well as `end` asks.
  // Calls it with an error after two seconds without a leader, or when the archive does not answer.
  // A proof takes one round to a majority and writes nothing.
  virtual void AwaitPlace(LogPlace place, EndIs end, Ready ready) = 0;

  // Counts the records that a client was given, for metrics. Thread-safe.
  virtual void CountConsumed(uint64_t records, uint64_t bytes) = 0;
};

}  // namespace cairn::broker
