// PoolShares: the rule by which users divide a pool of a fixed size (docs/adr/0058).
//
// A sixteenth of the pool is reserved. A user may hold three quarters of what the other users leave
// of the rest, so the next user finds room. Anonymous clients cannot be told apart, and may hold
// all of the rest. Privileged users may hold the whole pool.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>

#include "base/pool_user.h"

namespace cairn::base {

enum class Claim : uint8_t {
  kNew,
  // For work that was admitted earlier, such as the commit of a known group. It may exceed the
  // share, and use half of the reserve.
  kRunning,
};

struct PoolUsage {
  double used_ratio = 0;
  // The user that holds most, and the used part of its share. Anonymous clients count as "".
  std::string top_user = {};
  double share_ratio = 0;
};

// A pool as monitoring sees it. Thread-safe.
class Pool {
 public:
  virtual ~Pool() = default;
  virtual PoolUsage Usage() const = 0;
};

// Thread-compatible.
class PoolShares {
 public:
  explicit PoolShares(size_t limit) : limit_(limit) {}

  // A user that holds nothing gets any amount that is free outside the reserve.
  bool Allows(const PoolUser& user, size_t amount, Claim claim = Claim::kNew) const;
  // The unused part of the user's share.
  size_t LeftFor(const PoolUser& user, Claim claim = Claim::kNew) const;
  // The share of a user that is alone; at least 1.
  size_t LargestShare(const PoolUser& user) const;

  // Records a change of what the user holds, even beyond its share.
  void Exchange(std::string_view user, size_t returned, size_t taken);

  size_t HeldBy(std::string_view user) const;
  size_t used() const { return used_; }
  void set_limit(size_t limit) { limit_ = limit; }
  // Linear in the number of users.
  PoolUsage Usage() const;

 private:
  size_t Reserve() const;
  size_t ShareOf(const PoolUser& user, size_t held_by_others, Claim claim) const;

  size_t limit_;
  size_t used_ = 0;
  size_t anonymous_ = 0;
  std::map<std::string, size_t, std::less<>> held_;  // by the named users that hold something
};

}  // namespace cairn::base
