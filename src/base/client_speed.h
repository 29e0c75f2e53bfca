// How all protocols tell fast, slow and stalled clients apart (docs/adr/0064).
#pragma once

#include <cstddef>
#include <cstdint>

namespace cairn::base {

enum class ClientSpeed : uint8_t { kFast, kSlow };

// A transfer is slow if it has taken over 100 ms, at less than 1 MB/s.
constexpr ClientSpeed SpeedOf(size_t bytes, int64_t duration_ns) {
  constexpr int64_t kBriefNs = 100'000'000;
  constexpr int64_t kSlowNsPerByte = 1'000;
  return duration_ns > kBriefNs && duration_ns / kSlowNsPerByte > static_cast<int64_t>(bytes)
             ? ClientSpeed::kSlow
             : ClientSpeed::kFast;
}

// Counts the periodic checks at which a transfer has not advanced. A value.
class TransferProgress {
 public:
  // Less is no progress, or a client could hold its memory forever with a byte at a time.
  static constexpr uint64_t kLeastBytes = 16 << 10;
  // With a check each second: a client loses its memory after this many, if others wait for it.
  static constexpr int kStalledChecks = 10;

  // A new transfer begins.
  void Restart() { idle_checks_ = 0; }
  // `total_bytes` counts all transfers so far. Returns the checks since the last progress.
  int Check(uint64_t total_bytes) {
    if (total_bytes < total_bytes_ + kLeastBytes) return ++idle_checks_;
    total_bytes_ = total_bytes;
    return idle_checks_ = 0;
  }

 private:
  uint64_t total_bytes_ = 0;
  int idle_checks_ = 0;
};

}  // namespace cairn::base
