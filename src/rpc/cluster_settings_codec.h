// Between cairn.v1's messages for cluster settings and the cluster's types.
#pragma once

#include "absl/status/statusor.h"
#include "cairn/v1/admin.pb.h"
#include "cluster/plan/settings/cluster_settings.h"

namespace cairn::rpc {

// Errors: as cluster::SetByName.
absl::StatusOr<cluster::ChangeSettings> ReadClusterSettings(const v1::AlterClusterRequest& request);
void WriteClusterSettings(const cluster::ClusterSettings& settings, v1::AlterClusterResponse& to);

}  // namespace cairn::rpc
