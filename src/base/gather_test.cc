#include "base/gather.h"

#include <gtest/gtest.h>

#include <functional>
#include <thread>
#include <vector>

namespace cairn::base {
namespace {

class GatherTest : public testing::Test {
 protected:
  Gather<int>::Done Record() {
    return [this](int sum) { sums_.push_back(sum); };
  }
  static void Add(int& sum, int part) { sum += part; }

  std::vector<int> sums_;
};

TEST_F(GatherTest, FinishesWithoutParts) {
  { const Gather<int> sum(Record(), 7); }
  EXPECT_EQ(sums_, std::vector{7});
}

TEST_F(GatherTest, APartThatFinishesAtOnceDoesNotEndTheGathering) {
  std::function<void(int)> late;
  {
    const Gather<int> sum(Record());
    sum.Part(Add)(1);
    late = sum.Part(Add);
  }
  EXPECT_TRUE(sums_.empty());
  late(2);
  EXPECT_EQ(sums_, std::vector{3});
}

TEST_F(GatherTest, ADroppedPartNeverYieldsAnIncompleteResult) {
  {
    const Gather<int> sum(Record());
    sum.Part(Add)(1);
    sum.Part(Add);
  }
  EXPECT_TRUE(sums_.empty());
}

TEST_F(GatherTest, PartsMayFinishOnAnyThread) {
  {
    std::vector<std::jthread> threads;
    threads.reserve(16);
    const Gather<int> sum(Record());
    for (int i = 0; i < 16; ++i) threads.emplace_back([part = sum.Part(Add)] { part(1); });
  }
  EXPECT_EQ(sums_, std::vector{16});
}

}  // namespace
}  // namespace cairn::base
