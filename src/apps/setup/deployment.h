// Brings the running nodes to the state of a cluster's directory, or says what is left to do.
#pragma once

#include <string>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "apps/output/command_result.h"
#include "apps/setup/cluster_directory.h"

namespace cairn::apps {

struct DeployOptions {
  std::string command;          // copies a node's files and restarts it; "": the operator does
  absl::Duration timeout;       // of each wait
  bool drops_settings = false;  // A node's new cairn.yaml may lack settings that it runs with.
};

// Handles one node at a time, and waits until it uses its files. After a failure it restarts no
// other node, and copies no files that one has rejected. The steps that are left are added to
// `result`, in their order; without any, the nodes of the directory are exactly the members of the
// cluster. Blocking. Errors: those of the directory's files.
absl::Status DeployDirectory(ClusterDirectory& directory, const DeployOptions& options,
                             CommandResult& result);

// Errors: FAILED_PRECONDITION if the files would cost a running node its records, a setting or
// a revocation, or none of the running nodes can be verified.
absl::Status CheckNothingIsLost(ClusterDirectory& directory, const DeployOptions& options);

}  // namespace cairn::apps
