// The simulator's own operators and checks report no finding where the cluster is right.
#include <gtest/gtest.h>

#include <cstdint>
#include <string>

#include "sim/faults.h"
#include "sim/sim_cluster_testing.h"

namespace cairn::sim {
namespace {

using HarnessTest = SimClusterTest;

TEST_F(HarnessTest, ANewNodeWithOutdatedJoinAddressesJoinsAfterTheFaults) {
  Machine& moved = cluster_.machine(2);
  const std::string old_address = moved.address();
  moved.Crash(false);
  moved.SetHost(cluster_.NewHost());
  moved.Boot();
  ASSERT_TRUE(RunUntil([&] { return Settled(); }));

  Machine& added = cluster_.Add({old_address});
  added.Boot();
  const auto has_joined = [&] { return cluster_.Metadata()->metadata.nodes.size() == 4; };
  ASSERT_FALSE(RunUntil(has_joined));

  Faults faults(cluster_, FaultSet());
  faults.Heal();
  EXPECT_TRUE(RunUntil(has_joined));
}

TEST_F(HarnessTest, ADiskKeepsItsSizeUntilItGetsUnlimitedRoom) {
  constexpr uint64_t kDiskBytes = uint64_t{1} << 30;
  Machine& machine = cluster_.machine(1);
  machine.SetDiskSize(kDiskBytes);
  machine.Crash(false);
  machine.Boot();
  machine.SetFreeBytes(0);
  EXPECT_EQ(machine.disk_bytes(), kDiskBytes);

  machine.SetFreeBytes(UINT64_MAX);
  EXPECT_EQ(machine.disk_bytes(), UINT64_MAX);
}

TEST(WorldTest, SlowWorkGetsTimeForAsLongAsItAdvances) {
  constexpr int64_t kLimitMs = 2'000;
  World world(1, false);
  const auto seconds = [&world] { return world.now_ms() / 1'000; };
  const int64_t end = seconds() + 60;
  const auto missing = [&] { return std::string(seconds() < end ? "unfinished" : ""); };

  EXPECT_FALSE(world.RunWhileAdvancing(kLimitMs, missing, [] { return int64_t{0}; }));
  EXPECT_TRUE(world.RunWhileAdvancing(kLimitMs, missing, seconds));
}

}  // namespace
}  // namespace cairn::sim
