#include "client/batch_filler.h"

#include <chrono>
#include <utility>

namespace cairn::client {

void BatchFiller::Open(size_t encoded_bytes) {
  const size_t budget = BudgetFor(encoded_bytes);
  const SteadyTime now = std::chrono::steady_clock::now();
  // As much as the last batch took, and a little more: a slow producer does not pay for a full
  // batch.
  open_ = std::make_shared<PendingBatch>(
      next_number_++, now,
      std::clamp(last_batch_bytes_ + last_batch_bytes_ / 8, encoded_bytes, budget));
  open_->budget_bytes = budget;
  const int64_t wait_ms = context_.options.linger_ms > 0 ? context_.options.linger_ms
                                                         : context_.options.delivery_timeout_ms;
  context_.WakeTimerBy(now + std::chrono::milliseconds(wait_ms));
}

bool BatchFiller::Add(const Record& record, int64_t timestamp_ms, DeliveryCallback done) {
  open_->Add(record, timestamp_ms, std::move(done));
  return open_->size_bytes() >= FullBytes();
}

SteadyTime BatchFiller::LingersUntil() const {
  if (open_ == nullptr || context_.options.linger_ms <= 0) return SteadyTime::max();
  return open_->opened() + std::chrono::milliseconds(context_.options.linger_ms);
}

BatchPtr BatchFiller::Seal() {
  last_batch_bytes_ = open_->size_bytes();
  if (open_->budget_bytes > last_batch_bytes_) {
    context_.budget.Give(open_->budget_bytes - last_batch_bytes_);
    open_->budget_bytes = last_batch_bytes_;
  }
  int32_t here = partition_;
  context_.sticky_partition.compare_exchange_strong(here,
                                                    (partition_ + 1) % context_.partition_count);
  return std::exchange(open_, nullptr);
}

}  // namespace cairn::client
