#include "base/memory_pool.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <utility>
#include <vector>

namespace cairn::base {
namespace {

using testing::ElementsAre;

TEST(MemoryPoolTest, WhoComesWhenNothingIsLeftWaitsItsTurn) {
  const auto budget = MemoryPool::New(100);
  std::vector<size_t> granted;
  std::vector<MemoryPool::Share> shares;
  const auto take = [&](size_t bytes) {
    return budget->Take(bytes, [&](MemoryPool::Share share) {
      granted.push_back(share.size_bytes());
      shares.push_back(std::move(share));
    });
  };
  MemoryPool::Share first = take(60);
  EXPECT_EQ(first.size_bytes(), 60u);
  EXPECT_EQ(take(90).size_bytes(), 0u);
  EXPECT_EQ(take(10).size_bytes(), 0u) << "there is room for it, but another one came before";
  EXPECT_TRUE(budget->short_of_bytes());

  first.Release();
  EXPECT_THAT(granted, ElementsAre(90u, 10u));
  EXPECT_FALSE(budget->short_of_bytes());
  EXPECT_EQ(take(1).size_bytes(), 0u);
  std::exchange(shares, {}).clear();  // what is granted now goes into the new ones
  EXPECT_THAT(granted, ElementsAre(90u, 10u, 1u));
}

TEST(MemoryPoolTest, AShareGivesBackOnceWhateverIsMoved) {
  const auto budget = MemoryPool::New(10);
  const auto never = [](MemoryPool::Share) { FAIL(); };
  {
    MemoryPool::Share share = budget->Take(10, never);
    MemoryPool::Share other = std::move(share);
    share = std::move(other);
    share.Release();
    share.Release();
  }
  EXPECT_EQ(budget->Take(10, never).size_bytes(), 10u);
}

TEST(MemoryPoolTest, SharesShrinkAsThePoolFillsAndNeverExceedIt) {
  const auto pool = MemoryPool::New(128 << 20);
  std::vector<MemoryPool::Share> shares;
  for (auto share = pool->TakeSome(16 << 20); !share.empty(); share = pool->TakeSome(16 << 20)) {
    shares.push_back(std::move(share));
  }
  EXPECT_EQ(shares.front().size_bytes(), 4u << 20);
  EXPECT_EQ(shares.back().size_bytes(), 64u << 10);
  EXPECT_GT(shares.size(), 150u);
  EXPECT_FALSE(pool->overdrawn());
}

TEST(MemoryPoolTest, AnOverdraftStopsOthersUntilItIsReturned) {
  const auto pool = MemoryPool::New(100);
  MemoryPool::Share large = pool->TakeSome(10);
  large.Resize(300);
  EXPECT_TRUE(pool->overdrawn());
  EXPECT_TRUE(pool->TakeSome(1).empty());
  MemoryPool::Share later;
  EXPECT_TRUE(pool->Take(50, [&](MemoryPool::Share share) { later = std::move(share); }).empty());
  large.Resize(60);
  EXPECT_TRUE(pool->TakeSome(1).empty()) << "it would overtake the waiter";
  large.Resize(50);
  EXPECT_EQ(later.size_bytes(), 50u);
}

TEST(MemoryPoolTest, ARequestBeyondTheLimitGetsTheWholePool) {
  EXPECT_EQ(MemoryPool::New(100)->Take(1000, nullptr).size_bytes(), 100u);
}

TEST(MemoryPoolTest, ManyWaitersThatHaveLeftDoNotExhaustTheStack) {
  const auto pool = MemoryPool::New(1);
  MemoryPool::Share all = pool->TakeSome(1);
  for (int i = 0; i < 200'000; ++i) pool->Take(1, [](MemoryPool::Share /*unused*/) {});
  all.Release();
  EXPECT_EQ(pool->waiting(), 0u);
  EXPECT_EQ(pool->used_bytes(), 0u);
}

TEST(MemoryPoolTest, OtherUsersOvertakeAUserThatWaitsAtItsShare) {
  const auto pool = MemoryPool::New(512);
  MemoryPool::Share all = pool->Take(1000, nullptr, {"bulk"});
  MemoryPool::Share later;
  EXPECT_TRUE(
      pool->Take(1, [&](MemoryPool::Share share) { later = std::move(share); }, {"bulk"}).empty());
  const MemoryPool::Share other = pool->Take(50, nullptr, {"shop"});
  EXPECT_FALSE(other.empty());
  EXPECT_TRUE(pool->short_of_bytes({"bulk"}));
  EXPECT_FALSE(pool->short_of_bytes({"shop"}));
  all.Resize(400);
  EXPECT_TRUE(pool->overdrawn({"bulk"}));
  EXPECT_FALSE(pool->overdrawn({"shop"}));
  all.Release();
  EXPECT_FALSE(later.empty());
}

TEST(MemoryPoolTest, ABusyUserDoesNotStarveALargeRequest) {
  const auto pool = MemoryPool::New(512);
  std::vector<size_t> granted;
  const auto note = [&](MemoryPool::Share share) { granted.push_back(share.size_bytes()); };
  MemoryPool::Share busy = pool->Take(200, nullptr, {"bulk"});
  EXPECT_TRUE(pool->Take(300, note, {"shop"}).empty());
  EXPECT_TRUE(pool->Take(10, note, {"bulk"}).empty());
  EXPECT_FALSE(pool->Take(10, nullptr, {"other"}).empty());
  busy.Release();
  EXPECT_THAT(granted, ElementsAre(300u, 10u));
}

TEST(MemoryPoolTest, SlowClientsWaitForEachOtherAndLeaveAQuarter) {
  const auto pool = MemoryPool::New(100);
  MemoryPool::Share first = pool->TakeForSlow(60, nullptr);
  MemoryPool::Share second;
  EXPECT_TRUE(
      pool->TakeForSlow(70, [&](MemoryPool::Share share) { second = std::move(share); }).empty());
  EXPECT_TRUE(pool->short_of_bytes());
  MemoryPool::Share fast = pool->TryTake(40);
  EXPECT_FALSE(fast.empty());
  first.Release();
  EXPECT_TRUE(second.empty());
  fast.Release();
  EXPECT_EQ(second.size_bytes(), 70u);
  second.Release();
  EXPECT_EQ(pool->TakeForSlow(75, nullptr).size_bytes(), 75u);
}

}  // namespace
}  // namespace cairn::base
