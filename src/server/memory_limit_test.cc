#include "server/memory_limit.h"

#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>

#include "env/temporary_directory_testing.h"

namespace cairn::server {
namespace {

TEST(MemoryLimitTest, IsTheLeastOfTheMachineAndTheGroupsAbove) {
  const env::TemporaryDirectory directory;
  const uint64_t machine = MemoryLimit(directory.path(), directory.Join("none"));
  EXPECT_GT(machine, uint64_t{64} << 20);
  std::filesystem::create_directories(directory.Join("pod/container"));
  std::ofstream(directory.Join("self")) << "0::/pod/container\n";
  std::ofstream(directory.Join("pod/container/memory.max")) << "max\n";
  EXPECT_EQ(MemoryLimit(directory.path(), directory.Join("self")), machine);
  std::ofstream(directory.Join("pod/memory.max")) << "50000000\n";
  EXPECT_EQ(MemoryLimit(directory.path(), directory.Join("self")), 50'000'000u);
  std::ofstream(directory.Join("pod/container/memory.high")) << "40000000\n";
  EXPECT_EQ(MemoryLimit(directory.path(), directory.Join("self")), 40'000'000u);
}

// The group's path is that of the machine, and the container sees only its own as the root.
TEST(MemoryLimitTest, KnowsTheGroupsOfOlderSystems) {
  const env::TemporaryDirectory directory;
  std::filesystem::create_directories(directory.Join("memory"));
  std::ofstream(directory.Join("self")) << "10:cpu,cpuacct:/docker/4f\n9:memory:/docker/4f\n";
  std::ofstream(directory.Join("memory/memory.limit_in_bytes")) << "60000000\n";
  EXPECT_EQ(MemoryLimit(directory.path(), directory.Join("self")), 60'000'000u);
}

}  // namespace
}  // namespace cairn::server
