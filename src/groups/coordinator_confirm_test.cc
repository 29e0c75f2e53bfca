// Commits without a member, at a coordinator whose metadata may be outdated.
#include <gmock/gmock.h>

#include "groups/coordinator_testing.h"

namespace cairn::groups {
namespace {

class ConfirmedCommitTest : public LoadedCoordinatorTest {
 protected:
  // The result is kUnknown while the commit waits.
  std::shared_ptr<ErrorCode> Send(int64_t position, int32_t epoch = -1, const MemberRef& who = {},
                                  const std::string& topic = "orders") {
    CommittedOffset offset = OffsetIn(topic);
    offset.offset = position;
    offset.epoch = epoch;
    const auto result = std::make_shared<ErrorCode>(ErrorCode::kUnknown);
    coordinator_->Commit("billing", who, {offset}, [result](ErrorCode error) { *result = error; });
    Pass(1);
    return result;
  }
  void RestoreController() {
    topics_.has_controller = true;
    for (auto& done : std::exchange(topics_.unconfirmed, {})) done(topics_.version());
    Pass(1);
  }
};

TEST_F(ConfirmedCommitTest, AResetIsNotAcknowledgedForATopicThatWasReplaced) {
  topics_.has_controller = false;
  const auto of_commit = Send(5);
  const auto of_other_topic = Send(5, -1, {}, "refunds");
  const CommittedOffset stale = OffsetIn("orders");
  ErrorCode of_queue = ErrorCode::kUnknown;
  coordinator_->ResetQueue("jobs", {}, {stale}, /*ignores_workers=*/false,
                           [&of_queue](ErrorCode error) { of_queue = error; });
  // The barrier brings the new topic.
  topics_.Create("orders");
  RestoreController();
  EXPECT_EQ(*of_commit, ErrorCode::kCoordinatorLoading);
  EXPECT_EQ(of_queue, ErrorCode::kCoordinatorLoading);
  EXPECT_EQ(CommitPending(stale), ErrorCode::kCoordinatorLoading);
  EXPECT_EQ(*of_other_topic, ErrorCode::kNone);
  EXPECT_THAT(Stored(), testing::SizeIs(1));

  EXPECT_EQ(*Send(5), ErrorCode::kNone);
}

TEST_F(ConfirmedCommitTest, MembersAndOffsetsWithAKnownEpochDoNotAskTheController) {
  topics_.has_controller = false;
  EXPECT_EQ(*Send(5, MemoryCatalog::kCurrentEpoch), ErrorCode::kNone);
  EXPECT_EQ(*Send(6, -1, Join({"orders"})), ErrorCode::kNone);
  EXPECT_THAT(topics_.unconfirmed, testing::IsEmpty());
}

TEST_F(ConfirmedCommitTest, WithoutAControllerConsumersContinueAndResetsAreRepeated) {
  ASSERT_EQ(*Send(5), ErrorCode::kNone);
  topics_.has_controller = false;
  const auto progress = Send(6);
  EXPECT_EQ(*progress, ErrorCode::kUnknown);
  Pass(TopicBarrier::kWaitMs);
  EXPECT_EQ(*progress, ErrorCode::kNone);

  EXPECT_EQ(*Send(7), ErrorCode::kNone) << "only the first commit waits";
  EXPECT_EQ(*Send(0), ErrorCode::kCoordinatorLoading);
  EXPECT_EQ(*Send(9, -1, {}, "refunds"), ErrorCode::kCoordinatorLoading);
  EXPECT_EQ(topics_.unconfirmed.size(), 1u);

  RestoreController();
  EXPECT_EQ(*Send(0), ErrorCode::kNone);
}

TEST_F(ConfirmedCommitTest, AConfirmationThatBeganEarlierDoesNotCoverACommit) {
  topics_.has_controller = false;
  const auto first = Send(5);
  const auto second = Send(6);
  std::exchange(topics_.unconfirmed, {}).at(0)(topics_.version());
  Pass(1);
  EXPECT_EQ(*first, ErrorCode::kNone);
  EXPECT_EQ(*second, ErrorCode::kUnknown);

  coordinator_->End();
  EXPECT_EQ(*second, ErrorCode::kNotCoordinator);
}

}  // namespace
}  // namespace cairn::groups
