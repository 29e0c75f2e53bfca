// MemoryPool: the bytes that one kind of work may hold on a node (docs/adr/0050).
//
// A user takes a share before it allocates, and keeps the share as long as the memory. When nothing
// is left, users wait in the order of their arrival, so that large shares get their turn. A named
// client is also held to its part of the pool (pool_shares.h), and other clients overtake it while
// it waits for that. Work without a name may use the whole pool.
//
// Slow clients hold their shares for long. So a pool has a reserve for small messages, and a limit
// for slow uploads (docs/adr/0064).
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "absl/functional/any_invocable.h"
#include "base/mutex.h"
#include "base/pool_shares.h"

namespace cairn::base {

// Thread-safe. Shares keep it alive.
class MemoryPool final : public Pool, public std::enable_shared_from_this<MemoryPool> {
 public:
  // Bytes that were taken; its destructor returns them. Empty after a move.
  class Share {
   public:
    Share() = default;
    // NOLINTNEXTLINE(bugprone-exception-escape): only a failed allocation throws
    ~Share() { Release(); }
    Share(Share&& other) noexcept { *this = std::move(other); }
    Share& operator=(Share&& other) noexcept;

    void Release();
    // Changes it to the size that was actually used, which may overdraw the pool. Requires a share
    // that came from a pool.
    void Resize(size_t size_bytes);
    size_t size_bytes() const { return size_bytes_; }
    bool empty() const { return size_bytes_ == 0; }

   private:
    friend class MemoryPool;
    std::shared_ptr<MemoryPool> pool_;
    std::string user_;
    size_t size_bytes_ = 0;
    std::shared_ptr<void> slow_part_;  // of TakeForSlow
  };
  using Granted = absl::AnyInvocable<void(Share)>;

  static constexpr size_t kReserveDivisor = 8;

  static std::shared_ptr<MemoryPool> New(size_t limit_bytes);
  // A further pool of an eighth of this size, which no overdraft of this one affects. It has no
  // reserve itself.
  MemoryPool& reserve() const { return *reserve_; }

  // Returns the share if the bytes are free and nobody waits. Otherwise it returns an empty one,
  // and calls `granted` later, on the thread that returns bytes; it must not block. A request
  // beyond the user's largest part gets that part. `size_bytes` is not 0.
  Share Take(size_t size_bytes, Granted granted, const PoolUser& user = {});
  // As Take, but such shares together leave a quarter of the pool to others. Not of a reserve.
  Share TakeForSlow(size_t size_bytes, Granted granted, const PoolUser& user = {});
  // Empty where Take would wait.
  Share TryTake(size_t size_bytes, const PoolUser& user = {});
  // For work that can do with less: up to `most_bytes`, and less as the pool fills, so that later
  // users get some, too. Empty if the pool is full or somebody waits.
  Share TakeSome(size_t most_bytes, const PoolUser& user = {});
  // For memory that is in use already. It succeeds even beyond the limit.
  Share Overdraw(size_t size_bytes, const PoolUser& user = {});

  // Drops the waiting callbacks without calling them.
  void DropWaiting();

  // Whether `user` holds up a waiter: one of its own, or of a user that holds less. Without a name,
  // any waiter counts.
  bool short_of_bytes(const PoolUser& user = {}) const;
  // Whether the pool, or the user's largest part of it, is exceeded by more than `slack_bytes`.
  bool overdrawn(const PoolUser& user = {}, size_t slack_bytes = 0) const;
  PoolUsage Usage() const override;
  size_t waiting() const;
  size_t used_bytes() const;
  size_t limit_bytes() const { return limit_; }

 private:
  struct Waiter {
    size_t size_bytes;
    Granted granted;
    PoolUser user;
    uint64_t arrival;
  };

  explicit MemoryPool(size_t limit_bytes) : limit_(limit_bytes), shares_(limit_bytes) {}
  Share MakeShare(const std::string& user, size_t size_bytes);
  void Exchange(const std::string& user, size_t returned_bytes, size_t taken_bytes);
  std::optional<Waiter> NextServed();
  // Takes the bytes, unless they are not free or are due to a waiter.
  bool TakeNow(const PoolUser& user, size_t size_bytes) CAIRN_REQUIRES(mutex_);
  // The arrival of the first waiter whose user holds nothing; UINT64_MAX if there is none.
  uint64_t FirstStarving() const CAIRN_REQUIRES(mutex_);
  bool MayTake(const PoolUser& user, size_t size_bytes, bool overtakes_starving) const
      CAIRN_REQUIRES(mutex_);

  const size_t limit_;
  // Set by New, and shared with their shares. The second counts bytes that this pool counts, too.
  std::shared_ptr<MemoryPool> reserve_;
  std::shared_ptr<MemoryPool> slow_;
  mutable base::Mutex mutex_;
  PoolShares shares_ CAIRN_GUARDED_BY(mutex_);
  uint64_t arrivals_ CAIRN_GUARDED_BY(mutex_) = 0;
  bool serving_ CAIRN_GUARDED_BY(mutex_) = false;  // a thread calls the waiters
  // By user. No queue is empty.
  std::map<std::string, std::deque<Waiter>> waiters_ CAIRN_GUARDED_BY(mutex_);
};

}  // namespace cairn::base
