// The timeouts that applications give to the library, of which some stand for "no limit".
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>

namespace cairn::client {

// 30 years, which every clock can add without an overflow.
inline constexpr int64_t kLongestTimeoutMs = int64_t{30} * 365 * 24 * 3600 * 1000;

inline std::chrono::milliseconds BoundedTimeout(int64_t timeout_ms) {
  return std::chrono::milliseconds(std::clamp(timeout_ms, -kLongestTimeoutMs, kLongestTimeoutMs));
}

// A negative timeout never ends.
inline std::chrono::steady_clock::time_point DeadlineAfter(int64_t timeout_ms) {
  if (timeout_ms < 0) return std::chrono::steady_clock::time_point::max();
  return std::chrono::steady_clock::now() + BoundedTimeout(timeout_ms);
}

}  // namespace cairn::client
