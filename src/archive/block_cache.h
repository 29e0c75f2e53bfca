// BlockCache: recently downloaded archive records, shared by all partitions of a node.
//
// A download first reserves its memory. Its block is then pinned until a reader has reached the
// block's end, so unread blocks are never evicted; when the cache is full, downloads wait. A pin
// also expires if nobody reads the block. Unpinned blocks are evicted in LRU order.
//
// Thread-safe. Times are monotonic.
#pragma once

#include <cstddef>
#include <cstdint>
#include <list>
#include <map>
#include <memory>
#include <set>
#include <utility>
#include <vector>

#include "base/memory_pool.h"
#include "base/mutex.h"
#include "base/types.h"
#include "log/entry.h"

namespace cairn::archive {

// Consecutive batches of a chain, in one shared buffer.
struct Block {
  Offset first;
  Offset end;
  std::vector<log::Entry> batches;
  size_t bytes = 0;
};

class BlockCache {
 public:
  using ChainId = uint64_t;
  using Room = base::MemoryPool::Share;

  // How long a block stays pinned without a read: while downloads wait, and otherwise.
  static constexpr int64_t kContendedPinMs = 5'000;
  static constexpr int64_t kPinMs = 60'000;

  // It always admits one block, however large.
  explicit BlockCache(size_t max_bytes) : pinned_(base::MemoryPool::New(max_bytes)) {}

  ChainId NewChain();
  // The block that holds the offset, or null.
  std::shared_ptr<const Block> Find(ChainId chain, Offset offset) const;
  // Records the use of a block that Find returned. With `is_finished`, the block is unpinned.
  void NoteRead(ChainId chain, const Block& block, bool is_finished, int64_t now_ms);

  // Counts the chain as active. The more chains are active, the smaller their blocks.
  void NoteReader(ChainId chain, int64_t now_ms);
  // The size for the next download.
  size_t block_bytes() const;
  // The number of small objects that the next block may combine.
  size_t block_objects() const;

  // Room for a block that a reader waits for. As base::MemoryPool::Take.
  Room Reserve(size_t bytes, int64_t now_ms, base::MemoryPool::Granted granted);
  // Room for a block that is read ahead. Empty unless that leaves half of the cache.
  Room ReserveSpare(size_t bytes, int64_t now_ms);
  // Ends the pins that have expired. Call it periodically while a Reserve waits.
  void Expire(int64_t now_ms);

  void Add(ChainId chain, std::shared_ptr<const Block> block, Room room, int64_t now_ms);
  void Drop(ChainId chain);

  uint64_t reads() const;
  size_t bytes() const;  // includes running downloads
  size_t waiting() const { return pinned_->waiting(); }
  // Totals of all blocks ever added.
  uint64_t added_bytes() const;
  uint64_t added_blocks() const;

 private:
  using Key = std::pair<ChainId, Offset>;  // of the first offset
  struct Kept {
    std::shared_ptr<const Block> block;  // shared with readers
    Room pin;                            // empty: it is in unpinned_order_
    int64_t used_ms = 0;
    std::list<Key>::iterator place;
  };
  using Blocks = std::map<Key, Kept>;
  // Returned room may start other downloads, so it is released after the lock.
  using Returned = std::vector<Room>;

  void Unpin(Kept& kept, Returned& returned) CAIRN_REQUIRES(mutex_);
  Blocks::iterator Remove(Blocks::iterator one, Returned& returned) CAIRN_REQUIRES(mutex_);
  void Evict();
  size_t active_readers() const;

  const std::shared_ptr<base::MemoryPool> pinned_;  // and running downloads; shared with them
  mutable base::Mutex mutex_;
  ChainId last_chain_ CAIRN_GUARDED_BY(mutex_) = 0;
  Blocks blocks_ CAIRN_GUARDED_BY(mutex_);
  // The least recently used first.
  std::list<Key> pinned_order_ CAIRN_GUARDED_BY(mutex_);
  std::list<Key> unpinned_order_ CAIRN_GUARDED_BY(mutex_);
  size_t unpinned_bytes_ CAIRN_GUARDED_BY(mutex_) = 0;
  int64_t period_ CAIRN_GUARDED_BY(mutex_) = 0;
  std::set<ChainId> readers_ CAIRN_GUARDED_BY(mutex_);   // in this period
  size_t earlier_readers_ CAIRN_GUARDED_BY(mutex_) = 0;  // in the period before
  uint64_t reads_ CAIRN_GUARDED_BY(mutex_) = 0;
  uint64_t added_blocks_ CAIRN_GUARDED_BY(mutex_) = 0;
  uint64_t added_bytes_ CAIRN_GUARDED_BY(mutex_) = 0;
};

}  // namespace cairn::archive
