// The answer of GET /status.json.
#pragma once

#include <functional>
#include <nlohmann/json_fwd.hpp>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "cluster/membership/gossip_membership.h"
#include "cluster/node/node.h"
#include "cluster/plan/cluster_report.h"
#include "http/health_routes.h"
#include "rpc/admin/log_ranges.h"

namespace cairn::console {

// Limits of an answer, which a browser draws every other second. Omitted rows are counted. A single
// topic is never omitted.
inline constexpr size_t kMaxTopicsShown = 1'000;
inline constexpr size_t kMaxPartitionsShown = 2'000;

enum class TopicOrder : uint8_t { kName, kPartitions, kReplicas, kLag, kState };

// Which topics an answer lists.
struct TopicPage {
  std::string find;     // a part of their names, in any letter case
  bool unwell = false;  // only topics with a partition that lacks a leader or a replica
  size_t skip = 0;      // how many matching topics to skip
  size_t limit = kMaxTopicsShown;
  bool internal = true;                                   // false: omit internal topics
  std::function<bool(const std::string& topic)> may_see;  // empty: all topics
  std::set<std::string> only;                             // empty: all topics
  TopicOrder order = TopicOrder::kName;                   // equal topics are sorted by name
  bool descending = false;
};

struct StatusSources {
  const cluster::Node& node;
  std::string node_name;  // of this node
  std::string topic;      // only this topic and its partitions; "": the whole cluster
  TopicPage page;
  // The controller's report or error. After an error, the answer has only this node's knowledge.
  absl::StatusOr<cluster::ClusterReport> report;
  std::map<NodeId, cluster::GossipObservation> gossip;
  absl::StatusOr<std::vector<cluster::GossipMember>> members;
  std::vector<http::HealthCheck> checks;
  bool with_checks = true;  // false: the caller may not describe the cluster
  int64_t now_ms = 0;       // the wall clock
};

// One object; docs/api.md has its fields.
nlohmann::json StatusJson(const StatusSources& sources);

// The partitions that `status` lists with a leader. Their offsets are null until AddLogRanges.
std::set<rpc::TopicPartition> ListedPartitions(const nlohmann::json& status);
void AddLogRanges(const rpc::LogRanges& ranges, nlohmann::json& status);

}  // namespace cairn::console
