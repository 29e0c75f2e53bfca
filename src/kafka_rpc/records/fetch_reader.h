// FetchReader: reads the records of one Fetch response, within its limits and its memory.
//
// It reads no batch from the disk that the response cannot take. A partition can be read again
// while the request waits; that adds its new records.
//
// Thread-compatible: the connection's loop uses it, or a worker while the loop leaves it alone.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <vector>

#include "base/memory_pool.h"
#include "base/response_room.h"
#include "broker/partition.h"
#include "cluster/node/node.h"
#include "kafka/messages.h"
#include "kafka_rpc/records/fetch_session.h"
#include "kafka_rpc/records/target.h"

namespace cairn::kafka_rpc {

// A partition that a request visits.
struct FetchPart {
  enum class State : uint8_t {
    kDue,      // The part has yet to be read.
    kSkipped,  // It has an error, or may have records that do not fit into the response.
    kDrained,  // It was read up to `seen`.
  };

  // Only the loop may use the slot, and only while the connection is open.
  FetchSession::Slot* slot = nullptr;
  Target target;
  kafka::FetchRequest::Partition asked;
  State state = State::kDue;

  // The error comes from the target or from a read.
  kafka::ErrorCode error = kafka::ErrorCode::kNone;
  FetchEnds ends = {};
  std::vector<log::Entry> entries = {};
  // The size of `entries` in the response.
  size_t bytes = 0;
  // The part waits for records from here: the high watermark, or the offset asked of the archive.
  Offset seen = {};
  // The end of the log at the last read.
  Offset end = {};
};

class FetchReader {
 public:
  // `node` outlives it.
  FetchReader(cluster::Node& node, broker::Isolation isolation, base::PoolUser user)
      : node_(node), isolation_(isolation), user_(std::move(user)) {}

  // Begins a pass over the parts. The response may grow to `max_bytes`, and by `room`.
  // Without room it takes only a few records from memory. With `is_paused` it takes none.
  void BeginPass(size_t max_bytes, base::ResponseRoom room, bool is_paused);
  // Returns false if `source` is kMemory and the disk has to be read. Without enough memory, the
  // part stays due.
  bool Read(FetchPart& part, broker::ReadSource source);
  // How long the pass has to pause after its last read, for the node's bulk budget. Resets it.
  int64_t ReleasePauseNs() { return std::exchange(pause_ns_, 0); }
  bool must_pause() const { return pause_ns_ > 0; }
  // The remaining parts of the pass get no records.
  void SkipRest() { is_full_ = true; }
  // Returns the reservation, apart from what the records hold.
  void EndPass();

  void DropRecords(FetchPart& part);
  // For a part on another node, whose ends may be unknown or old. Only on the loop.
  static bool HasEndsToReport(const FetchPart& part);
  // Sets the ends that the response reports.
  void FinishPart(FetchPart& part, bool is_elsewhere) const;
  // The end of the local log, including uncommitted records.
  Offset LogEnd(GroupId group) const;

  size_t bytes() const { return bytes_; }
  // Records did not fit, so waiting for min_bytes only delays them.
  bool has_backlog() const { return has_backlog_; }
  bool lacks_memory() const { return lacks_memory_; }
  // A part has an error, or is to be read elsewhere.
  bool failed() const { return failed_; }
  // Hands over the memory that the records hold. Returns null if there are none.
  std::shared_ptr<void> ReleaseMemory();

 private:
  size_t RoomInResponse() const;
  void Fail(FetchPart& part, kafka::ErrorCode error);
  void Skip(FetchPart& part, bool has_records);
  void OnReadError(FetchPart& part, Offset from, const absl::Status& status);
  void AddRecords(FetchPart& part, broker::FetchResult fetched);
  FetchEnds EndsOf(const broker::Partition& partition, Offset log_start, Offset end) const;

  cluster::Node& node_;
  const broker::Isolation isolation_;
  const base::PoolUser user_;
  size_t bytes_ = 0;
  size_t memory_bytes_ = 0;
  base::MemoryPool::Share memory_;  // It covers `memory_bytes_` after each pass.
  bool has_backlog_ = false;
  bool failed_ = false;

  // These describe the running pass.
  size_t max_bytes_ = 0;
  size_t max_memory_bytes_ = 0;
  base::ResponseRoom room_;
  bool is_full_ = false;
  bool lacks_memory_ = false;
  int64_t pause_ns_ = 0;
};

}  // namespace cairn::kafka_rpc
