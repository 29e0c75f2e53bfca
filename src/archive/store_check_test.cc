#include "archive/store_check.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <optional>

#include "env/sim/sim_executor.h"
#include "env/sim/sim_object_store.h"

namespace cairn::archive {
namespace {

using testing::HasSubstr;
using testing::IsEmpty;
using Creating = env::SimObjectStore::Creating;

class StoreCheckTest : public testing::Test {
 protected:
  std::vector<CheckedRequest> Check() {
    std::optional<std::vector<CheckedRequest>> answer;
    CheckStore(store_, "1",
               [&](std::vector<CheckedRequest> requests) { answer = std::move(requests); });
    executor_.RunFor(1'000'000'000);
    EXPECT_TRUE(answer.has_value());
    return answer.value_or(std::vector<CheckedRequest>());
  }
  std::vector<env::ObjectInfo> Objects() {
    std::vector<env::ObjectInfo> found;
    store_.List("", "", env::kMaxListedObjects,
                [&](const absl::StatusOr<std::vector<env::ObjectInfo>>& listed) {
                  found = listed.value();
                });
    executor_.RunFor(1'000'000'000);
    return found;
  }

  env::SimClock clock_;
  env::SimExecutor executor_{clock_};
  env::SimObjectStore store_{executor_};
};

TEST_F(StoreCheckTest, AGoodStorePassesAndIsLeftAsItWas) {
  const auto requests = Check();
  EXPECT_EQ(requests.size(), 7u);
  for (const CheckedRequest& one : requests) EXPECT_TRUE(one.status.ok()) << one.what << one.status;
  EXPECT_TRUE(IsUsable(requests));
  EXPECT_THAT(Objects(), IsEmpty());
}

TEST_F(StoreCheckTest, ABucketWithVersionsThatCreatesTwiceIsRefused) {
  store_.SetVersioned(true);
  store_.SetCreating(Creating::kAgain);
  const auto requests = Check();
  EXPECT_FALSE(IsUsable(requests));
  EXPECT_TRUE(CanHoldBackup(requests));
  EXPECT_THAT(requests[1].status.message(), HasSubstr("disable bucket versioning"));
}

TEST_F(StoreCheckTest, ABucketWithVersionsKeepsWhatIsDeletedAndSaysSo) {
  store_.SetVersioned(true);
  const auto requests = Check();
  EXPECT_TRUE(IsUsable(requests));
  EXPECT_TRUE(DeletionOf(requests).ok());
  EXPECT_FALSE(requests.back().needed);
  EXPECT_THAT(requests.back().status.message(), HasSubstr("expires noncurrent versions"));
}

TEST_F(StoreCheckTest, AStoreThatLetsSeveralWinARaceIsRefused) {
  store_.SetCreating(Creating::kRacily);
  const auto requests = Check();
  EXPECT_FALSE(IsUsable(requests));
  EXPECT_TRUE(CanHoldBackup(requests));
  EXPECT_TRUE(requests[1].status.ok()) << "one after the other it is right";
  EXPECT_THAT(requests[2].status.message(),
              HasSubstr("concurrent writers created the same object"));
  EXPECT_THAT(Objects(), IsEmpty());
}

TEST_F(StoreCheckTest, AStoreWithoutConditionalWritesIsAskedOnceAndCanHoldABackup) {
  store_.SetCreating(Creating::kNever);
  const auto requests = Check();
  ASSERT_EQ(requests.size(), 1u);
  EXPECT_FALSE(IsUsable(requests));
  EXPECT_TRUE(CanHoldBackup(requests));
}

TEST_F(StoreCheckTest, AStoreThatDoesNotAnswerIsAskedOnce) {
  store_.SetFailure(absl::UnavailableError("no route"));
  const auto requests = Check();
  ASSERT_EQ(requests.size(), 1u);
  EXPECT_FALSE(IsUsable(requests));
  EXPECT_FALSE(CanHoldBackup(requests));
  EXPECT_THAT(requests[0].status.message(), HasSubstr("no route"));
}

}  // namespace
}  // namespace cairn::archive
