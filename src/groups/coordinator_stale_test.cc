// Commits that name a topic which was deleted and created again.
#include <gmock/gmock.h>

#include "groups/coordinator_testing.h"

namespace cairn::groups {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;

class StaleOffsetTest : public LoadedCoordinatorTest {
 protected:
  ErrorCode Check(const std::string& topic, const MemberRef& who, int32_t epoch = -1) {
    CommittedOffset offset = OffsetIn(topic);
    offset.epoch = epoch;
    return coordinator_->CheckTopicOf(offset, "billing", who);
  }
};

TEST_F(StaleOffsetTest, AClassicMemberCommitsForTheNewTopicAfterItsRebalance) {
  MemberRef member = Join({"orders", "refunds"});
  topics_.Create("orders");
  EXPECT_EQ(Check("orders", member), ErrorCode::kIllegalGeneration);
  EXPECT_EQ(coordinator_->Describe("billing").state, "PreparingRebalance");
  EXPECT_EQ(Check("refunds", member), ErrorCode::kNone);

  member = Join({"orders", "refunds"}, member);
  EXPECT_EQ(Check("orders", member), ErrorCode::kNone);
  EXPECT_EQ(Check("orders", member, MemoryCatalog::kEarlierEpoch), ErrorCode::kIllegalGeneration);
}

TEST_F(StaleOffsetTest, AMemberOfTheNewProtocolCommitsForTheNewTopicOnceItIsAssigned) {
  MemberRef member{.member = "a", .generation = kJoins};
  Beat(member, {.topics = {{"orders"}}});
  topics_.Create("orders");
  EXPECT_EQ(Check("orders", member), ErrorCode::kUnknownMember);
  EXPECT_EQ(Check("refunds", member), ErrorCode::kNone);

  ASSERT_EQ(Beat(member, {}).assigned, Places());
  EXPECT_EQ(Check("orders", member), ErrorCode::kUnknownMember) << "while it revokes";

  Beat(member, {.owned = Places()});
  EXPECT_EQ(Check("orders", member), ErrorCode::kNone);
  EXPECT_EQ(Check("orders", member, MemoryCatalog::kEarlierEpoch), ErrorCode::kUnknownMember);
}

TEST_F(StaleOffsetTest, FormerMembersDoNotAffectAReset) {
  ASSERT_EQ(coordinator_->Leave("billing", Join({"orders"})), ErrorCode::kNone);
  topics_.Create("orders");
  EXPECT_EQ(Check("orders", {}), ErrorCode::kNone);
  EXPECT_EQ(Check("orders", {}, MemoryCatalog::kEarlierEpoch), ErrorCode::kNone);

  CommittedOffset stale = OffsetIn("orders");
  stale.epoch = MemoryCatalog::kEarlierEpoch;
  EXPECT_EQ(CommitPending(stale), ErrorCode::kIllegalGeneration);
  EXPECT_EQ(CommitPending(OffsetIn("orders")), ErrorCode::kNone);
  EndTransaction(true);
  EXPECT_THAT(Stored(), ElementsAre("orders/0"));
}

TEST_F(StaleOffsetTest, ATransactionWithAStaleOffsetIsToldToAbort) {
  const MemberRef member = Join({"orders"});
  topics_.Create("orders");
  EXPECT_EQ(CommitPending(OffsetIn("orders"), member), ErrorCode::kIllegalGeneration);
  EndTransaction(true);
  EXPECT_THAT(Stored(), IsEmpty());
}

}  // namespace
}  // namespace cairn::groups
