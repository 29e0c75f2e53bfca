#include "base/response_room.h"

#include <gtest/gtest.h>

#include <vector>

namespace cairn::base {
namespace {

TEST(ResponseRoomTest, AnOverdraftLeavesTheReserveAndLargeResponsesLeaveHalfOfThat) {
  const auto pool = MemoryPool::New(128 << 20);
  EXPECT_FALSE(TakeResponseRoom(*pool, {}, {.most_bytes = 1 << 20}).is_from_reserve);
  const MemoryPool::Share others = pool->Overdraw(200 << 20);
  EXPECT_EQ(TakeResponseRoom(*pool, {}, {.most_bytes = 1 << 20, .speed = ClientSpeed::kSlow})
                .share.size_bytes(),
            kSmallResponseBytes);
  std::vector<ResponseRoom> rooms(1'000);
  for (ResponseRoom& room : rooms) room = TakeResponseRoom(*pool, {}, {.most_bytes = 1 << 20});
  EXPECT_GT(rooms[6].share.size_bytes(), 1u << 20);
  EXPECT_EQ(rooms[7].share.size_bytes(), kSmallResponseBytes);
  EXPECT_TRUE(rooms.back().share.empty());
  EXPECT_EQ(pool->reserve().used_bytes(), 16u << 20);
}

TEST(ResponseRoomTest, AMissedTurnOverdrawsThePoolOnlyALittle) {
  const auto pool = MemoryPool::New(128 << 20);
  const ResponseClaim claim{.most_bytes = 1 << 20, .has_missed_turn = true};
  MemoryPool::Share others = pool->Overdraw(135 << 20);
  EXPECT_FALSE(TakeResponseRoom(*pool, {}, claim).is_from_reserve);
  others.Resize(145 << 20);
  EXPECT_TRUE(TakeResponseRoom(*pool, {}, claim).is_from_reserve);
}

TEST(TransferProgressTest, SingleBytesAreNoProgress) {
  TransferProgress progress;
  EXPECT_EQ(progress.Check(1), 1);
  EXPECT_EQ(progress.Check(2), 2);
  EXPECT_EQ(progress.Check(TransferProgress::kLeastBytes), 0);
  EXPECT_EQ(progress.Check(TransferProgress::kLeastBytes + 1), 1);
}

}  // namespace
}  // namespace cairn::base
