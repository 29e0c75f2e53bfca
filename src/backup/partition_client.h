// PartitionClient: the access to one partition that a backup and a restore need. The commands
// implement it with the client library, and the simulator with its own nodes.
//
// All calls block. An object belongs to one thread, and outlives its readers and writers.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "log/stored_batch.h"

namespace cairn::backup {

class PartitionClient {
 public:
  struct Range {
    uint64_t log_start = 0;
    uint64_t high_watermark = 0;  // or the last stable offset, if a transaction is open
  };

  class Reader {
   public:
    virtual ~Reader() = default;
    // The next batch, or nullopt at the end. Errors: OUT_OF_RANGE when its records were deleted
    // meanwhile; DATA_LOSS; UNAVAILABLE when no node has served the partition for a minute.
    virtual absl::StatusOr<std::optional<log::StoredBatch>> Next() = 0;
  };

  // After an error, the outcome of the batches from acknowledged_end() on is unknown.
  class Writer {
   public:
    virtual ~Writer() = default;
    // Errors, also of an earlier batch: FAILED_PRECONDITION with reason UNEXPECTED_OFFSET when the
    // partition does not end at `offset`; those of the broker.
    virtual absl::Status Append(log::Batch batch, uint64_t offset) = 0;
    // Waits until all batches are acknowledged. Errors: as Append.
    virtual absl::Status Flush() = 0;
    virtual uint64_t acknowledged_end() const = 0;
  };

  virtual ~PartitionClient() = default;

  // Asks the partition's leader.
  virtual absl::StatusOr<Range> Describe() = 0;
  // Reads from the batch that holds `from`, at least up to the end that Describe returned last.
  virtual std::unique_ptr<Reader> Read(uint64_t from) = 0;
  // `end` is where the partition ends.
  virtual std::unique_ptr<Writer> Write(uint64_t end) = 0;

  // Whether a new reader or writer may succeed after `error`.
  virtual bool IsTransient(const absl::Status& error) const = 0;
  // Waits before a retry.
  virtual void BackOff(int failures) = 0;
};

}  // namespace cairn::backup
