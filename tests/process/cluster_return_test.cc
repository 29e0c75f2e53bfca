// Nodes that come back otherwise than they went: at another address, empty, twice, or after they
// were removed. A node is its data directory; clients must never be misled by one that forgot it.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <csignal>
#include <filesystem>
#include <string>
#include <vector>

#include "process/await.h"
#include "process/returning_nodes.h"

namespace cairn::testing {
namespace {

using ::testing::AllOf;
using ::testing::HasSubstr;

TEST_F(ReturningNodes, ANodeAtAnotherAddressIsTheSameNode) {
  ASSERT_NO_FATAL_FAILURE(StartThree());
  Produce("before");
  // One after the other, as an orchestrator does: the second one would take the majority along.
  for (size_t node = 0; node < kNodes; ++node) {
    if (node == 1) {
      nodes_[node]->Kill();
    } else {
      Terminate(node);
    }
    Move(node);
    ASSERT_NO_FATAL_FAILURE(StartNode(node));
    ASSERT_TRUE(AwaitAtRest(kNodes)) << Explain();
  }
  Produce("after");
  EXPECT_EQ(Run({"consume", "default"}).out, "before\nafter\n");
}

TEST_F(ReturningNodes, AllNodesAtOtherAddressesAreTheSameCluster) {
  ASSERT_NO_FATAL_FAILURE(StartThree());
  Produce("before");
  for (size_t node = 0; node < kNodes; ++node) nodes_[node]->Kill();
  for (size_t node = 0; node < kNodes; ++node) Move(node);
  ASSERT_NO_FATAL_FAILURE(StartNode(0));
  ASSERT_NO_FATAL_FAILURE(StartNode(1, {"--start-join-addrs", nodes_[0]->address()}));
  ASSERT_NO_FATAL_FAILURE(StartNode(2, {"--start-join-addrs", nodes_[0]->gossip_address()}));
  ASSERT_TRUE(AwaitAtRest(kNodes)) << Explain();
  EXPECT_EQ(Run({"consume", "default"}).out, "before\n");
}

// The first node of the README: it was never told of the others.
TEST_F(ReturningNodes, AFirstNodeThatLostItsDiskJoinsThoseThatKnowItsAddress) {
  ASSERT_NO_FATAL_FAILURE(StartThree());
  Produce("before");
  nodes_[0]->Kill();
  std::filesystem::remove_all(nodes_[0]->data_dir());
  ASSERT_NO_FATAL_FAILURE(StartNode(0));
  Produce("after");
  // The former one is gone, too: its name and address mean one node.
  ASSERT_TRUE(AwaitAtRest(kNodes)) << Explain();
  EXPECT_EQ(Run({"consume", "default"}).out, "before\nafter\n");
}

TEST_F(ReturningNodes, AFreshClusterWithoutRecordsGivesWayToTheOneThatExpectsItsNode) {
  ASSERT_NO_FATAL_FAILURE(StartThree());
  Produce("before");
  for (const auto& node : nodes_) node->Kill();
  // After a power cut one comes back without its disk, and before the others.
  std::filesystem::remove_all(nodes_[0]->data_dir());
  ASSERT_NO_FATAL_FAILURE(StartNode(
      0, {"--bootstrap", "--start-join-addrs", nodes_[1]->address() + "," + nodes_[2]->address()}));
  EXPECT_THAT(nodes_[0]->log(), HasSubstr("formed a cluster"));
  ASSERT_NO_FATAL_FAILURE(StartNode(1));
  ASSERT_NO_FATAL_FAILURE(StartNode(2));
  ASSERT_TRUE(AwaitAtRest(kNodes)) << Explain();
  EXPECT_EQ(Run({"consume", "default"}).out, "before\n");
}

TEST_F(ReturningNodes, AFreshClusterWithRecordsKeepsThemAndSaysSo) {
  ASSERT_NO_FATAL_FAILURE(StartThree());
  for (const auto& node : nodes_) node->Kill();
  std::filesystem::remove_all(nodes_[0]->data_dir());
  ASSERT_NO_FATAL_FAILURE(StartNode(0));
  const std::vector<std::string> alone = {"--addr", nodes_[0]->address()};
  const auto with = [&](std::vector<std::string> arguments) {
    arguments.insert(arguments.end(), alone.begin(), alone.end());
    return Cairn(std::move(arguments));
  };
  ASSERT_EQ(RunCommand(with({"produce", "default"}), "acknowledged\n").exit_code, 0);
  ASSERT_NO_FATAL_FAILURE(StartNode(1));
  ASSERT_NO_FATAL_FAILURE(StartNode(2));
  EXPECT_TRUE(Await([&] {
    return RunCommand(with({"cluster", "why"})).out.find("expects its node 1 at this address") !=
           std::string::npos;
  })) << nodes_[0]->events();
  EXPECT_EQ(RunCommand(with({"consume", "default"})).out, "acknowledged\n");
}

TEST_F(ReturningNodes, OfTwoCopiesOfADirectoryTheLaterOneEnds) {
  ASSERT_NO_FATAL_FAILURE(StartNode(0));
  Terminate(0);
  ServerProcess copy(scratch_ / "copy");
  std::filesystem::copy(nodes_[0]->data_dir(), copy.data_dir(),
                        std::filesystem::copy_options::recursive);
  ASSERT_NO_FATAL_FAILURE(StartNode(0));
  copy.TryStart({}, {"--node-name", "copy", "--start-join-addrs", nodes_[0]->address()});
  EXPECT_EQ(copy.Wait(), 2) << copy.events();
  EXPECT_THAT(copy.log(), AllOf(HasSubstr("copies of the same data directory"),
                                HasSubstr(nodes_[0]->address())));
  Produce("the original goes on");
}

// As when all machines are shut down: nobody is left who could take over.
TEST_F(ReturningNodes, AClusterWhoseNodesAllLeaveOnStopComesBackAsAWhole) {
  const auto start = [&] {
    StartNode(0, {"--leave-on-stop"});
    for (size_t node = 1; node < kNodes; ++node) {
      StartNode(node, {"--leave-on-stop", "--start-join-addrs", nodes_[0]->address()});
    }
    ASSERT_TRUE(AwaitAtRest(kNodes)) << Explain();
  };
  ASSERT_NO_FATAL_FAILURE(start());
  Produce("before");
  for (const auto& node : nodes_) node->Signal(SIGTERM);
  for (const auto& node : nodes_) EXPECT_EQ(node->Wait(), 0) << node->events();
  ASSERT_NO_FATAL_FAILURE(start());
  EXPECT_EQ(Run({"consume", "default"}).out, "before\n");
}

TEST_F(ReturningNodes, TheLastNodeNamesTheOthersAndDoesNotWaitToLeave) {
  ASSERT_NO_FATAL_FAILURE(StartNode(0, {"--leave-on-stop"}));
  for (size_t node = 1; node < kNodes; ++node) {
    ASSERT_NO_FATAL_FAILURE(StartNode(node, {"--start-join-addrs", nodes_[0]->address()}));
  }
  ASSERT_TRUE(AwaitAtRest(kNodes)) << Explain();
  nodes_[1]->Kill();
  nodes_[2]->Kill();
  std::string why;
  EXPECT_TRUE(Await([&] {
    why =
        RunCommand(Cairn({"cluster", "why", "--timeout", "2", "--addr", nodes_[0]->address()})).err;
    return why.contains("have stopped");
  })) << why;
  EXPECT_THAT(why,
              AllOf(HasSubstr("(n2)"), HasSubstr("(n3)"), ::testing::Not(HasSubstr("election"))));
  nodes_[0]->Signal(SIGTERM);
  EXPECT_EQ(nodes_[0]->Wait(), 0) << nodes_[0]->events();
  EXPECT_THAT(nodes_[0]->log(), HasSubstr("the nodes that could take over do not answer"));
}

TEST_F(ReturningNodes, ANodeWithTheVolumeOfAnotherClusterEndsAndNamesBoth) {
  ASSERT_NO_FATAL_FAILURE(StartNode(0));
  ASSERT_NO_FATAL_FAILURE(StartNode(1));
  ASSERT_EQ(RunCommand(Cairn({"topic", "create", "old", "--addr", nodes_[1]->address()})).exit_code,
            0);
  Terminate(1);
  nodes_[1]->TryStart({}, {"--node-name", "n2", "--start-join-addrs", nodes_[0]->address()});
  EXPECT_EQ(nodes_[1]->Wait(), 2) << nodes_[1]->events();
  EXPECT_THAT(nodes_[1]->log(),
              AllOf(HasSubstr("is configured to join " + nodes_[0]->address()), HasSubstr("but ")));
}

TEST_F(ReturningNodes, ANodeThatWasRemovedEndsByItselfAndDoesNotComeBack) {
  ASSERT_NO_FATAL_FAILURE(StartThree());
  ASSERT_EQ(Run({"cluster", "drain", "n3"}).exit_code, 0);
  EXPECT_EQ(nodes_[2]->Wait(), 0) << nodes_[2]->events();
  EXPECT_THAT(nodes_[2]->log(), HasSubstr("was removed from the cluster"));
  ASSERT_TRUE(AwaitAtRest(kNodes - 1)) << Explain();
  nodes_[2]->TryStart({}, {"--node-name", "n3"});
  EXPECT_EQ(nodes_[2]->Wait(), 0) << nodes_[2]->events();
}

}  // namespace
}  // namespace cairn::testing
