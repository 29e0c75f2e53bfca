// StorageQuotas: the bytes that topics and consumer groups may store, by the prefixes of their
// names.
//
// Every second, each node tells the others what it holds. A leader admits a batch by the sum of the
// reports and of its own appends since. So a prefix exceeds its quota by about a second of its
// writes to other nodes. A partition counts once, as its newest leader reports it. Thread-safe.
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
#include "cluster/plan/settings/quota.h"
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

  enum class Append : uint8_t { kRecords, kTombstones };
  // Counts a batch, unless a prefix of the topic has reached its quota. Tombstones may then still
  // double the usage, because they free space. Errors: QuotaExceeded.
  absl::Status AdmitAppend(std::string_view topic, uint64_t bytes,
                           Append append = Append::kRecords);
  // Whether a coordinator may store another group, or more of a running one. Each allows its share
  // of a quota, and running groups some more. Errors: QuotaExceeded.
  absl::Status AdmitGroup(std::string_view group, const GroupMeter& meter,
                          base::Claim claim = base::Claim::kNew);

  // Notes the groups of one of this node's coordinators, for the next report.
  void MeasureGroups(const GroupMeter& meter);
  // The name of a partition's topic; "" if it is deleted or internal.
  using TopicOfGroup = std::function<std::string_view(GroupId group)>;
  // Starts a new second, and returns this node's report. `led` has the partitions that it leads.
  UsageReport Measure(std::span<const UsageReport::Partition> led, const TopicOfGroup& topic_of,
                      int64_t now_ms);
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
    uint64_t own = 0;             // measured on this node for the next report
    uint64_t used_when_full = 0;  // when the limit was reached; 0 below it
  };
  using Prefixes = std::map<std::string, Prefix, std::less<>>;
  struct Report {
    UsageReport usage;
    int64_t at_ms = 0;
  };

  struct Measured {
    UsageReport::Partition partition;
    int64_t at_ms = 0;
  };

  void Note(const UsageReport::Partition& partition, int64_t now_ms) CAIRN_REQUIRES(mutex_);
  // Adds what the nodes have reported to the usage.
  void AddReports(const TopicOfGroup& topic_of, int64_t now_ms) CAIRN_REQUIRES(mutex_);

  QuotaCounters& counters_;
  std::atomic<bool> limits_topics_{false};
  std::atomic<bool> limits_groups_{false};
  mutable base::Mutex mutex_;
  QuotaTable table_ CAIRN_GUARDED_BY(mutex_);
  Prefixes topics_ CAIRN_GUARDED_BY(mutex_);
  Prefixes groups_ CAIRN_GUARDED_BY(mutex_);
  std::map<NodeId, Report> reports_ CAIRN_GUARDED_BY(mutex_);        // of the other nodes
  std::map<GroupId, Measured> partitions_ CAIRN_GUARDED_BY(mutex_);  // of all nodes
};

}  // namespace cairn::cluster
