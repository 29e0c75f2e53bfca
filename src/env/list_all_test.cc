#include "env/list_all.h"

#include <gtest/gtest.h>

#include <optional>
#include <string>
#include <vector>

#include "base/strings.h"
#include "env/sim/sim_executor.h"
#include "env/sim/sim_object_store.h"

namespace cairn::env {
namespace {

class ListAllTest : public testing::Test {
 protected:
  ListAllTest() {
    for (size_t i = 0; i < 2 * kMaxListedObjects; ++i) Put(base::StrCat("a/", 10'000 + i));
    Put("b/other");
  }
  void Put(const std::string& name) {
    store_.Put(name, {}, PutMode::kCreate, [](const auto& put) { EXPECT_TRUE(put.ok()); });
    executor_.RunFor(1'000'000'000);
  }
  // Lists "a/" after `after`, and stops at `last`.
  std::vector<std::string> List(const std::string& after, const std::string& last) {
    std::vector<std::string> names;
    std::optional<absl::Status> status;
    ListAll(
        store_, "a/", after,
        [&](const ObjectInfo& object) { return names.emplace_back(object.name) != last; },
        [&](const absl::Status& listed) { status = listed; });
    executor_.RunFor(1'000'000'000);
    EXPECT_EQ(status, absl::OkStatus());
    return names;
  }

  SimClock clock_;
  SimExecutor executor_{clock_};
  SimObjectStore store_{executor_};
};

TEST_F(ListAllTest, ListsEveryPageOfThePrefix) {
  const auto names = List("", "");
  ASSERT_EQ(names.size(), 2 * kMaxListedObjects);
  EXPECT_EQ(names.back(), "a/11999");
}

TEST_F(ListAllTest, BeginsAfterANameAndStopsOnRequest) {
  EXPECT_EQ(List("a/10997", "a/10999"), (std::vector<std::string>{"a/10998", "a/10999"}));
}

}  // namespace
}  // namespace cairn::env
