#include "cluster/replicas/compaction_marks.h"

#include <gtest/gtest.h>

namespace cairn::cluster {
namespace {

// A node that leads again remembers the reports from its earlier term.
TEST(EmptyNodesTest, WhatWasSaidUnderEarlierMembersDoesNotCount) {
  const GroupId group(7);
  EmptyNodes nodes;
  nodes.Add(group, Index(3), NodeId(1));
  EXPECT_TRUE(nodes.Has(group, Index(3), NodeId(1)));
  EXPECT_FALSE(nodes.Has(group, Index(5), NodeId(1)));
  EXPECT_FALSE(nodes.Has(group, Index(3), NodeId(2)));
  EXPECT_FALSE(nodes.Has(GroupId(8), Index(3), NodeId(1)));
}

}  // namespace
}  // namespace cairn::cluster
