#include "server/cpu_limit.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <filesystem>
#include <fstream>

#include "env/temporary_directory_testing.h"

namespace cairn::server {
namespace {

TEST(CpuLimitTest, IsTheSmallestQuotaRoundedUp) {
  const env::TemporaryDirectory directory;
  const unsigned allowed = CpuLimit(directory.path(), directory.Join("none"));
  const auto limit = [&] { return CpuLimit(directory.path(), directory.Join("self")); };
  std::filesystem::create_directories(directory.Join("pod/container"));
  std::filesystem::create_directories(directory.Join("cpu"));
  std::ofstream(directory.Join("self")) << "4:cpu,cpuacct:/docker/4f\n0::/pod/container\n";
  std::ofstream(directory.Join("pod/container/cpu.max")) << "max 100000\n";
  EXPECT_EQ(limit(), allowed);
  std::ofstream(directory.Join("pod/cpu.max")) << "150000 100000\n";
  EXPECT_EQ(limit(), std::min(allowed, 2u));
  std::ofstream(directory.Join("cpu/cpu.cfs_quota_us")) << "50000\n";
  std::ofstream(directory.Join("cpu/cpu.cfs_period_us")) << "100000\n";
  EXPECT_EQ(limit(), 1u);
}

}  // namespace
}  // namespace cairn::server
