#include "consensus/raft/space_shortage.h"

#include <gtest/gtest.h>

#include "base/status_testing.h"

namespace cairn::consensus {
namespace {

TEST(SpaceShortageTest, HeldWorkRejectsProposalsUntilItIsReleased) {
  SpaceShortage space;
  const absl::Status full = absl::ResourceExhaustedError("full");
  EXPECT_TRUE(space.Hold(full, 100));
  EXPECT_FALSE(space.Hold(full, 300));
  EXPECT_TRUE(absl::IsUnavailable(space.Check())) << space.Check();
  EXPECT_EQ(space.HeldWithoutLeaderMs(400), 300);
  space.NoteLeaderHeard(350);
  EXPECT_EQ(space.HeldWithoutLeaderMs(400), 50);

  EXPECT_EQ(space.Release(), full);
  EXPECT_OK(space.Check());
  EXPECT_EQ(space.HeldWithoutLeaderMs(400), 0);
}

TEST(SpaceShortageTest, AFullMajorityRejectsProposalsUnlessTheLogUsesTheReserve) {
  SpaceShortage space;
  SpaceShortage::Quorum quorum{.voters = 3, .full_voters = 2, .commit = {}, .last = {}};
  EXPECT_TRUE(space.JudgeQuorum(quorum, 0));
  EXPECT_FALSE(space.JudgeQuorum(quorum, 1));
  EXPECT_TRUE(space.quorum_lacks_space());

  quorum.uses_reserve = true;
  space.JudgeQuorum(quorum, 2);
  EXPECT_OK(space.Check());
}

TEST(SpaceShortageTest, AFullMinorityMattersOnlyWhileCommitsStall) {
  SpaceShortage space;
  SpaceShortage::Quorum quorum{.voters = 3, .full_voters = 1, .commit = Index(4), .last = Index(9)};
  EXPECT_FALSE(space.JudgeQuorum(quorum, 0));
  EXPECT_FALSE(space.JudgeQuorum(quorum, 999));
  EXPECT_TRUE(space.JudgeQuorum(quorum, 1'000));

  quorum.commit = Index(5);
  space.JudgeQuorum(quorum, 1'001);
  EXPECT_OK(space.Check());
}

}  // namespace
}  // namespace cairn::consensus
