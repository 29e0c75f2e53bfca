// GroupPositions: what a TransactionalProducer needs from a GroupConsumer.
#pragma once

#include "absl/status/status.h"

namespace cairn::v1 {
class WriteOffsetsRequest;
}

namespace cairn::client {

class GroupPositions {
 public:
  // Adds the member, and the offsets that have changed since the last commit. The last record
  // counts as done. Errors: FAILED_PRECONDITION with STALE_MEMBER if the partitions were reassigned
  // since the first of these records was read; INVALID_ARGUMENT if the consumer commits by itself.
  virtual absl::Status AddTo(v1::WriteOffsetsRequest& request) = 0;
  // The transaction with these offsets is committed.
  virtual void OnCommitted(const v1::WriteOffsetsRequest& request) = 0;
  // Returns to the committed offsets.
  virtual absl::Status Rewind() = 0;

 protected:
  ~GroupPositions() = default;
};

}  // namespace cairn::client
