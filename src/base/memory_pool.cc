#include "base/memory_pool.h"

#include <utility>

#include "base/check.h"

namespace cairn::base {
namespace {

// TakeSome gives this part of the free bytes, so that a hundred slow users leave 4 % of the pool.
constexpr size_t kFreeDivisor = 32;
// Smaller shares would cost more in round trips than they save.
constexpr size_t kLeastShareBytes = 64 << 10;
// Slow clients leave this part of a pool.
constexpr size_t kFastDivisor = 4;

PoolUser WithWholePoolIfUnnamed(const PoolUser& user) {
  return {.name = user.name, .privileged = user.privileged || user.name.empty()};
}

}  // namespace

// NOLINTNEXTLINE(bugprone-exception-escape): only a failed allocation throws, and ends the process
MemoryPool::Share& MemoryPool::Share::operator=(Share&& other) noexcept {
  if (this != &other) {
    Release();
    pool_ = std::move(other.pool_);
    user_ = std::move(other.user_);
    size_bytes_ = std::exchange(other.size_bytes_, 0);
    slow_part_ = std::move(other.slow_part_);
  }
  return *this;
}

void MemoryPool::Share::Release() {
  if (const auto pool = std::exchange(pool_, nullptr)) {
    pool->Exchange(user_, std::exchange(size_bytes_, 0), 0);
  }
  slow_part_.reset();
}

void MemoryPool::Share::Resize(size_t size_bytes) {
  CAIRN_CHECK(pool_ != nullptr, "a share that changes its size has a pool");
  pool_->Exchange(user_, std::exchange(size_bytes_, size_bytes), size_bytes);
}

std::shared_ptr<MemoryPool> MemoryPool::New(size_t limit_bytes) {
  const auto make = [](size_t bytes) {
    return std::shared_ptr<MemoryPool>(new MemoryPool(std::max<size_t>(bytes, 1)));
  };
  auto pool = make(limit_bytes);
  pool->reserve_ = make(limit_bytes / kReserveDivisor);
  pool->slow_ = make(limit_bytes - limit_bytes / kFastDivisor);
  return pool;
}

MemoryPool::Share MemoryPool::MakeShare(const std::string& user, size_t size_bytes) {
  Share share;
  share.pool_ = shared_from_this();
  share.user_ = user;
  share.size_bytes_ = size_bytes;
  return share;
}

uint64_t MemoryPool::FirstStarving() const {
  uint64_t first = UINT64_MAX;
  for (const auto& [user, queue] : waiters_) {
    if (shares_.HeldBy(user) == 0) first = std::min(first, queue.front().arrival);
  }
  return first;
}

// Busy users would otherwise keep a large request of an idle user waiting forever.
bool MemoryPool::MayTake(const PoolUser& user, size_t size_bytes, bool overtakes_starving) const {
  if (overtakes_starving && !user.privileged && shares_.HeldBy(user.name) > 0) return false;
  return shares_.Allows(WithWholePoolIfUnnamed(user), size_bytes);
}

bool MemoryPool::TakeNow(const PoolUser& user, size_t size_bytes) {
  if (waiters_.contains(user.name) || !MayTake(user, size_bytes, FirstStarving() != UINT64_MAX)) {
    return false;
  }
  shares_.Exchange(user.name, 0, size_bytes);
  return true;
}

MemoryPool::Share MemoryPool::Take(size_t size_bytes, Granted granted, const PoolUser& user) {
  CAIRN_CHECK(size_bytes > 0, "an empty share means that the caller waits");
  const base::MutexLock lock(mutex_);
  size_bytes = std::min(size_bytes, shares_.LargestShare(WithWholePoolIfUnnamed(user)));
  if (TakeNow(user, size_bytes)) return MakeShare(user.name, size_bytes);
  waiters_[user.name].push_back({size_bytes, std::move(granted), user, ++arrivals_});
  return {};
}

MemoryPool::Share MemoryPool::TakeForSlow(size_t size_bytes, Granted granted,
                                          const PoolUser& user) {
  const auto done = std::make_shared<Granted>(std::move(granted));  // either wait may call it
  const auto take = [self = shared_from_this(), size_bytes, done, user](Share slow_part) {
    const auto part = std::make_shared<Share>(std::move(slow_part));
    Share share = self->Take(
        size_bytes,
        [part, done](Share later) {
          later.slow_part_ = part;
          (*done)(std::move(later));
        },
        user);
    if (!share.empty()) share.slow_part_ = part;
    return share;
  };
  Share admitted = slow_->Take(
      size_bytes,
      [take, done](Share later) {
        if (Share share = take(std::move(later)); !share.empty()) (*done)(std::move(share));
      },
      user);
  return admitted.empty() ? Share() : take(std::move(admitted));
}

MemoryPool::Share MemoryPool::TryTake(size_t size_bytes, const PoolUser& user) {
  const base::MutexLock lock(mutex_);
  return TakeNow(user, size_bytes) ? MakeShare(user.name, size_bytes) : Share();
}

MemoryPool::Share MemoryPool::TakeSome(size_t most_bytes, const PoolUser& user) {
  const PoolUser taker = WithWholePoolIfUnnamed(user);
  const base::MutexLock lock(mutex_);
  const size_t least = std::min(kLeastShareBytes, shares_.LargestShare(taker));
  const size_t size_bytes =
      std::min(most_bytes, std::max(shares_.LeftFor(taker) / kFreeDivisor, least));
  return TakeNow(user, size_bytes) ? MakeShare(user.name, size_bytes) : Share();
}

MemoryPool::Share MemoryPool::Overdraw(size_t size_bytes, const PoolUser& user) {
  const base::MutexLock lock(mutex_);
  shares_.Exchange(user.name, 0, size_bytes);
  return MakeShare(user.name, size_bytes);
}

void MemoryPool::DropWaiting() {
  if (slow_ != nullptr) slow_->DropWaiting();
  if (reserve_ != nullptr) reserve_->DropWaiting();
  decltype(waiters_) dropped;  // destroyed without the lock, because they may hold shares
  const base::MutexLock lock(mutex_);
  dropped.swap(waiters_);
}

bool MemoryPool::short_of_bytes(const PoolUser& user) const {
  if (slow_ != nullptr && slow_->short_of_bytes(user)) return true;
  const base::MutexLock lock(mutex_);
  if (user.name.empty()) return !waiters_.empty();
  size_t least = SIZE_MAX;
  for (const auto& [other, queue] : waiters_) least = std::min(least, shares_.HeldBy(other));
  return least <= shares_.HeldBy(user.name);
}

bool MemoryPool::overdrawn(const PoolUser& user, size_t slack_bytes) const {
  const auto exceeds = [slack_bytes](size_t used, size_t limit) {
    return used > limit && used - limit > slack_bytes;
  };
  const base::MutexLock lock(mutex_);
  return exceeds(shares_.used(), limit_) ||
         exceeds(shares_.HeldBy(user.name), shares_.LargestShare(WithWholePoolIfUnnamed(user)));
}

PoolUsage MemoryPool::Usage() const {
  const base::MutexLock lock(mutex_);
  return shares_.Usage();
}

size_t MemoryPool::waiting() const {
  size_t count = slow_ != nullptr ? slow_->waiting() : 0;
  const base::MutexLock lock(mutex_);
  for (const auto& [user, queue] : waiters_) count += queue.size();
  return count;
}

size_t MemoryPool::used_bytes() const {
  const base::MutexLock lock(mutex_);
  return shares_.used();
}

void MemoryPool::Exchange(const std::string& user, size_t returned_bytes, size_t taken_bytes) {
  {
    const base::MutexLock lock(mutex_);
    shares_.Exchange(user, returned_bytes, taken_bytes);
    // A waiter that has left returns its share within its callback, which must not recurse.
    if (waiters_.empty() || std::exchange(serving_, true)) return;
  }
  while (std::optional<Waiter> next = NextServed()) {
    next->granted(MakeShare(next->user.name, next->size_bytes));
  }
}

std::optional<MemoryPool::Waiter> MemoryPool::NextServed() {
  const base::MutexLock lock(mutex_);
  const uint64_t starving = FirstStarving();
  std::deque<Waiter>* first = nullptr;
  for (auto& [user, queue] : waiters_) {
    const Waiter& head = queue.front();
    if (first != nullptr && first->front().arrival < head.arrival) continue;
    if (MayTake(head.user, head.size_bytes, head.arrival > starving)) first = &queue;
  }
  serving_ = first != nullptr;
  if (first == nullptr) return std::nullopt;
  Waiter next = std::move(first->front());
  first->pop_front();
  if (first->empty()) waiters_.erase(next.user.name);
  shares_.Exchange(next.user.name, 0, next.size_bytes);
  return next;
}

}  // namespace cairn::base
