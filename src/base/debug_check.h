// CAIRN_DCHECK: an invariant that tests and the simulator verify, and a production node does not.
//
// Tests use the objects of the release, so the switch is read at run time. While it is off, a check
// costs one load and one predicted branch. Use CAIRN_CHECK if continuing could lose records.
#pragma once

#include <atomic>

#include "base/check.h"

namespace cairn::base {

// True from the start if the environment has CAIRN_DEBUG_CHECKS=1. It orders no other memory, so it
// hides no race from ThreadSanitizer.
extern std::atomic<bool> debug_checks_enabled;

// Both are thread-safe.
inline bool DebugChecksEnabled() { return debug_checks_enabled.load(std::memory_order_relaxed); }
inline void SetDebugChecks(bool enabled) {
  debug_checks_enabled.store(enabled, std::memory_order_relaxed);
}

}  // namespace cairn::base

// As CAIRN_CHECK while debug checks are on. Otherwise `condition` is not evaluated, so it must have
// no side effect. It must hold for any input: it states what the code guarantees.
#define CAIRN_DCHECK(condition, why)                                                     \
  do {                                                                                   \
    if (::cairn::base::DebugChecksEnabled()) [[unlikely]] {                              \
      if (!(condition)) ::cairn::base::CheckFailed(__FILE__, __LINE__, #condition, why); \
    }                                                                                    \
  } while (false)
