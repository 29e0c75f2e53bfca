// DeliveryQueue: tells the application what became of the batches of one partition, in their order.
#pragma once

#include <cstdint>
#include <deque>

#include "absl/status/status.h"
#include "base/mutex.h"
#include "client/pending_batch.h"
#include "client/sender_context.h"

namespace cairn::client {

// Thread-safe.
class DeliveryQueue {
 public:
  DeliveryQueue(SenderContext& context, int32_t partition)
      : context_(context), partition_(partition) {}

  void Add(BatchPtr batch, absl::Status outcome, uint64_t base_offset);
  // Whether a batch below `number` still waits for its callbacks, or is in them.
  bool HoldsBelow(uint64_t number);
  // Calls the callbacks of what was added, one thread at a time. Called without any lock.
  void Deliver();

 private:
  SenderContext& context_;
  const int32_t partition_;
  base::Mutex mutex_;
  std::deque<BatchPtr> over_ CAIRN_GUARDED_BY(mutex_);
  bool delivering_ CAIRN_GUARDED_BY(mutex_) = false;
};

// The producer whose callback the calling thread is in, or null.
const SenderContext* CallbackContext();

}  // namespace cairn::client
