// What the quotas of a node have done since its start. Thread-safe.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>

#include "cluster/plan/settings/quota.h"

namespace cairn::cluster {

class QuotaCounters {
 public:
  void AddPause(QuotaKey key, int64_t pause_ns) { paused_ns_[IndexOf(key)] += pause_ns; }
  void AddRejection(QuotaKey key) { ++rejections_[IndexOf(key)]; }

  int64_t paused_ns(QuotaKey key) const { return paused_ns_[IndexOf(key)]; }
  uint64_t rejections(QuotaKey key) const { return rejections_[IndexOf(key)]; }

 private:
  static size_t IndexOf(QuotaKey key) { return static_cast<size_t>(key); }

  std::array<std::atomic<int64_t>, kQuotaKeyNames.size()> paused_ns_{};
  std::array<std::atomic<uint64_t>, kQuotaKeyNames.size()> rejections_{};
};

}  // namespace cairn::cluster
