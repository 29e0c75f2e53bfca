// LogGate: lets one log line through each second, and counts the others.
#pragma once

#include <atomic>
#include <cstdint>

namespace cairn::monitoring {

// Thread-safe.
class LogGate {
 public:
  explicit LogGate(int64_t interval_ns = 1'000'000'000) : interval_ns_(interval_ns) {}

  // Returns how many lines were held back before this line, or -1 if this line is held back, too.
  int64_t Pass();

 private:
  const int64_t interval_ns_;
  std::atomic<int64_t> open_at_ns_{0};
  std::atomic<int64_t> held_back_{0};
};

}  // namespace cairn::monitoring
