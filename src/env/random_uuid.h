// UUIDs from a source of random numbers.
#pragma once

#include <cstdint>

#include "base/uuid.h"
#include "env/random.h"

namespace cairn::env {

// Draws in a fixed order. The order of a call's arguments depends on the compiler and the
// architecture, and a seed must give the same simulation everywhere.
inline base::Uuid RandomUuid(Random& random) {
  const uint64_t second = random.Next();
  return base::Uuid::FromRandom(random.Next(), second);
}

}  // namespace cairn::env
