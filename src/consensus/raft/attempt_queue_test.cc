#include "consensus/raft/attempt_queue.h"

#include <gtest/gtest.h>

#include <string>

#include "env/sim/sim_clock.h"
#include "env/sim/sim_executor.h"

namespace cairn::consensus {
namespace {

class AttemptQueueTest : public testing::Test {
 protected:
  AttemptQueue::Ticket Enter(char name,
                             AttemptQueue::Priority priority = AttemptQueue::Priority::kNormal) {
    return queue_.Enter(priority, [this, name] { called_ += name; });
  }
  void Leave(AttemptQueue::Ticket ticket) {
    queue_.Leave(ticket);
    loop_.RunFor(1);
  }

  env::SimClock clock_;
  env::SimExecutor loop_{clock_};
  AttemptQueue queue_{loop_, 1};
  std::string called_;
};

TEST_F(AttemptQueueTest, AnAttemptThatEndsAdmitsTheNext) {
  const auto first = Enter('a');
  const auto second = Enter('b');
  Enter('c');
  EXPECT_TRUE(queue_.IsAdmitted(first));
  EXPECT_FALSE(queue_.IsAdmitted(second));

  Leave(first);
  EXPECT_TRUE(queue_.IsAdmitted(second));
  EXPECT_EQ(called_, "b");
}

TEST_F(AttemptQueueTest, AnAttemptThatStopsWaitingFreesNoPlace) {
  const auto first = Enter('a');
  const auto second = Enter('b');
  Enter('c');
  Leave(second);
  EXPECT_EQ(called_, "");
  Leave(first);
  EXPECT_EQ(called_, "c");
}

TEST_F(AttemptQueueTest, ALowPriorityWaitsForLaterAttempts) {
  const auto first = Enter('a');
  Enter('b', AttemptQueue::Priority::kLow);
  const auto third = Enter('c');
  Leave(first);
  Leave(third);
  EXPECT_EQ(called_, "cb");
}

TEST_F(AttemptQueueTest, ANodeThatLacksCpuUsesFewerPlacesUntilThatEnds) {
  AttemptQueue queue(loop_, 8);
  queue.SetLacksCpu(true);
  const auto first = queue.Enter(AttemptQueue::Priority::kNormal, [] {});
  const auto second = queue.Enter(AttemptQueue::Priority::kNormal, [] {});
  const auto third = queue.Enter(AttemptQueue::Priority::kNormal, [] {});
  EXPECT_FALSE(queue.IsAdmitted(second));

  queue.SetLacksCpu(false);
  queue.Leave(first);
  EXPECT_TRUE(queue.IsAdmitted(second));
  EXPECT_TRUE(queue.IsAdmitted(third));
}

}  // namespace
}  // namespace cairn::consensus
