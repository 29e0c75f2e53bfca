// MemoryPool: how many bytes of requests all connections together may hold.
//
// A connection takes the bytes of a request before it reads it, and gives them back when the
// request is answered. Who comes when nothing is left waits, first come, first served, so that
// large requests get their turn.
#pragma once

#include <cstddef>
#include <deque>
#include <memory>

#include "absl/functional/any_invocable.h"
#include "base/mutex.h"

namespace cairn::base {

// Thread-safe. Shares keep it alive.
class MemoryPool : public std::enable_shared_from_this<MemoryPool> {
 public:
  // Bytes that were taken; its end gives them back. Moved from: nothing.
  class Share {
   public:
    Share() = default;
    // NOLINTNEXTLINE(bugprone-exception-escape): only a failed allocation throws
    ~Share() { Release(); }
    Share(Share&& other) noexcept { *this = std::move(other); }
    Share& operator=(Share&& other) noexcept;

    void Release();
    size_t size_bytes() const { return size_bytes_; }

   private:
    friend class MemoryPool;
    std::shared_ptr<MemoryPool> budget_;
    size_t size_bytes_ = 0;
  };
  using Granted = absl::AnyInvocable<void(Share)>;

  static std::shared_ptr<MemoryPool> New(size_t limit_bytes) {
    return std::shared_ptr<MemoryPool>(new MemoryPool(limit_bytes));
  }

  // The share, when there are so many bytes and nobody waits. Otherwise an empty one, and `granted`
  // is called later, on the thread that gave bytes back; it must not block. `size_bytes` is from 1
  // to the limit.
  Share Take(size_t size_bytes, Granted granted);

  // Whether somebody waits.
  bool short_of_bytes() const;

 private:
  struct Waiter {
    size_t size_bytes;
    Granted granted;
  };

  explicit MemoryPool(size_t limit_bytes) : free_bytes_(limit_bytes), limit_(limit_bytes) {}

  Share MakeShare(size_t size_bytes);
  void GiveBack(size_t size_bytes);

  mutable base::Mutex mutex_;
  size_t free_bytes_ CAIRN_GUARDED_BY(mutex_);
  std::deque<Waiter> waiters_ CAIRN_GUARDED_BY(mutex_);
  const size_t limit_;
};

}  // namespace cairn::base
