// ClusterReport: what the controller knows of the cluster beside the metadata, for operators. Also
// the answer to calls::Explain, as JSON.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "base/types.h"
#include "cluster/plan/health/partition_totals.h"
#include "cluster/plan/observed.h"
#include "cluster/plan/reconcile.h"

namespace cairn::cluster {

// Groups in a report; those of more are left out, to stay within one frame of a peer's call.
inline constexpr size_t kMaxGroupsInClusterReport = 20'000;

struct ClusterReport {
  NodeId controller;              // who says this
  std::vector<NodeId> reachable;  // that answer it
  // The groups that have a leader (LiveViewOf), as it reports them. Without times.
  std::map<GroupId, GroupView> groups;
  std::vector<Wait> waits;
  std::optional<PartitionTotals> totals = {};  // releases before 0.5 neither send nor accept them
  // The receiver runs a release before 0.4, which rejects the newer fields of members.
  bool legacy_format = false;
};

std::string Encode(const ClusterReport& report);
// Errors: INVALID_ARGUMENT for what Encode does not write.
absl::StatusOr<ClusterReport> DecodeClusterReport(std::string_view text);

}  // namespace cairn::cluster
