#include "archive/block_cache.h"

#include <algorithm>

#include "archive/concurrent_requests.h"

namespace cairn::archive {
namespace {

// A store takes tens of milliseconds for a request, so large blocks are faster. The smallest is
// what a Kafka consumer takes of a partition at once.
constexpr size_t kLargestBlockBytes = 4 << 20;
constexpr size_t kSmallestBlockBytes = 1 << 20;
constexpr int64_t kReaderPeriodMs = 10'000;
// Keeps the store's connections busy without a long queue.
constexpr size_t kRequestsOfAllReaders = 4 * kConcurrentRequests;

}  // namespace

BlockCache::ChainId BlockCache::NewChain() {
  const base::MutexLock lock(mutex_);
  return ++last_chain_;
}

std::shared_ptr<const Block> BlockCache::Find(ChainId chain, Offset offset) const {
  const base::MutexLock lock(mutex_);
  auto found = blocks_.upper_bound({chain, offset});
  if (found == blocks_.begin()) return nullptr;
  const auto& [key, kept] = *--found;
  return key.first == chain && offset < kept.block->end ? kept.block : nullptr;
}

void BlockCache::NoteRead(ChainId chain, const Block& block, bool is_finished, int64_t now_ms) {
  {
    Returned returned;
    const base::MutexLock lock(mutex_);
    ++reads_;
    const auto found = blocks_.find({chain, block.first});
    if (found == blocks_.end()) return;
    Kept& kept = found->second;
    kept.used_ms = now_ms;
    if (is_finished) Unpin(kept, returned);
    std::list<Key>& order = kept.pin.empty() ? unpinned_order_ : pinned_order_;
    order.splice(order.end(), order, kept.place);
  }
  if (is_finished) Evict();  // a waiting download may have taken its room
}

void BlockCache::NoteReader(ChainId chain, int64_t now_ms) {
  const base::MutexLock lock(mutex_);
  if (const int64_t period = now_ms / kReaderPeriodMs; period > period_) {
    earlier_readers_ = period == period_ + 1 ? readers_.size() : 0;
    readers_.clear();
    period_ = period;
  }
  readers_.insert(chain);
}

size_t BlockCache::active_readers() const {
  const base::MutexLock lock(mutex_);
  return std::max({readers_.size(), earlier_readers_, size_t{1}});
}

size_t BlockCache::block_bytes() const {
  return std::clamp(pinned_->limit_bytes() / 2 / active_readers(), kSmallestBlockBytes,
                    kLargestBlockBytes);
}

size_t BlockCache::block_objects() const {
  return std::clamp(kRequestsOfAllReaders / active_readers(), size_t{1}, kConcurrentRequests);
}

BlockCache::Room BlockCache::Reserve(size_t bytes, int64_t now_ms,
                                     base::MemoryPool::Granted granted) {
  Room room = pinned_->Take(bytes, std::move(granted));
  Expire(now_ms);
  return room;
}

BlockCache::Room BlockCache::ReserveSpare(size_t bytes, int64_t now_ms) {
  Expire(now_ms);
  const size_t used_bytes = pinned_->used_bytes();
  if (used_bytes > 0 && (waiting() > 0 || used_bytes + bytes > pinned_->limit_bytes() / 2)) {
    return {};
  }
  Room room = pinned_->Overdraw(bytes);
  Evict();
  return room;
}

void BlockCache::Expire(int64_t now_ms) {
  const int64_t before_ms = now_ms - (waiting() > 0 ? kContendedPinMs : kPinMs);
  {
    Returned returned;
    const base::MutexLock lock(mutex_);
    while (!pinned_order_.empty() && blocks_.at(pinned_order_.front()).used_ms <= before_ms) {
      Unpin(blocks_.at(pinned_order_.front()), returned);
    }
  }
  Evict();
}

void BlockCache::Add(ChainId chain, std::shared_ptr<const Block> block, Room room, int64_t now_ms) {
  room.Resize(block->bytes);
  {
    Returned returned;
    const base::MutexLock lock(mutex_);
    const Key key{chain, block->first};
    // Find looks at one block only, so a block within this one would hide the rest of it.
    for (auto next = blocks_.lower_bound(key);
         next != blocks_.end() && next->first.first == chain &&
         (next->first == key || next->second.block->end <= block->end);) {
      next = Remove(next, returned);
    }
    ++added_blocks_;
    added_bytes_ += block->bytes;
    blocks_.emplace(key, Kept{.block = std::move(block),
                              .pin = std::move(room),
                              .used_ms = now_ms,
                              .place = pinned_order_.insert(pinned_order_.end(), key)});
  }
  Evict();
}

void BlockCache::Drop(ChainId chain) {
  Returned returned;
  const base::MutexLock lock(mutex_);
  auto next = blocks_.lower_bound({chain, Offset()});
  while (next != blocks_.end() && next->first.first == chain) next = Remove(next, returned);
}

void BlockCache::Unpin(Kept& kept, Returned& returned) {
  if (kept.pin.empty()) return;
  returned.push_back(std::exchange(kept.pin, Room()));
  unpinned_order_.splice(unpinned_order_.end(), pinned_order_, kept.place);
  unpinned_bytes_ += kept.block->bytes;
}

BlockCache::Blocks::iterator BlockCache::Remove(Blocks::iterator one, Returned& returned) {
  Unpin(one->second, returned);
  unpinned_bytes_ -= one->second.block->bytes;
  unpinned_order_.erase(one->second.place);
  return blocks_.erase(one);
}

void BlockCache::Evict() {
  Returned none;
  const base::MutexLock lock(mutex_);
  const size_t pinned_bytes = pinned_->used_bytes();
  while (!unpinned_order_.empty() && pinned_bytes + unpinned_bytes_ > pinned_->limit_bytes()) {
    Remove(blocks_.find(unpinned_order_.front()), none);
  }
}

uint64_t BlockCache::reads() const {
  const base::MutexLock lock(mutex_);
  return reads_;
}

size_t BlockCache::bytes() const {
  const base::MutexLock lock(mutex_);
  return pinned_->used_bytes() + unpinned_bytes_;
}

uint64_t BlockCache::added_bytes() const {
  const base::MutexLock lock(mutex_);
  return added_bytes_;
}

uint64_t BlockCache::added_blocks() const {
  const base::MutexLock lock(mutex_);
  return added_blocks_;
}

}  // namespace cairn::archive
