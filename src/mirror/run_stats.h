// RunStats: the state of a running mirror, for its progress line and its metrics. Values.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/status.h"

namespace cairn::mirror {

struct TopicStats {
  std::string topic;
  uint64_t partitions = 0;
  uint64_t checked_partitions = 0;  // compared with the source at least once
  uint64_t stopped_partitions = 0;
  uint64_t lag_offsets = 0;
  int64_t lag_ms = 0;  // since the mirror last had everything that the source had
  uint64_t passed_offsets = 0;
  uint64_t records = 0;
  uint64_t bytes = 0;
  uint64_t lost_offsets = 0;
  // Whether the topic needs more work to reach the ends that the source had at the start.
  bool is_catching_up = false;
  absl::Status error = {};  // of the topic or of its first stopped partition
};

struct RunStats {
  bool clusters_reachable = false;  // at the last refresh of the topics
  int64_t groups_lag_ms = 0;        // since the offsets of all groups were last copied
  int64_t access_lag_ms = 0;        // since users, ACLs and quotas have been due to be copied
  std::vector<TopicStats> topics;
};

// The Prometheus text format. docs/ops/mirror.md describes the metrics.
std::string MetricsText(const RunStats& stats);

}  // namespace cairn::mirror
