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

}  // namespace
}  // namespace cairn::base
