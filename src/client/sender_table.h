// SenderTable: the PartitionSenders of one producer, which follow the topic's partition count.
//
// A change of the count moves keys. So all senders hold back the records that were partitioned by
// the new count, until every earlier record is acknowledged or has failed (docs/adr/0099). Each
// partition has its own sequence numbers, so idempotence is not affected.
//
// Thread-safe; only the producer's timer thread calls Follow.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <vector>

#include "base/mutex.h"
#include "client/partition_sender.h"
#include "client/sender_context.h"

namespace cairn::client {

inline constexpr size_t kMinBatchBytes = 1 << 10;

class SenderTable {
 public:
  // Immutable, and valid as long as the table.
  struct View {
    uint64_t version = 0;
    int32_t partition_count = 0;
    // By partition. There are more than the count if the topic was recreated with fewer.
    std::vector<PartitionSender*> senders;
  };

  // Begins with the partition count of `context`. `identity` is nullopt without idempotence.
  SenderTable(SenderContext& context, std::optional<ProducerIdentity> identity);

  const View& view() const { return *current_.load(std::memory_order_acquire); }
  // As view(), but waits for a change that has begun.
  const View& AwaitView();
  // Ends the changes of the count, and returns the last view. Held records are still released.
  const View& Freeze();

  // Asks for the partition count, applies a change, or releases the held records, whichever is due.
  // Returns when to be called next.
  SteadyTime Follow(SteadyTime now);

 private:
  size_t BatchBytes(int32_t partition_count) const;
  // Adds the senders that are missing. The view is not the current one yet.
  const View& AddView(int32_t partition_count) CAIRN_REQUIRES(mutex_);
  void Change(int32_t partition_count);
  void ReleaseIfDelivered();

  SenderContext& context_;
  const std::optional<ProducerIdentity> identity_;
  const bool is_fixed_;  // all records go to one partition

  base::Mutex mutex_;  // taken before a sender's
  std::vector<std::unique_ptr<PartitionSender>> senders_ CAIRN_GUARDED_BY(mutex_);
  // Earlier views are kept, because Produce reads them without a lock.
  std::deque<View> views_ CAIRN_GUARDED_BY(mutex_);
  std::atomic<bool> is_frozen_ = false;  // set under the mutex
  std::atomic<const View*> current_ = nullptr;

  // Owned by the timer thread.
  std::vector<uint64_t> held_from_;  // a batch number for each sender; empty: nothing is held
  SteadyTime next_look_ = SteadyTime::min();
};

}  // namespace cairn::client
