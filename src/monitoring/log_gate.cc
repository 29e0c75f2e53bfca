#include "monitoring/log_gate.h"

#include "env/posix.h"

namespace cairn::monitoring {

int64_t LogGate::Pass() {
  const int64_t now_ns = env::SystemClock().MonotonicNs();
  int64_t open_at_ns = open_at_ns_.load(std::memory_order_relaxed);
  if (now_ns < open_at_ns ||
      !open_at_ns_.compare_exchange_strong(open_at_ns, now_ns + interval_ns_)) {
    held_back_.fetch_add(1, std::memory_order_relaxed);
    return -1;
  }
  return held_back_.exchange(0, std::memory_order_relaxed);
}

}  // namespace cairn::monitoring
