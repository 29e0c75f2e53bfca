#include "transactions/in_doubt.h"

#include <gtest/gtest.h>

#include "transactions/state_machine.h"
#include "transactions/transaction_table.h"

namespace cairn::transactions {
namespace {

class InDoubtTest : public testing::Test {
 protected:
  using Role = log::TransactionRole;

  log::BatchTransaction Settle() const { return MarkerFor(open_, &known_).transaction; }

  cluster::InDoubtTransaction open_{.open = {.producer = 7, .epoch = 2, .first = Offset(40)},
                                    .last_number = 4};
  Transaction known_{.id = "shop", .producer = {7, 2}, .number = 5, .ending = Ending::kCommitted};
};

TEST_F(InDoubtTest, TakesTheDecisionOfTheSameNumber) {
  EXPECT_EQ(Settle().role, Role::kCommit);
  known_.ending = Ending::kAborted;
  EXPECT_EQ(Settle().role, Role::kAbort);
}

TEST_F(InDoubtTest, ALaterCommitDoesNotCommitIt) {
  known_.number = 6;
  EXPECT_EQ(Settle().role, Role::kAbort);
  EXPECT_EQ(Settle().number, 6);
}

TEST_F(InDoubtTest, ItsOwnEpochIdentifiesIt) {
  known_.number = 9;
  known_.previous = {7, 2};
  EXPECT_EQ(Settle().role, Role::kCommit);
  known_.previous = {7, 3};
  EXPECT_EQ(Settle().role, Role::kAbort);
}

TEST_F(InDoubtTest, LeavesTheNumberOfANewTransactionUsable) {
  known_.number = 8;
  known_.phase = Phase::kOpen;
  EXPECT_EQ(Settle().role, Role::kAbort);
  EXPECT_EQ(Settle().number, 7);
}

TEST_F(InDoubtTest, TheArchiveDecidesWithoutACoordinator) {
  EXPECT_EQ(MarkerFor(open_, nullptr).transaction.role, Role::kAbortHanging);
  open_.archived_as_committed = true;
  EXPECT_EQ(MarkerFor(open_, nullptr).transaction.role, Role::kCommit);
}

TEST_F(InDoubtTest, ACoordinatorThatHasLostRecordsFencesAndRenumbersItsProducers) {
  TransactionTable table;
  known_.phase = Phase::kOpen;
  ASSERT_TRUE(table.Apply(EncodeRecord(known_)).ok());
  table.OnLoss();
  table.OnLoss();
  EXPECT_EQ(table.Find("shop")->ending, Ending::kAborted);
  EXPECT_EQ(table.Find("shop")->marked, (ProducerEpoch{7, 3}));
  table.Complete("shop");
  const Request add{.operation = Operation::kAdd, .id = "shop", .producer = {7, 2}};
  EXPECT_EQ(Decide(table.Find("shop"), add, 8, 0).answer.error, ErrorCode::kProducerFenced);
  EXPECT_EQ(Decide(table.Find("shop"), {.id = "shop"}, 8, 0).answer.producer,
            (ProducerEpoch{8, 0}));
}

}  // namespace
}  // namespace cairn::transactions
