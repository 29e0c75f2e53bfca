#include "base/shared_pool.h"

#include <algorithm>

#include "base/error_info.h"
#include "base/strings.h"

namespace cairn::base {

SharedPool::Lease SharedPool::MakeLease(const std::string& user, size_t amount) {
  return {this, [pool = shared_from_this(), user, amount](void* /*unused*/) {
            pool->Exchange(user, amount, 0);
          }};
}

absl::StatusOr<SharedPool::Lease> SharedPool::Take(const PoolUser& user, size_t amount,
                                                   Claim claim) {
  {
    const MutexLock lock(mutex_);
    amount = std::min(amount, shares_.LargestShare(user));
    if (!shares_.Allows(user, amount, claim)) {
      const std::string holder =
          user.name.empty() ? "anonymous clients hold " : StrCat("user ", user.name, " holds ");
      return MakeError(absl::StatusCode::kResourceExhausted,
                       StrCat("too many ", items_, ": ", holder, shares_.HeldBy(user.name),
                              ", and the rest is in use or reserved for others; try again later"),
                       reason::kOverloaded);
    }
    shares_.Exchange(user.name, 0, amount);
  }
  return MakeLease(user.name, amount);
}

bool SharedPool::Allows(const PoolUser& user, size_t amount, Claim claim) const {
  const MutexLock lock(mutex_);
  return shares_.Allows(user, amount, claim);
}

void SharedPool::Exchange(std::string_view user, size_t returned, size_t taken) {
  const MutexLock lock(mutex_);
  shares_.Exchange(user, returned, taken);
}

SharedPool::Lease SharedPool::Overdraw(const std::string& user, size_t amount) {
  Exchange(user, 0, amount);
  return MakeLease(user, amount);
}

void SharedPool::SetLimit(size_t limit) {
  const MutexLock lock(mutex_);
  shares_.set_limit(limit);
}

size_t SharedPool::used() const {
  const MutexLock lock(mutex_);
  return shares_.used();
}

PoolUsage SharedPool::Usage() const {
  const MutexLock lock(mutex_);
  return shares_.Usage();
}

}  // namespace cairn::base
