#include "client/sender_table.h"

#include <algorithm>
#include <chrono>
#include <utility>

namespace cairn::client {
namespace {

// How often the known partition count is compared with the one in use. This sends no request.
constexpr auto kCountLookEvery = std::chrono::milliseconds(500);
// The most that a change of the count adds to the latency of the held records.
constexpr auto kHeldLookEvery = std::chrono::milliseconds(10);

}  // namespace

SenderTable::SenderTable(SenderContext& context, std::optional<ProducerIdentity> identity)
    : context_(context),
      identity_(identity),
      is_fixed_(context.options.partitioning == Partitioning::kFixed &&
                !context.options.partitioner) {
  const base::MutexLock lock(mutex_);
  current_ = &AddView(context.partition_count);
}

const SenderTable::View& SenderTable::AwaitView() {
  const base::MutexLock lock(mutex_);
  return view();
}

const SenderTable::View& SenderTable::Freeze() {
  const base::MutexLock lock(mutex_);
  is_frozen_ = true;
  return view();
}

// An open batch reserves its full size, and those of all partitions must leave room for the sent.
size_t SenderTable::BatchBytes(int32_t partition_count) const {
  const ProducerOptions& options = context_.options;
  const size_t open_batches = is_fixed_ ? 1 : static_cast<size_t>(partition_count);
  const size_t share_bytes = std::max(options.buffer_bytes / (2 * open_batches), kMinBatchBytes);
  return std::min({options.batch_bytes, context_.limits->batch_bytes.load(), share_bytes});
}

const SenderTable::View& SenderTable::AddView(int32_t partition_count) {
  const PartitionSender::Layout layout{.version = views_.size(),
                                       .batch_bytes = BatchBytes(partition_count)};
  for (auto partition = static_cast<int32_t>(senders_.size()); partition < partition_count;
       ++partition) {
    senders_.push_back(std::make_unique<PartitionSender>(context_, partition, identity_, layout));
  }

  View added{.version = layout.version, .partition_count = partition_count, .senders = {}};
  added.senders.reserve(senders_.size());
  for (const auto& sender : senders_) added.senders.push_back(sender.get());
  return views_.emplace_back(std::move(added));
}

SteadyTime SenderTable::Follow(SteadyTime now) {
  if (is_fixed_) return SteadyTime::max();
  if (held_from_.empty() && is_frozen_) return SteadyTime::max();

  if (now >= next_look_) {
    next_look_ = now + kCountLookEvery;
    // An idle producer asks, too, because its next record must not use an old count.
    context_.client->impl().brokers().RefreshIfOlder(context_.options.topic, kPartitionCountAge);
  }

  const int32_t count = context_.limits->partition_count;
  if (held_from_.empty() && count > 0 && count != view().partition_count) {
    Change(count);
    for (PartitionSender* sender : view().senders) sender->Seal();
  }
  if (!held_from_.empty()) ReleaseIfDelivered();
  return held_from_.empty() ? next_look_ : now + kHeldLookEvery;
}

void SenderTable::Change(int32_t partition_count) {
  const base::MutexLock lock(mutex_);
  if (is_frozen_) return;

  const View& next = AddView(partition_count);
  const PartitionSender::Layout layout{.version = next.version,
                                       .batch_bytes = BatchBytes(partition_count)};
  for (PartitionSender* sender : next.senders) held_from_.push_back(sender->Hold(layout));
  context_.partition_count = partition_count;
  context_.sticky_partition = 0;
  current_.store(&next, std::memory_order_release);
}

void SenderTable::ReleaseIfDelivered() {
  const std::vector<PartitionSender*>& senders = view().senders;
  for (size_t i = 0; i < senders.size(); ++i) {
    if (!senders[i]->DeliveredBelow(held_from_[i])) return;
  }
  held_from_.clear();

  // A key of the failed partition could otherwise continue in another one, after a gap.
  if (context_.options.stop_at_failure && context_.has_failed) {
    const absl::Status why = absl::AbortedError(
        "an earlier record failed, and the topic's partition count has changed since");
    for (PartitionSender* sender : Freeze().senders) sender->Abandon(why, why);
    return;
  }
  for (PartitionSender* sender : senders) sender->Release();
}

}  // namespace cairn::client
