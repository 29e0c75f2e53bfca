// StorageQuotas: the bytes that topics and consumer groups may store, by the prefixes of their
// names.
//
// Every second, each node tells the others what it holds. A leader admits a batch by the sum of the
// reports and of its own appends since. So a prefix exceeds its quota by about a second of its
// writes to other nodes. Thread-safe.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "base/mutex.h"
#include "base/pool_shares.h"
#include "base/types.h"
#include "cluster/plan/quota.h"
#include "cluster/quota/quota_counters.h"
#include "cluster/quota/usage_report.h"

namespace cairn::cluster {

class StorageQuotas {
 public:
  // A report that is not repeated within this time is dropped: other nodes lead by then.
  static constexpr int64_t kFreshMs = 10'000;

  // The size of the groups with a prefix, in one coordinator.
  using GroupMeter = std::function<uint64_t(std::string_view prefix)>;

  // `counters` outlives it.
  explicit StorageQuotas(QuotaCounters& counters) : counters_(counters) {}

  void SetTable(const QuotaTable& table);
  bool limits_topics() const { return limits_topics_.load(std::memory_order_relaxed); }
  bool limits_groups() const { return limits_groups_.load(std::memory_order_relaxed); }

  // Counts a batch, unless a prefix of the topic has reached its quota. Errors: QuotaExceeded.
  absl::Status AdmitAppend(std::string_view topic, uint64_t bytes);
  // Whether a coordinator may store another group, or more of a running one. Each allows its share
  // of a quota, and running groups some more. Errors: QuotaExceeded.
  absl::Status AdmitGroup(std::string_view group, const GroupMeter& meter,
                          base::Claim claim = base::Claim::kNew);

  // Notes the groups of one of this node's coordinators, for the next report.
  void MeasureGroups(const GroupMeter& meter);
  // Starts a new second, and returns this node's report. `logs` has the topic and the size of each
  // partition that the node leads.
  UsageReport Measure(std::span<const std::pair<std::string_view, uint64_t>> logs, int64_t now_ms);
  void TakeReport(NodeId from, UsageReport report, int64_t now_ms);

  // For groups, `used` is the size in the fullest coordinator times the number of coordinators.
  struct Usage {
    QuotaEntity entity;
    QuotaKey key = QuotaKey::kStoredBytes;
    double limit = 0;
    uint64_t used = 0;
  };
  std::vector<Usage> usage() const;

 private:
  struct Prefix {
    double limit = 0;
    uint64_t used = 0;
    uint64_t own = 0;  // measured on this node for the next report
  };
  using Prefixes = std::map<std::string, Prefix, std::less<>>;
  struct Report {
    UsageReport usage;
    int64_t at_ms = 0;
  };

  QuotaCounters& counters_;
  std::atomic<bool> limits_topics_{false};
  std::atomic<bool> limits_groups_{false};
  mutable base::Mutex mutex_;
  Prefixes topics_ CAIRN_GUARDED_BY(mutex_);
  Prefixes groups_ CAIRN_GUARDED_BY(mutex_);
  std::map<NodeId, Report> reports_ CAIRN_GUARDED_BY(mutex_);  // of the other nodes
};

}  // namespace cairn::cluster
