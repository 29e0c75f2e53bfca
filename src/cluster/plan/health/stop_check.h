// Whether a node may be stopped now, as for an upgrade: without it, every partition must still take
// records.
//
// Pure, and of little: the controller's report and what clients are told of it both have what it
// takes.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "base/types.h"
#include "cluster/plan/cluster_report.h"
#include "cluster/plan/identity/node_text.h"
#include "cluster/plan/metadata.h"

namespace cairn::cluster {

// Begins the line by which a node reports files that its next start would reject.
inline constexpr std::string_view kRestartTrouble = "it could not restart: ";

struct Voter {
  NodeId node;
  bool keeps_up = false;  // GroupView::KeepsUp
};
struct VotingGroup {
  std::string name;  // "partition orders/2"
  bool led = false;
  std::vector<Voter> voters;
  std::vector<NodeId> replicas = {};  // where it should be; without a leader, no more is known
};

struct StopCheck {
  // Why it has to wait, a line for each cause; empty: it may be stopped.
  std::vector<std::string> reasons;
  // What stops with the node whenever that is, because too few replicas are wanted.
  std::vector<std::string> losses;
};

// The nodes in `stopping` count as stopped. Groups without a replica on `node` do not count.
StopCheck CheckStop(const std::vector<VotingGroup>& groups, NodeId node,
                    const std::vector<NodeId>& stopping = {},
                    const NodeNamer& name = WithoutNames());

// FAILED_PRECONDITION with the reasons, if there are any. `node` is a NodeText.
absl::Status StopError(const StopCheck& check, std::string_view node);

// The members whose stop leases have not expired.
std::vector<NodeId> NodesWithStopLeases(const Metadata& metadata, int64_t wall_ms);

// Group 0 and all partitions, as the controller knows them.
std::vector<VotingGroup> VotingGroups(const Metadata& metadata, const ClusterReport& report);

}  // namespace cairn::cluster
