#include "server/memory_limit.h"

#include <unistd.h>

#include <algorithm>
#include <fstream>
#include <string_view>

namespace cairn::server {
namespace {

// The least that `file` says in the group at `path` below `root`, and in those above it, which may
// leave less. `limit` when none says anything: there is "max", a number beyond every machine, or no
// such file.
uint64_t LeastAbove(const std::string& root, std::string path, const char* file, uint64_t limit) {
  while (true) {
    std::ifstream value(root + path + file);
    uint64_t most = 0;
    if (value >> most) limit = std::min(limit, most);
    const size_t slash = path.rfind('/');
    if (slash == std::string::npos) return limit;
    path.resize(slash);
  }
}

}  // namespace

uint64_t MemoryLimit(const std::string& cgroup_root, const std::string& own_groups) {
  uint64_t limit =
      static_cast<uint64_t>(sysconf(_SC_PHYS_PAGES)) * static_cast<uint64_t>(sysconf(_SC_PAGESIZE));
  // "0::/system.slice/cairn.service" is of version 2, "9:memory:/docker/4f…" of version 1.
  constexpr std::string_view kVersion2 = "0::";
  constexpr std::string_view kMemory = ":memory:";
  std::ifstream groups(own_groups);
  std::string path;  // the root, where there is no such line
  std::string memory_path;
  for (std::string line; std::getline(groups, line);) {
    if (line.starts_with(kVersion2)) path = line.substr(kVersion2.size());
    const size_t memory = line.find(kMemory);
    if (memory != std::string::npos) memory_path = line.substr(memory + kMemory.size());
  }
  limit = LeastAbove(cgroup_root, path, "/memory.max", limit);
  // Above this one, the kernel throttles the process.
  limit = LeastAbove(cgroup_root, path, "/memory.high", limit);
  return LeastAbove(cgroup_root + "/memory", memory_path, "/memory.limit_in_bytes", limit);
}

}  // namespace cairn::server
