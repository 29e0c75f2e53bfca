#include "transactions/transaction_table.h"

#include <string>

#include "gtest/gtest.h"

namespace cairn::transactions {
namespace {

TEST(TransactionTableTest, ARewriteHoldsTheSameState) {
  TransactionTable table;
  for (const StateRecord& record : std::initializer_list<StateRecord>{
           Transaction{.id = "a", .number = 2, .phase = Phase::kOpen, .partitions = {GroupId(5)}},
           Additions{.id = "a", .number = 2, .partitions = {GroupId(3)}, .groups = {"g"}},
           Additions{.id = "a", .number = 1, .partitions = {GroupId(9)}}, Transaction{.id = "b"},
           Transaction{.id = "c"}, Expiry{"b"}}) {
    ASSERT_TRUE(table.Apply(EncodeRecord(record)).ok());
  }
  EXPECT_EQ(table.Find("a")->partitions, (std::vector{GroupId(3), GroupId(5)}));
  EXPECT_EQ(table.Find("b"), nullptr);
  TransactionTable copy;
  std::string after;
  do {
    for (const std::string& record : table.RecordsBehind(after, 1))
      ASSERT_TRUE(copy.Apply(record).ok());
  } while (!after.empty());
  EXPECT_EQ(copy.entries(), table.entries());
  EXPECT_EQ(copy.size_bytes(), table.size_bytes());
}

TEST(TransactionTableTest, RejectsTruncatedAndUnknownRecords) {
  TransactionTable table;
  const std::string whole = EncodeRecord(Transaction{.id = "a", .groups = {"g"}});
  for (size_t size = 0; size < whole.size(); ++size) {
    EXPECT_TRUE(absl::IsDataLoss(table.Apply(whole.substr(0, size)))) << size;
  }
  EXPECT_TRUE(absl::IsUnimplemented(table.Apply("x")));
  EXPECT_TRUE(table.entries().empty());
}

}  // namespace
}  // namespace cairn::transactions
