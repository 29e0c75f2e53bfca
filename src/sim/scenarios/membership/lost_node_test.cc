// Clients ask every node that they are told of, and some wait half a minute for one that is gone.
#include <gtest/gtest.h>

#include "sim/sim_cluster_testing.h"

namespace cairn::sim {
namespace {

class LostNodeTest : public SimClusterTest {
 protected:
  bool OthersName(NodeId node) {
    return cluster_.machine(0).node().Answers(node) || cluster_.machine(1).node().Answers(node);
  }

  // How long the others still name a node that dies, and then is there again.
  int64_t NamedMsAfterDeath(bool silent) {
    Machine& machine = cluster_.machine(2);
    const NodeId node = machine.node().id();
    EXPECT_TRUE(OthersName(node));
    const int64_t died_ns = world_.clock.MonotonicNs();
    machine.Crash(silent);
    EXPECT_TRUE(RunUntil([&] { return !OthersName(node); }));
    const int64_t named_ms = (world_.clock.MonotonicNs() - died_ns) / kMs;
    machine.Boot();
    EXPECT_TRUE(RunUntil([&] { return Settled() && OthersName(node); }));
    return named_ms;
  }
};

TEST_F(LostNodeTest, ClientsAreNotSentToAKilledProcess) {
  EXPECT_LE(NamedMsAfterDeath(false), 500);
}

TEST_F(LostNodeTest, NorToASilentMachine) { EXPECT_LE(NamedMsAfterDeath(true), 4'000); }

}  // namespace
}  // namespace cairn::sim
