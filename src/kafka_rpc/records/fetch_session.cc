#include "kafka_rpc/records/fetch_session.h"

#include <algorithm>
#include <limits>
#include <tuple>

#include "absl/status/status.h"
#include "base/debug_check.h"
#include "env/ownership.h"
#include "kafka_rpc/limits.h"

namespace cairn::kafka_rpc {
namespace {

constexpr int32_t kNoSessionEpoch = -1;
constexpr int32_t kNewSessionEpoch = 0;
// Nothing wakes a partition when its log start moves, or the replica in the client's rack changes.
// So each request also visits this many partitions in turn.
constexpr size_t kRefreshedPartitions = 16;
// How long granted memory is kept for the next request.
constexpr int64_t kGrantedMemoryNs = 1'000'000'000;
constexpr int kIdleTicks = 5;
// A topic's name counts as one more partition for each so many bytes. Valid names are shorter.
constexpr size_t kNameBytesPerPartition = 256;

bool AsksTheSame(const kafka::FetchRequest::Partition& a, const kafka::FetchRequest::Partition& b) {
  return std::tie(a.offset, a.current_epoch, a.max_bytes) ==
         std::tie(b.offset, b.current_epoch, b.max_bytes);
}

}  // namespace

kafka::ErrorCode FetchSession::Begin(const kafka::FetchRequest& request, bool by_id) {
  CAIRN_DCHECK_ON(loop_);
  const bool same_options =
      by_id == by_id_ && request.isolation == isolation_ && request.rack_id == rack_;
  if (const auto error = AdvanceEpoch(request, same_options); error != kafka::ErrorCode::kNone) {
    id_ = 0;
    return error;
  }

  if (!same_options) Remove(std::vector(slots_));
  by_id_ = by_id;
  isolation_ = request.isolation;
  rack_ = request.rack_id;

  if (is_incremental_) RemoveForgotten(request);
  const bool fits = AddNamed(request);
  if (!is_incremental_ && named_slots_.size() < slots_.size()) {
    std::vector<Slot*> unnamed = slots_;
    std::erase_if(unnamed, [this](const Slot* slot) { return slot->request == request_; });
    Remove(unnamed);
  }

  const bool is_too_large = !fits || slots_.size() + name_weight_ > kMaxFetchPartitions;
  if (is_too_large) {
    Stop();
    return kafka::ErrorCode::kInvalidRequest;
  }

  for (size_t i = std::min(kRefreshedPartitions, slots_.size()); i > 0; --i) {
    next_refreshed_ = (next_refreshed_ + 1) % slots_.size();
    MarkReady(*slots_[next_refreshed_]);
  }
  return kafka::ErrorCode::kNone;
}

kafka::ErrorCode FetchSession::AdvanceEpoch(const kafka::FetchRequest& request, bool same_options) {
  constexpr int32_t kLargest = std::numeric_limits<int32_t>::max();
  const int32_t epoch = request.session_epoch;
  ++request_;
  idle_ticks_ = 0;

  is_incremental_ = epoch != kNoSessionEpoch && epoch != kNewSessionEpoch;
  if (!is_incremental_) {
    // An id only has to differ from the earlier ones of its connection.
    id_ = epoch == kNewSessionEpoch ? static_cast<int32_t>(request_ % kLargest) + 1 : 0;
  } else if (id_ == 0 || request.session_id != id_ || !same_options) {
    return kafka::ErrorCode::kUnknownFetchSession;
  } else if (epoch != next_epoch_) {
    return kafka::ErrorCode::kInvalidFetchSessionEpoch;
  }

  next_epoch_ = epoch == kLargest ? 1 : epoch + 1;
  return kafka::ErrorCode::kNone;
}

bool FetchSession::AddNamed(const kafka::FetchRequest& request) {
  named_slots_.clear();
  named_topics_.clear();
  for (const kafka::FetchRequest::Topic& named : request.topics) {
    if (named.partitions.empty()) continue;
    if (named_slots_.size() + named.partitions.size() > kMaxFetchPartitions) return false;

    const auto [entry, is_new_topic] =
        topics_.try_emplace({std::string(named.name), named.topic_id});
    Topic& topic = entry->second;
    if (is_new_topic) {
      topic.name = entry->first.first;
      topic.id = named.topic_id;
      name_weight_ += topic.name.size() / kNameBytesPerPartition;
    }
    if (topic.request != request_) {
      topic.request = request_;
      named_topics_.push_back(&topic);
    }

    for (const kafka::FetchRequest::Partition& asked : named.partitions) {
      const auto [place, is_new] = topic.slots.try_emplace(asked.partition);
      Slot& slot = place->second;
      if (slot.request == request_) continue;  // The request names the partition twice.
      slot.request = request_;

      if (is_new) {
        slot.topic = &topic;
        slot.index = slots_.size();
        slots_.push_back(&slot);
      }

      if (is_new || !is_incremental_) slot.order = ++last_order_;
      if (is_new || !AsksTheSame(slot.asked, asked)) MarkReady(slot);
      slot.asked = asked;
      named_slots_.push_back(&slot);
    }
  }
  return true;
}

void FetchSession::RemoveForgotten(const kafka::FetchRequest& request) {
  std::vector<Slot*> forgotten;
  for (const kafka::FetchRequest::Forgotten& named : request.forgotten) {
    const auto topic = topics_.find({std::string(named.name), named.topic_id});
    if (topic == topics_.end()) continue;
    for (const int32_t partition : named.partitions) {
      const auto slot = topic->second.slots.find(partition);
      if (slot == topic->second.slots.end()) continue;
      if (slot->second.request == request_) continue;
      slot->second.request = request_;
      forgotten.push_back(&slot->second);
    }
  }
  Remove(forgotten);
}

void FetchSession::Remove(const std::vector<Slot*>& slots) {
  if (slots.empty()) return;
  for (Slot* const slot : slots) slot->is_ready = false;
  std::erase_if(ready_, [](const Slot* slot) { return !slot->is_ready; });

  for (Slot* const slot : slots) {
    CancelWait(*slot);
    CAIRN_DCHECK(slots_[slot->index] == slot, "a slot knows its place");
    slots_[slot->index] = slots_.back();
    slots_[slot->index]->index = slot->index;
    slots_.pop_back();

    Topic& topic = *slot->topic;
    topic.slots.erase(int32_t{slot->asked.partition});
    if (!topic.slots.empty()) continue;
    name_weight_ -= topic.name.size() / kNameBytesPerPartition;
    topics_.erase(TopicKey(topic.name, topic.id));
  }
}

std::vector<FetchSession::Slot*> FetchSession::PopReady() {
  for (Slot* const slot : ready_) slot->is_ready = false;
  return std::exchange(ready_, {});
}

void FetchSession::MarkReady(Slot& slot) {
  CAIRN_DCHECK_ON(loop_);
  if (slot.is_ready) return;
  slot.is_ready = true;
  ready_.push_back(&slot);
}

void FetchSession::Invalidate() {
  for (Slot* const slot : slots_) {
    slot->topic->refusal.reset();
    slot->target.partition = nullptr;
    if (slot->wait_number == 0) slot->wait = {};
    MarkReady(*slot);
  }
}

void FetchSession::Await(Slot& slot, broker::Partition& partition, Offset end) {
  CAIRN_DCHECK_ON(loop_);
  if (slot.wait_number != 0 && slot.wait_end == end) return;

  CancelWait(slot);
  slot.wait_number = ++last_wait_number_;
  slot.wait_end = end;
  waiting_.emplace(slot.wait_number, &slot);

  slot.wait = partition.AwaitRecords(end, [weak = weak_from_this(), &loop = loop_,
                                           number = slot.wait_number](const absl::Status& status) {
    if (absl::IsCancelled(status)) return;
    loop.Relay([weak, number, status] {
      if (const auto self = weak.lock()) self->OnReady(number, status);
    });
  });
}

void FetchSession::CancelWait(Slot& slot) {
  waiting_.erase(slot.wait_number);
  slot.wait_number = 0;
  slot.wait.Cancel();
}

void FetchSession::OnReady(uint64_t wait_number, const absl::Status& status) {
  CAIRN_DCHECK_ON(loop_);
  const auto wait = waiting_.extract(wait_number);
  if (wait.empty()) return;
  Slot& slot = *wait.mapped();
  CAIRN_DCHECK(slot.wait_number == wait_number, "a partition has one wait");

  slot.wait_number = 0;
  slot.known_end =
      absl::IsUnavailable(status) ? Offset() : std::max(slot.known_end, slot.wait_end + 1);
  if (!status.ok()) {
    // The replica may have been closed.
    slot.target.partition = nullptr;
    // Another node's verdict on the offset is kept for the next read.
    if (!absl::IsOutOfRange(status)) slot.wait = {};
  }

  MarkReady(slot);
  Wake();
}

void FetchSession::AwaitMemory(base::MemoryPool& pool, size_t bytes, const base::PoolUser& user) {
  if (!memory_.empty() || awaits_memory_) return;
  awaits_memory_ = true;

  auto granted = [weak = weak_from_this(), &loop = loop_](base::MemoryPool::Share share) {
    if (weak.expired()) return;
    loop.Post([weak, memory = std::move(share)]() mutable {
      if (const auto self = weak.lock()) self->OnMemory(std::move(memory));
    });
  };

  base::MemoryPool::Share share = pool.Take(bytes, granted, user);
  if (!share.empty()) granted(std::move(share));
}

base::ResponseRoom FetchSession::ReserveRoom(base::MemoryPool& pool, size_t bytes,
                                             const base::PoolUser& user) {
  base::ResponseRoom room = base::TakeResponseRoom(
      pool, user, {.most_bytes = bytes, .speed = speed_, .has_missed_turn = has_missed_turn_},
      std::move(memory_));
  if (!room.is_from_reserve) has_missed_turn_ = false;
  return room;
}

void FetchSession::OnMemory(base::MemoryPool::Share share) {
  CAIRN_DCHECK_ON(loop_);
  if (!awaits_memory_) return;
  awaits_memory_ = false;

  memory_ = std::move(share);
  const uint64_t grant = ++grants_;
  Wake();

  if (memory_.empty()) return;
  has_missed_turn_ = true;
  loop_.PostAfter(kGrantedMemoryNs, [weak = weak_from_this(), grant] {
    const auto self = weak.lock();
    if (self != nullptr && self->grants_ == grant) self->memory_.Release();
  });
}

void FetchSession::Wake() {
  auto wake = std::exchange(wake_, nullptr);
  if (wake != nullptr) wake();
}

void FetchSession::Tick() {
  CAIRN_DCHECK_ON(loop_);
  if (idle_ticks_ == kIdleTicks) Invalidate();
  if (idle_ticks_ <= kIdleTicks) ++idle_ticks_;
}

void FetchSession::Stop() {
  CAIRN_DCHECK_ON(loop_);
  wake_ = nullptr;
  id_ = 0;
  named_slots_.clear();
  named_topics_.clear();
  Remove(std::vector(slots_));
  awaits_memory_ = false;
  memory_.Release();
}

}  // namespace cairn::kafka_rpc
