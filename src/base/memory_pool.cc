#include "base/memory_pool.h"

#include <utility>
#include <vector>

#include "base/check.h"

namespace cairn::base {

// NOLINTNEXTLINE(bugprone-exception-escape): only a failed allocation throws, and ends the process
MemoryPool::Share& MemoryPool::Share::operator=(Share&& other) noexcept {
  if (this != &other) {
    Release();
    budget_ = std::move(other.budget_);
    size_bytes_ = std::exchange(other.size_bytes_, 0);
  }
  return *this;
}

void MemoryPool::Share::Release() {
  if (const auto budget = std::exchange(budget_, nullptr)) {
    budget->GiveBack(std::exchange(size_bytes_, 0));
  }
}

MemoryPool::Share MemoryPool::MakeShare(size_t size_bytes) {
  Share share;
  share.budget_ = shared_from_this();
  share.size_bytes_ = size_bytes;
  return share;
}

MemoryPool::Share MemoryPool::Take(size_t size_bytes, Granted granted) {
  CAIRN_CHECK(size_bytes > 0 && size_bytes <= limit_, "a share that can be granted");
  const base::MutexLock lock(mutex_);
  if (waiters_.empty() && free_bytes_ >= size_bytes) {
    free_bytes_ -= size_bytes;
    return MakeShare(size_bytes);
  }
  waiters_.push_back({size_bytes, std::move(granted)});
  return {};
}

bool MemoryPool::short_of_bytes() const {
  const base::MutexLock lock(mutex_);
  return !waiters_.empty();
}

void MemoryPool::GiveBack(size_t size_bytes) {
  std::vector<Waiter> served;
  {
    const base::MutexLock lock(mutex_);
    free_bytes_ += size_bytes;
    while (!waiters_.empty() && waiters_.front().size_bytes <= free_bytes_) {
      free_bytes_ -= waiters_.front().size_bytes;
      served.push_back(std::move(waiters_.front()));
      waiters_.pop_front();
    }
  }
  for (Waiter& waiter : served) waiter.granted(MakeShare(waiter.size_bytes));
}

}  // namespace cairn::base
