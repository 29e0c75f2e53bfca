#include "cluster/plan/identity/node_argument.h"

#include <gtest/gtest.h>

namespace cairn::cluster {
namespace {

TEST(NodeArgumentTest, IsTheNameOfTheNode) {
  EXPECT_EQ(NodeArgument({{1, "node-3"}, {3, "node-1"}}, 3), "node-1");
}

// A wiped node returns under its old name, and commands then select the new node by it.
TEST(NodeArgumentTest, IsTheIdIfSeveralNodesHaveTheName) {
  EXPECT_EQ(NodeArgument({{1, "a"}, {2, "b"}, {4, "b"}}, 2), "2");
}

TEST(NodeArgumentTest, IsTheIdIfTheNameWouldBeReadAsAnIdOrAFlag) {
  EXPECT_EQ(NodeArgument({{1, "2"}, {2, "1"}}, 1), "1");
  EXPECT_EQ(NodeArgument({{1, "--yes"}}, 1), "1");
}

TEST(NodeArgumentTest, IsTheIdIfTheNameIsUnknown) {
  EXPECT_EQ(NodeArgument({{1, "a"}}, 2), "2");
  EXPECT_EQ(NodeArgument({{1, ""}}, 1), "1");
}

}  // namespace
}  // namespace cairn::cluster
