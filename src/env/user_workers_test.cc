#include "env/user_workers.h"

#include <gtest/gtest.h>

#include <vector>

namespace cairn::env {
namespace {

struct StalledWorkers final : Workers {
  bool Submit(Job job) override {
    jobs.push_back(std::move(job));
    return true;
  }
  std::vector<Job> jobs;
};

TEST(UserWorkersTest, AUserAtItsShareLeavesRoomForOthersAndContinuesWhenItsJobsRun) {
  StalledWorkers workers;
  const auto queue = base::SharedPool::New("jobs", 64);
  UserWorkers bulk(workers, *queue, {"bulk"});
  int accepted = 0;
  int finished = 0;
  for (int i = 0; i < 64; ++i) accepted += bulk.Submit([&] { ++finished; }) ? 1 : 0;
  EXPECT_EQ(accepted, 45);
  EXPECT_TRUE(UserWorkers(workers, *queue, {"shop"}).Submit([&] { ++finished; }));
  for (Workers::Job& job : workers.jobs) job();
  EXPECT_EQ(finished, 46);
  EXPECT_EQ(queue->used(), 0u);
  EXPECT_TRUE(bulk.Submit([] {}));
}

}  // namespace
}  // namespace cairn::env
