// SharedPool: a pool that rejects a user beyond its share. MemoryPool lets the user wait instead.
#pragma once

#include <cstddef>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "absl/status/statusor.h"
#include "base/mutex.h"
#include "base/pool_shares.h"

namespace cairn::base {

// Thread-safe. Leases keep it alive.
class SharedPool final : public Pool, public std::enable_shared_from_this<SharedPool> {
 public:
  // Its amount is returned when the last copy is destroyed.
  using Lease = std::shared_ptr<void>;

  // `items` names the content in errors, such as "connections".
  static std::shared_ptr<SharedPool> New(std::string items, size_t limit) {
    return std::shared_ptr<SharedPool>(new SharedPool(std::move(items), limit));
  }

  // An amount beyond the largest share counts as that share. The lease is never null. Errors:
  // RESOURCE_EXHAUSTED with OVERLOADED.
  absl::StatusOr<Lease> Take(const PoolUser& user, size_t amount = 1, Claim claim = Claim::kNew);

  // For stored state, which counts whether it fits or not. As those of PoolShares.
  bool Allows(const PoolUser& user, size_t amount, Claim claim) const;
  void Exchange(std::string_view user, size_t returned, size_t taken);
  Lease Overdraw(const std::string& user, size_t amount);

  void SetLimit(size_t limit);
  size_t used() const;
  PoolUsage Usage() const override;

 private:
  SharedPool(std::string items, size_t limit) : items_(std::move(items)), shares_(limit) {}
  Lease MakeLease(const std::string& user, size_t amount);

  const std::string items_;
  mutable Mutex mutex_;
  PoolShares shares_ CAIRN_GUARDED_BY(mutex_);
};

}  // namespace cairn::base
