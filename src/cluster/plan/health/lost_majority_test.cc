#include "cluster/plan/health/lost_majority.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

#include "base/error_info.h"
#include "cluster/plan/cluster_testing.h"

namespace cairn::cluster {
namespace {

TEST(LostMajorityTest, OnlyVotersCount) {
  const auto three = consensus::Configuration::OfVoters(Ids({1, 2, 3}))
                         .With(NodeId(4), consensus::MemberRole::kStandby);
  EXPECT_THAT(MissingMajority(three, {NodeId(1), NodeId(4)}), testing::IsEmpty());
  EXPECT_EQ(MissingMajority(three, {NodeId(1), NodeId(3), NodeId(4)}), Ids({1, 3}));
  EXPECT_EQ(MissingMajority(consensus::Configuration::OfVoters(Ids({1, 2})), {NodeId(2)}),
            Ids({2}));
}

TEST(LostMajorityTest, NamesTheNodesAndCountsThePartitionsThatHaveStopped) {
  Metadata metadata = TestCluster(3);
  Create(metadata, "replicated", {Ids({1, 2, 3}), Ids({3, 2, 1})}, 3);
  Create(metadata, "single", {Ids({3})}, 1);
  const absl::Status error = LostMajorityError(metadata, Ids({1, 2}), {NodeId(3)});
  EXPECT_THAT(std::string(error.message()),
              testing::AllOf(testing::HasSubstr("node 1 (a) and node 2 (b) do not answer"),
                             testing::HasSubstr("writes to 2 of 3 partitions have stopped"),
                             testing::HasSubstr("cairn cluster recover")));
  EXPECT_EQ(base::GetErrorInfo(error)->reason, base::reason::kNotLeader);
  EXPECT_EQ(base::GetErrorInfo(error)->metadata.at("unreachable_nodes"), "1,2");
}

}  // namespace
}  // namespace cairn::cluster
