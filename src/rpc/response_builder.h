// ResponseBuilder: turns fetched entries into serialized ConsumeResponses.
//
// In the mode kBatches a body goes from the tail cache or the read buffer to the socket without
// being copied here: the response is a chain of slices, of which those with the bodies point into
// the entries and keep them alive. In the record modes the records are decoded and written out one
// by one.
#pragma once

#include <deque>
#include <limits>
#include <optional>
#include <string>

#include "absl/status/status.h"
#include "broker/partition.h"
#include "log/records.h"
#include "log/v1/log.pb.h"
#include "rpc/consume_request.h"
#include "rpc/server_call.h"

namespace cairn::rpc {

// Thread-compatible.
class ResponseBuilder {
 public:
  // Records before `position` and, with `end`, at or behind it are left out. In the batch mode,
  // only batches that lie wholly outside are left out.
  ResponseBuilder(const ConsumeInput& input, Offset position, std::optional<Offset> end);

  // Queues the entries of a fetch.
  void Add(broker::FetchResult fetched);

  // Reports to the partition the bytes that were built since the last call: keys, values and
  // headers, or whole batches. Returns the number of these records.
  uint64_t CountConsumed(broker::Partition& partition);

  // About the memory that the added entries and `built_bytes` of responses keep alive. Call it once
  // after each Build.
  size_t TakeMemoryBytes(size_t built_bytes);

  // Whether everything added has been built into responses.
  bool empty() const { return entries_.empty(); }

  // The offset behind the last record that was built.
  Offset position() const { return position_; }

  // Appends responses to `out` until about max_bytes are built, the entries are used up, or `out`
  // has grown by `max_responses`. Works entry by entry, so that compressed entries are not all
  // expanded at once; the next call builds the rest. With max_responses, the rest of the current
  // entry is dropped. Errors: DATA_LOSS when an entry's body is no records section;
  // FAILED_PRECONDITION with SPARSE_LOG where compaction has removed records and the client takes
  // whole batches only.
  absl::Status Build(std::deque<Message>& out,
                     size_t max_responses = std::numeric_limits<size_t>::max());

  // A response without records, which tells where the log starts and ends.
  Message EmptyResponse();

 private:
  absl::Status BuildBatches(std::deque<Message>& out);
  absl::Status CheckSparse(const log::EntryHeader& header) const;
  absl::Status BuildRecords(const log::Entry& entry, std::deque<Message>& out, size_t stop_at,
                            size_t& built_bytes);
  void Flush(std::deque<Message>& out);
  void SetPositions();

  const ConsumeMode mode_;
  const size_t max_records_;
  const size_t max_bytes_;
  const bool sparse_;
  Offset position_;
  const std::optional<Offset> end_;

  std::deque<log::Entry> entries_;
  Offset log_start_;
  Offset high_watermark_;
  Offset deletions_before_;

  // Reused: protobuf keeps the memory of cleared messages.
  logapi::v1::ConsumeResponse response_;
  size_t response_bytes_ = 0;
  size_t added_bytes_ = 0;    // the memory of the entries that were added last
  size_t largest_bytes_ = 0;  // of a response since response_ was new
  uint64_t counted_records_ = 0;
  uint64_t counted_bytes_ = 0;
  log::RecordView record_;
  std::string scratch_;
};

size_t SizeOf(const Message& message);

}  // namespace cairn::rpc
