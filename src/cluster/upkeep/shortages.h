// Shortages: the resources that nodes have run out of, such as disk space (calls::Shortage).
// Each node reports to every other node, so that any node can tell operators, even without a
// controller.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>

#include "base/mutex.h"
#include "base/types.h"

namespace cairn::cluster {

inline constexpr size_t kMaxShortageBytes = 20'000;  // longer text is cut

// Thread-safe.
class Shortages {
 public:
  // A node repeats its report every second. A node that is silent this long has stopped, or hangs.
  static constexpr int64_t kFreshMs = 10'000;

  // `what` describes the shortage. Empty: `node` lacks nothing any more.
  void Take(NodeId node, std::string what, int64_t now_ms);
  // The fresh reports that name a problem.
  std::map<NodeId, std::string> Now(int64_t now_ms) const;
  // The time of the node's last report, or INT64_MIN.
  int64_t LastReportMs(NodeId node) const;

 private:
  struct Said {
    std::string what;
    int64_t at_ms = 0;
  };
  mutable base::Mutex mutex_;
  std::map<NodeId, Said> said_ CAIRN_GUARDED_BY(mutex_);
};

}  // namespace cairn::cluster
