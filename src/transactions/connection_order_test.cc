#include "transactions/connection_order.h"

#include "gtest/gtest.h"

namespace cairn::transactions {
namespace {

Origin Opened(int64_t connection, int64_t at_ns) {
  return {.connection = connection, .opened_ns = at_ns};
}

TEST(ConnectionOrderTest, RejectsTheConnectionThatARetryHasReplaced) {
  ConnectionOrder order;
  order.Note(Opened(1, 10), 20);
  EXPECT_TRUE(order.Accepts(Opened(1, 10)));
  ASSERT_TRUE(order.Accepts(Opened(2, 30)));
  order.Note(Opened(2, 30), 40);
  EXPECT_FALSE(order.Accepts(Opened(1, 10)));
  EXPECT_FALSE(order.Accepts(Opened(3, 35))) << "its request may be older than the retry";
  order.Note(Opened(2, 30), 100);
  EXPECT_TRUE(order.Accepts(Opened(4, 41))) << "only the first request of a connection counts";
}

TEST(ConnectionOrderTest, ANewCoordinatorRejectsOlderConnections) {
  const ConnectionOrder order(50);
  EXPECT_FALSE(order.Accepts(Opened(1, 50)));
  EXPECT_TRUE(order.Accepts(Opened(1, 51)));
  EXPECT_TRUE(order.Accepts(Origin())) << "requests with their own epoch need no check";
}

TEST(ConnectionOrderTest, TellsConnectionsOfTwoProcessesApart) {
  ConnectionOrder order;
  order.Note(Opened(1, 10), 20);
  Origin other = Opened(1, 10);
  other.process = base::Uuid::FromRandom(1, 2);
  EXPECT_FALSE(order.Accepts(other));
}

TEST(ConnectionOrderTest, AConnectionOnAnotherNodeLooksOlderRatherThanYounger) {
  EXPECT_EQ(OpenedOnOtherClock(5'000'000, 1'000'000), 3'999'000);
}

TEST(ConnectionOrderTest, EachGroupHasItsOwnConnection) {
  GroupOrders orders;
  orders.Of("a", 20).Note(Opened(1, 10), 20);
  ASSERT_TRUE(orders.Of("b", 30).Accepts(Opened(2, 10)));
  orders.Of("b", 30).Note(Opened(2, 10), 30);
  EXPECT_TRUE(orders.Of("a", 40).Accepts(Opened(1, 10)));
  EXPECT_FALSE(orders.Of("a", 40).Accepts(Opened(2, 10)));
}

TEST(ConnectionOrderTest, AForgottenGroupRejectsOlderConnections) {
  GroupOrders orders;
  orders.Of("a", 20).Note(Opened(1, 10), 20);
  for (int i = 0; i < 1000; ++i) orders.Of(std::to_string(i), 50);
  EXPECT_FALSE(orders.Of("a", 60).Accepts(Opened(2, 15)));
  EXPECT_TRUE(orders.Of("a", 60).Accepts(Opened(3, 55)));
}

}  // namespace
}  // namespace cairn::transactions
