#include "consensus/raft/follower_backlog.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <string>

namespace cairn::consensus {
namespace {

class FollowerBacklogTest : public testing::Test {
 protected:
  static constexpr int64_t kNowNs = 1'000'000'000;

  FollowerBacklogTest() { budget_.NoteCommit(1'000'000, kNowNs); }

  // Each entry fills a step.
  StoreEntries Receive(uint64_t first, uint64_t count, bool may_wait) {
    AppendEntries append;
    append.may_wait = may_wait;
    for (uint64_t index = first; index < first + count; ++index) {
      append.entries.push_back(log::MakeControlEntry(
          log::EntryKind::kBarrier, std::string(1 << 20, 'x'), Index(index), Term(1), Offset(), 0));
    }
    backlog_.NoteMessage(append);
    return {.first = Index(first), .entries = append.entries};
  }

  log::BulkBudget budget_;
  FollowerBacklog backlog_;
};

TEST_F(FollowerBacklogTest, EntriesThatACommitNeedsAreNotDelayed) {
  EXPECT_FALSE(backlog_.Delays(Receive(1, 1, /*may_wait=*/false), Index()));
  EXPECT_TRUE(backlog_.Delays(Receive(1, 1, /*may_wait=*/true), Index()));
}

TEST_F(FollowerBacklogTest, LaterEntriesLeaveAfterTheBacklog) {
  backlog_.Add(Receive(1, 2, /*may_wait=*/true), budget_, kNowNs);
  const StoreEntries later = Receive(3, 1, /*may_wait=*/false);
  ASSERT_TRUE(backlog_.Delays(later, Index()));
  backlog_.Add(later, budget_, kNowNs);
  EXPECT_FALSE(backlog_.TakeDue(kNowNs).has_value());

  for (uint64_t index = 1; index <= 3; ++index) {
    const auto step = backlog_.TakeDue(INT64_MAX);
    ASSERT_TRUE(step.has_value());
    EXPECT_EQ(step->store.first, Index(index));
    EXPECT_EQ(step->is_backlog, index < 3);
  }
}

TEST_F(FollowerBacklogTest, EntriesThatReplaceOthersAreNotDelayed) {
  EXPECT_FALSE(backlog_.Delays(Receive(5, 1, /*may_wait=*/true), Index(5)));
  backlog_.Add(Receive(6, 2, /*may_wait=*/true), budget_, kNowNs);
  EXPECT_FALSE(backlog_.Delays(Receive(7, 1, /*may_wait=*/true), Index(5)));
}

TEST_F(FollowerBacklogTest, OneTimerRunsAtATime) {
  EXPECT_FALSE(backlog_.StartTimer().has_value());
  backlog_.Add(Receive(1, 1, /*may_wait=*/true), budget_, kNowNs);
  EXPECT_GT(backlog_.StartTimer().value_or(0), kNowNs);
  EXPECT_FALSE(backlog_.StartTimer().has_value());
  backlog_.OnTimer();
  EXPECT_TRUE(backlog_.StartTimer().has_value());
}

}  // namespace
}  // namespace cairn::consensus
