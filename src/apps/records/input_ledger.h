// InputLedger: which lines of the input of `cairn produce` are stored (docs/adr/0099).
//
// Partitions are written concurrently, so after a failure the stored lines need not be the first
// ones. The ledger keeps the text of each line until it is acknowledged. A block of --raw counts as
// a line. One thread owns the ledger; NoteBatch and the callbacks may run on any.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <thread>
#include <vector>

#include "absl/status/status.h"
#include "base/mutex.h"
#include "cairn/producer.h"

namespace cairn::apps {

// The cause of a failed load.
struct LoadFailure {
  absl::Status status;
  uint64_t line = 0;        // the rejected one, or else the first of the failed batch
  uint32_t candidates = 1;  // records, from `line` on, of which the node has rejected one
};

// The lines that were handed to the producer, and are not known to be stored.
struct UnstoredLines {
  struct Line {
    uint64_t position;
    std::string_view text;  // lives as long as the ledger
  };
  std::vector<Line> lines;
  uint64_t uncertain = 0;         // those of them that may be stored
  bool has_later_stored = false;  // a line after the first of them is stored
};

class InputLedger {
 public:
  // Enters a line, and returns the callback for its record. `partition` is the one that the line
  // names. The ledger outlives the producer.
  DeliveryCallback Add(uint64_t position, std::string_view text, std::optional<int32_t> partition);
  // Removes the last line, because the producer has not taken its record.
  void RemoveLast();
  // For ProducerOptions::on_batch.
  void NoteBatch(const BatchDelivery& batch);

  // Whether the producer should be flushed. A stalled partition holds the lines of all others, too.
  bool is_full() const { return held_bytes_ > kMaxHeldBytes; }
  bool has_failed() const { return has_failed_.load(std::memory_order_relaxed); }
  // Stored records whose line names another partition.
  uint64_t moved_records() const { return moved_records_; }

  // These require that all callbacks have run.
  std::optional<LoadFailure> failure() const;
  UnstoredLines Unstored() const;

 private:
  // Four times the producer's buffer, so that the limit matters only during a stall.
  static constexpr size_t kMaxHeldBytes = 256 << 20;

  enum class Fate : uint8_t { kUncertain, kStored, kNotStored };
  struct Line {
    uint64_t position;
    size_t text_end;
    std::optional<int32_t> partition;
    Fate fate = Fate::kUncertain;  // written by the line's callback
  };
  // Lines are kept and freed in chunks, which spares each one an allocation.
  struct Chunk {
    InputLedger* ledger = nullptr;
    std::vector<Line> lines;  // never moves its elements
    std::string text;
    size_t counted_bytes = 0;
    std::atomic<size_t> stored = 0;
  };
  // A failed batch, whose records' callbacks follow on the same thread.
  struct FailedBatch {
    LoadFailure failure;
    int64_t records_before_cause = 0;
  };

  void BeginChunk();
  void Settle(Chunk& chunk, Line& line, const absl::StatusOr<Delivery>& delivery);

  std::deque<std::unique_ptr<Chunk>> chunks_;
  size_t held_bytes_ = 0;
  std::atomic<bool> has_failed_ = false;
  std::atomic<uint64_t> moved_records_ = 0;

  mutable base::Mutex mutex_;
  std::map<std::thread::id, FailedBatch> failed_batches_ CAIRN_GUARDED_BY(mutex_);
  std::optional<LoadFailure> failure_ CAIRN_GUARDED_BY(mutex_);
};

}  // namespace cairn::apps
