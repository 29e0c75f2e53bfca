#include "server/cpu_limit.h"

#include <sched.h>

#include <algorithm>
#include <cstdint>
#include <fstream>
#include <thread>

namespace cairn::server {
namespace {

int64_t CpusOfAffinity() {
  cpu_set_t mask;
  // Fails on machines with more CPUs than the mask holds.
  if (sched_getaffinity(0, sizeof(mask), &mask) == 0) return CPU_COUNT(&mask);
  return std::thread::hardware_concurrency();
}

// Applies the quotas of the cgroup at `path` and of its ancestors. "max" and -1 mean no quota.
int64_t ApplyCpuQuotas(const std::string& root, std::string path, int64_t cpus) {
  while (true) {
    int64_t quota = 0;
    int64_t period = 0;
    if (std::ifstream both(root + path + "/cpu.max"); !(both >> quota >> period)) {
      std::ifstream quota_file(root + path + "/cpu.cfs_quota_us");
      std::ifstream period_file(root + path + "/cpu.cfs_period_us");
      if (!(quota_file >> quota && period_file >> period)) quota = 0;
    }
    if (quota > 0 && period > 0) cpus = std::min(cpus, (quota - 1) / period + 1);
    const size_t slash = path.rfind('/');
    if (slash == std::string::npos) return cpus;
    path.resize(slash);
  }
}

}  // namespace

unsigned CpuLimit(const std::string& cgroup_root, const std::string& own_groups) {
  // "0::/system.slice/cairn.service" is of version 2, "4:cpu,cpuacct:/docker/4f" of version 1.
  std::ifstream groups(own_groups);
  std::string path;
  std::string cpu_path;
  for (std::string line; std::getline(groups, line);) {
    const size_t first = line.find(':');
    const size_t second = line.find(':', first + 1);
    if (second == std::string::npos) continue;
    const std::string controllers = "," + line.substr(first + 1, second - first - 1) + ",";
    if (controllers == ",,") path = line.substr(second + 1);
    if (controllers.contains(",cpu,")) cpu_path = line.substr(second + 1);
  }
  int64_t cpus = ApplyCpuQuotas(cgroup_root, path, CpusOfAffinity());
  cpus = ApplyCpuQuotas(cgroup_root + "/cpu", cpu_path, cpus);
  return static_cast<unsigned>(std::max<int64_t>(cpus, 1));
}

}  // namespace cairn::server
