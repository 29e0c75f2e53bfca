#include "base/pool_shares.h"

#include <algorithm>

#include "base/check.h"

namespace cairn::base {
namespace {

constexpr size_t kReserveDivisor = 16;
// The part of its room that a user leaves to later users.
constexpr size_t kNewClaimDivisor = 4;
constexpr size_t kRunningClaimDivisor = 8;

size_t RestOf(size_t whole, size_t part) { return whole - std::min(whole, part); }
size_t DivideRounding(size_t value, size_t divisor) {
  return value / divisor + (value % divisor >= divisor / 2 ? 1 : 0);
}
double RatioOf(size_t part, size_t whole) {
  return static_cast<double>(part) / static_cast<double>(std::max({whole, part, size_t{1}}));
}

}  // namespace

size_t PoolShares::Reserve() const { return DivideRounding(limit_, kReserveDivisor); }

size_t PoolShares::ShareOf(const PoolUser& user, size_t held_by_others, Claim claim) const {
  if (user.privileged) return RestOf(limit_, held_by_others);
  const bool is_new = claim == Claim::kNew;
  const size_t room = RestOf(limit_ - (is_new ? Reserve() : Reserve() / 2), held_by_others);
  if (user.name.empty()) return room;
  return room - DivideRounding(room, is_new ? kNewClaimDivisor : kRunningClaimDivisor);
}

size_t PoolShares::LeftFor(const PoolUser& user, Claim claim) const {
  const size_t held = HeldBy(user.name);
  return RestOf(ShareOf(user, used_ - held, claim), held);
}

bool PoolShares::Allows(const PoolUser& user, size_t amount, Claim claim) const {
  return amount <= LeftFor(user, claim) ||
         (HeldBy(user.name) == 0 && amount <= RestOf(limit_ - Reserve(), used_));
}

size_t PoolShares::LargestShare(const PoolUser& user) const {
  return std::max<size_t>(ShareOf(user, 0, Claim::kNew), 1);
}

void PoolShares::Exchange(std::string_view user, size_t returned, size_t taken) {
  if (returned == taken) return;
  used_ = used_ - returned + taken;
  if (user.empty()) {
    anonymous_ = anonymous_ - returned + taken;
    return;
  }
  auto held = held_.find(user);
  if (held == held_.end()) held = held_.emplace(user, 0).first;
  CAIRN_CHECK(held->second >= returned, "a user returns only what it holds");
  held->second = held->second - returned + taken;
  if (held->second == 0) held_.erase(held);
}

size_t PoolShares::HeldBy(std::string_view user) const {
  if (user.empty()) return anonymous_;
  const auto held = held_.find(user);
  return held == held_.end() ? 0 : held->second;
}

PoolUsage PoolShares::Usage() const {
  PoolUser top;
  size_t most = anonymous_;
  for (const auto& [name, held] : held_) {
    if (held <= most) continue;
    top.name = name;
    most = held;
  }
  return {.used_ratio = RatioOf(used_, limit_),
          .top_user = top.name,
          .share_ratio = RatioOf(most, ShareOf(top, used_ - most, Claim::kNew))};
}

}  // namespace cairn::base
