// BatchFiller: the open batch of one partition, until it is sealed and PartitionSender sends it.
//
// Guarded by its sender's mutex.
#pragma once

#include <algorithm>
#include <cstdint>

#include "cairn/producer.h"
#include "client/pending_batch.h"
#include "client/sender_context.h"

namespace cairn::client {

class BatchFiller {
 public:
  // `batch_bytes` is within the topic's limit.
  BatchFiller(SenderContext& context, int32_t partition, size_t batch_bytes)
      : context_(context), partition_(partition), batch_bytes_(batch_bytes) {}

  // The open batch, or null.
  const PendingBatch* open() const { return open_.get(); }
  // The number of the next batch that is opened: all before it have smaller ones.
  uint64_t next_number() const { return next_number_; }

  // What a batch that begins with a record of `encoded_bytes` takes from the buffer at first.
  size_t BudgetFor(size_t encoded_bytes) const { return std::max(batch_bytes_, encoded_bytes); }
  // Whether a record of `encoded_bytes` belongs into the next batch.
  bool HasNoRoomFor(size_t encoded_bytes) const {
    return open_ != nullptr && open_->size_bytes() + encoded_bytes > FullBytes();
  }

  // Opens a batch for a record of `encoded_bytes`, with the budget that was taken for it.
  void Open(size_t encoded_bytes);
  // Into the open batch. Returns whether it is full now.
  bool Add(const Record& record, int64_t timestamp_ms, DeliveryCallback done);
  // When the open batch has lingered; `max` without one, or when it leaves as soon as it can.
  SteadyTime LingersUntil() const;
  // Closes the open batch, and gives back what it did not need of its budget.
  BatchPtr Seal();
  // Requires that no batch is open.
  void set_batch_bytes(size_t batch_bytes) { batch_bytes_ = batch_bytes; }

 private:
  // The topic's limit may have been lowered.
  size_t FullBytes() const {
    return std::min(batch_bytes_, context_.limits->batch_bytes.load(std::memory_order_relaxed));
  }

  SenderContext& context_;
  const int32_t partition_;
  size_t batch_bytes_;
  BatchPtr open_;
  uint64_t next_number_ = 0;
  size_t last_batch_bytes_ = 0;
};

}  // namespace cairn::client
