#include "base/response_room.h"

#include <utility>

namespace cairn::base {
namespace {

// Holds the largest batch that producers send by default.
constexpr size_t kFastResponseBytes = (1 << 20) + kSmallResponseBytes;
// Clients that have missed their turn may overdraw the pool by this part of it.
constexpr size_t kMissedTurnDivisor = 8;

}  // namespace

ResponseRoom TakeResponseRoom(MemoryPool& pool, const PoolUser& user, const ResponseClaim& claim,
                              MemoryPool::Share granted) {
  // A first batch may have exceeded its share. No such read begins until that is repaid.
  const size_t slack_bytes = claim.has_missed_turn ? pool.limit_bytes() / kMissedTurnDivisor : 0;
  if (!pool.overdrawn(user, slack_bytes)) {
    if (granted.empty()) granted = pool.TakeSome(claim.most_bytes, user);
    if (granted.empty() && claim.has_missed_turn)
      granted = pool.Overdraw(kAwaitedResponseBytes, user);
    if (!granted.empty()) return {.share = std::move(granted), .slack_bytes = slack_bytes};
  }
  MemoryPool& reserve = pool.reserve();
  ResponseRoom room{.is_from_reserve = true};
  // A client may turn out to be slow, so half of the reserve stays for small responses.
  if (claim.speed == ClientSpeed::kFast &&
      reserve.used_bytes() + kFastResponseBytes <= reserve.limit_bytes() / 2) {
    room.share = reserve.TryTake(kFastResponseBytes, user);
  }
  if (room.share.empty()) room.share = reserve.TryTake(kSmallResponseBytes, user);
  return room;
}

}  // namespace cairn::base
