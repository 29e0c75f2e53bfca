#include "apps/admin/balance_text.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <nlohmann/json.hpp>

namespace cairn::apps {
namespace {

TEST(MovesTextTest, NamesTheNodesWhoseBulkBudgetIsTheLimit) {
  BalanceInfo balance;
  balance.nodes = {{.id = 1, .name = "kafka-3"}, {.id = 2, .name = "kafka-1"}};
  balance.moving = {{.topic = "orders", .to = {2}, .bytes = 10, .bytes_left = 5, .leader = 1}};
  EXPECT_THAT(MovesText(balance), testing::Not(testing::HasSubstr("limits the rate")));

  balance.moving.front().limited_by = {2};
  EXPECT_THAT(MovesText(balance), testing::HasSubstr("the disk of kafka-1 limits the rate"));
  EXPECT_EQ(ToJson(balance.moving).at(0).at("limited_by").dump(), "[2]");
}

}  // namespace
}  // namespace cairn::apps
