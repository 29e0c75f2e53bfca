// The rows of `cairn top`, computed from two consecutive samples of a cluster.
//
// Pure: commands/top.cc asks the cluster, and top_screen.h draws.
#pragma once

#include <cstdint>
#include <map>
#include <nlohmann/json_fwd.hpp>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "cairn/admin.h"
#include "cairn/v1/admin.pb.h"
#include "telemetry/prometheus_parser.h"

namespace cairn::apps {

// The name prefixes of the metrics that a view needs.
std::span<const std::string_view> ViewMetrics();

struct NodeSample {
  double at_s = 0;  // on a monotonic clock
  absl::StatusOr<telemetry::ParsedMetrics> metrics = absl::UnknownError("not asked");
};

struct ClusterSample {
  int64_t time_ms = 0;  // since the Unix epoch
  ClusterInfo cluster;
  absl::StatusOr<std::vector<WaitInfo>> waits = std::vector<WaitInfo>();
  std::map<int32_t, NodeSample> nodes;  // by id
  absl::StatusOr<v1::ListClientsResponse> applications = v1::ListClientsResponse();
};

// Per second. Absent before there are two samples.
struct Rates {
  std::optional<double> in_records, in_bytes;    // acknowledged to producers
  std::optional<double> out_records, out_bytes;  // read for consumers
};

struct NodeRow {
  int32_t id = 0;
  std::string name;
  std::string state;  // "active", "not ready", "draining", "dead", "no answer"
  std::string error;  // why the node has no figures; "" if it has them
  bool controller = false;
  bool well = false;  // answers, and is ready
  double leaders = 0, followers = 0, closed = 0;
  std::optional<double> cpu_percent, memory_bytes, connections;
  // Percentiles between the two samples; absent if nothing was measured.
  std::optional<double> fsync_p99_s, produce_p50_s, produce_p99_s;
  Rates rates;
};

struct TopicRow {
  std::string name;
  size_t partitions = 0;
  size_t without_leader = 0;
  size_t under_replicated = 0;
  std::map<int32_t, size_t> leaders;  // how many partitions each node leads
  double size_bytes = 0;              // one copy: the largest replica of each partition
  double consumers = 0;               // streams that follow the topic
  std::optional<double> lag_records;  // of the slowest consumer in any partition
  Rates rates;
};

struct ConsumerGroupRow {
  std::string name;
  std::string state;  // Kafka's name; "" when no node reports it
  double members = 0;
  size_t partitions = 0;                 // with a committed offset
  std::optional<double> lag_records;     // over partitions with a known end; else absent
  std::map<std::string, double> topics;  // the same by topic
  std::optional<double> read_records;    // committed per second
};

struct ClusterView {
  int64_t time_ms = 0;
  std::string cluster_id;
  int32_t controller = 0;
  std::vector<NodeRow> nodes;            // by id
  std::vector<TopicRow> topics;          // by name
  std::vector<ConsumerGroupRow> groups;  // by name
  v1::ListClientsResponse applications;  // the busiest ones
  std::string applications_error;
  std::vector<WaitInfo> waits;
  std::string waits_error;  // why the cluster's waits are unknown
  size_t partitions = 0;
  size_t under_replicated = 0;
  // True if some partitions have no metrics (--metrics-max-partitions). Rates and sizes omit them.
  bool incomplete = false;
  bool groups_incomplete = false;  // some groups are left out, for the same reason
  Rates rates;
};

// `before` may be null. A counter that has fallen was restarted at 0.
ClusterView MakeView(const ClusterSample* before, const ClusterSample& now);

// The sort order of topics and groups: by name, or by a number, the largest first.
enum class SortKey { kName, kIn, kOut, kSize, kLag };
inline constexpr std::string_view kSortNames[] = {"name", "in", "out", "size", "lag"};
void SortTopics(std::vector<TopicRow>& topics, SortKey key);
// Sorts by lag, by read rate (`out`), or by name.
void SortGroups(std::vector<ConsumerGroupRow>& groups, SortKey key);

// Absent values become null.
nlohmann::ordered_json ToJson(const ClusterView& view);

// The quantile `q` of the values that the histogram has counted since `before`, or nullopt if there
// are none. Interpolates within a bucket, like histogram_quantile of Prometheus.
std::optional<double> QuantileSince(const telemetry::ParsedHistogram* before,
                                    const telemetry::ParsedHistogram& now, double q);

}  // namespace cairn::apps
