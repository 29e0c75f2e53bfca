// The memory for one read on behalf of a client, in any protocol (docs/adr/0064).
#pragma once

#include <cstddef>

#include "base/client_speed.h"
#include "base/memory_pool.h"

namespace cairn::base {

// What a read gets that had to wait: little, so that the others soon get their turn.
inline constexpr size_t kAwaitedResponseBytes = 256 << 10;
// The kernel takes this much at once, so even a slow client does not hold it.
inline constexpr size_t kSmallResponseBytes = 64 << 10;

struct ResponseClaim {
  size_t most_bytes = 0;
  ClientSpeed speed = ClientSpeed::kFast;  // of the client's last large response
  // The client has waited for the pool, and could not use its share when that was granted.
  bool has_missed_turn = false;
};

struct ResponseRoom {
  MemoryPool::Share share = {};  // empty: the client has to wait for the pool
  // Otherwise the first batch may exceed the share.
  bool is_from_reserve = false;
  size_t slack_bytes = 0;  // the overdraft of the pool up to which the read may begin
};

// Never waits. `granted` is the result of an earlier wait for `pool`, or empty. Thread-safe.
ResponseRoom TakeResponseRoom(MemoryPool& pool, const PoolUser& user, const ResponseClaim& claim,
                              MemoryPool::Share granted = {});

}  // namespace cairn::base
