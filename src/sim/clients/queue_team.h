// A team that runs a declared queue: it sends delayed jobs, works on them, and pauses, purges and
// redrives the queue. It makes one call at a time, and checks each response.
#pragma once

#include <memory>
#include <set>
#include <string>

#include "sim/workload.h"

namespace cairn::sim {

// Shared by the workload and the client.
struct TeamJobs {
  std::set<std::string> owed;  // the values of committed jobs that are neither accepted nor purged
  bool is_declared = false;
  bool drains = false;  // it resumes, redrives and accepts, although the workload has stopped
};

std::shared_ptr<Client> NewQueueTeam(SimCluster& cluster, Workload& workload, std::string group,
                                     std::shared_ptr<TeamJobs> jobs);

}  // namespace cairn::sim
