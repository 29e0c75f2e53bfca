// Restarts of static members that depend on the cluster's topics.
#include "groups/coordinator_testing.h"

namespace cairn::groups {
namespace {

class StaticLeaderTest : public LoadedCoordinatorTest {
 protected:
  // Starts the group's only member, which assigns itself `partitions`. Returns its generation.
  int32_t Start(const std::vector<kafka::TopicPartitions>& partitions) {
    MemberRef member;
    coordinator_->Join("billing",
                       {.who = {.instance = "one"},
                        .protocol_type = "consumer",
                        .protocols = {{"range", kafka::EncodeSubscription({"orders", "later"})}},
                        .session_ms = kMaxSessionMs,
                        .rebalance_ms = kMaxSessionMs},
                       [&member](const JoinAnswer& answer) {
                         member = {.member = answer.member, .generation = answer.generation};
                       });
    Pass(1);

    coordinator_->Sync(
        "billing",
        {.who = member, .assignments = {{member.member, kafka::EncodeAssignment(partitions)}}},
        [](const SyncAnswer& answer) { EXPECT_EQ(answer.error, ErrorCode::kNone); });
    Pass(1);
    return member.generation;
  }
};

TEST_F(StaticLeaderTest, RebalancesForPartitionsThatWereAddedWhileItWasDown) {
  EXPECT_EQ(Start({{"orders", {0}}}), 1);
  EXPECT_EQ(Start({{"orders", {0, 1}}}), 2);
  EXPECT_EQ(Start({}), 2);

  topics_.Create("later");
  EXPECT_EQ(Start({{"orders", {0, 1}}, {"later", {0, 1}}}), 3);
  EXPECT_EQ(Start({}), 3);
}

}  // namespace
}  // namespace cairn::groups
