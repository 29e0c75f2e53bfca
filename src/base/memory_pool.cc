#include "base/memory_pool.h"

#include <utility>

#include "base/check.h"

namespace cairn::base {
namespace {

// TakeSome gives this part of the free bytes, so that a hundred slow users leave 4 % of the pool.
constexpr size_t kFreeDivisor = 32;
// Smaller shares would cost more in round trips than they save.
constexpr size_t kLeastShareBytes = 64 << 10;

}  // namespace

// NOLINTNEXTLINE(bugprone-exception-escape): only a failed allocation throws, and ends the process
MemoryPool::Share& MemoryPool::Share::operator=(Share&& other) noexcept {
  if (this != &other) {
    Release();
    pool_ = std::move(other.pool_);
    size_bytes_ = std::exchange(other.size_bytes_, 0);
  }
  return *this;
}

void MemoryPool::Share::Release() {
  if (const auto pool = std::exchange(pool_, nullptr)) {
    pool->Exchange(std::exchange(size_bytes_, 0), 0);
  }
}

void MemoryPool::Share::Resize(size_t size_bytes) {
  CAIRN_CHECK(pool_ != nullptr, "a share that changes its size has a pool");
  pool_->Exchange(std::exchange(size_bytes_, size_bytes), size_bytes);
}

MemoryPool::Share MemoryPool::MakeShare(size_t size_bytes) {
  Share share;
  share.pool_ = shared_from_this();
  share.size_bytes_ = size_bytes;
  return share;
}

MemoryPool::Share MemoryPool::Take(size_t size_bytes, Granted granted) {
  CAIRN_CHECK(size_bytes > 0, "an empty share means that the caller waits");
  size_bytes = std::min(size_bytes, limit_);
  const base::MutexLock lock(mutex_);
  if (waiters_.empty() && size_bytes <= FreeBytes()) {
    used_ += size_bytes;
    return MakeShare(size_bytes);
  }
  waiters_.push_back({size_bytes, std::move(granted)});
  return {};
}

MemoryPool::Share MemoryPool::TakeSome(size_t most_bytes) {
  const base::MutexLock lock(mutex_);
  const size_t least = std::min(kLeastShareBytes, limit_);
  const size_t size_bytes = std::min(most_bytes, std::max(FreeBytes() / kFreeDivisor, least));
  if (!waiters_.empty() || size_bytes > FreeBytes()) return {};
  used_ += size_bytes;
  return MakeShare(size_bytes);
}

MemoryPool::Share MemoryPool::Overdraw(size_t size_bytes) {
  const base::MutexLock lock(mutex_);
  used_ += size_bytes;
  return MakeShare(size_bytes);
}

void MemoryPool::DropWaiting() {
  std::deque<Waiter> dropped;  // destroyed without the lock, because they may hold shares
  const base::MutexLock lock(mutex_);
  dropped.swap(waiters_);
}

size_t MemoryPool::waiting() const {
  const base::MutexLock lock(mutex_);
  return waiters_.size();
}

size_t MemoryPool::used_bytes() const {
  const base::MutexLock lock(mutex_);
  return used_;
}

void MemoryPool::Exchange(size_t returned_bytes, size_t taken_bytes) {
  {
    const base::MutexLock lock(mutex_);
    used_ = used_ - returned_bytes + taken_bytes;
    // A waiter that has left returns its share within its callback, which must not recurse.
    if (waiters_.empty() || std::exchange(serving_, true)) return;
  }
  while (std::optional<Waiter> next = NextServed()) next->granted(MakeShare(next->size_bytes));
}

std::optional<MemoryPool::Waiter> MemoryPool::NextServed() {
  const base::MutexLock lock(mutex_);
  serving_ = !waiters_.empty() && waiters_.front().size_bytes <= FreeBytes();
  if (!serving_) return std::nullopt;
  Waiter next = std::move(waiters_.front());
  waiters_.pop_front();
  used_ += next.size_bytes;
  return next;
}

}  // namespace cairn::base
