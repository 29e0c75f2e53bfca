// How many CPUs the process may use.
#pragma once

#include <string>

namespace cairn::server {

// The smaller of the CPUs in the affinity mask and the cgroup quota (version 2 or 1), rounded up;
// at least 1. The arguments are those of MemoryLimit.
unsigned CpuLimit(const std::string& cgroup_root = "/sys/fs/cgroup",
                  const std::string& own_groups = "/proc/self/cgroup");

}  // namespace cairn::server
