#include "transactions/state_machine.h"

#include "gtest/gtest.h"
#include "transactions/transaction_table.h"

namespace cairn::transactions {
namespace {

class StateMachineTest : public testing::Test {
 protected:
  // Stores the step, and writes the markers at once unless `completes_` is false.
  Answer Do(Request request) {
    request.id = "t";
    const Step step = Decide(table_.Find("t"), request, next_id_++, 0);
    if (step.record) {
      EXPECT_TRUE(table_.Apply(EncodeRecord(*step.record)).ok());
    }
    if (!completes_ || table_.Find("t") == nullptr || state().phase != Phase::kEnding)
      return step.answer;
    table_.Complete("t");
    return step.then == Step::Then::kRetryWhenIdle ? Do(request) : step.answer;
  }
  Answer Init(ProducerEpoch producer = {}) {
    return Do({.operation = Operation::kInit, .producer = producer, .timeout_ms = 1});
  }
  Answer Add(ProducerEpoch producer, Operation operation = Operation::kAdd,
             uint32_t partition = 1) {
    return Do({.operation = operation, .producer = producer, .partitions = {GroupId(partition)}});
  }
  Answer End(ProducerEpoch producer, bool commit, bool bumps_epoch) {
    return Do({.operation = Operation::kEnd,
               .producer = producer,
               .commit = commit,
               .bumps_epoch = bumps_epoch});
  }
  const Transaction& state() const { return *table_.Find("t"); }

  TransactionTable table_;
  int64_t next_id_ = 100;
  bool completes_ = true;
};

TEST_F(StateMachineTest, ANewInstanceAbortsAndFencesTheOldOne) {
  const ProducerEpoch old = Init().producer;
  EXPECT_EQ(Add(old).number, 1);
  const ProducerEpoch next = Init().producer;
  EXPECT_GT(next.epoch, old.epoch);
  EXPECT_EQ(Add(old).error, ErrorCode::kProducerFenced);
  EXPECT_EQ(End(old, true, false).error, ErrorCode::kProducerFenced);
  EXPECT_EQ(End(old, false, true).error, ErrorCode::kProducerFenced);
  EXPECT_EQ(Init(old).error, ErrorCode::kProducerFenced);
  EXPECT_EQ(Add(next).number, 2);
}

TEST_F(StateMachineTest, VerifiesOnlyAddedPartitionsOfAnOpenTransaction) {
  const ProducerEpoch producer = Init().producer;
  EXPECT_EQ(Add(producer, Operation::kVerify).error, ErrorCode::kTransactionAbortable);
  Add(producer);
  EXPECT_EQ(Add(producer, Operation::kVerify).number, 1);
  EXPECT_EQ(Add(producer, Operation::kVerify, 2).error, ErrorCode::kTransactionAbortable);
  End(producer, true, false);
  EXPECT_EQ(Add(producer, Operation::kVerify).error, ErrorCode::kTransactionAbortable);
}

TEST_F(StateMachineTest, ARetryOfEndGetsTheSameAnswerAndCannotChangeTheOutcome) {
  for (const bool bumps : {false, true}) {
    const ProducerEpoch producer = Init().producer;
    Add(producer);
    const Answer first = End(producer, true, bumps);
    EXPECT_EQ(first.producer.epoch, producer.epoch + (bumps ? 1 : 0));
    EXPECT_EQ(End(producer, true, bumps).producer, first.producer);
    EXPECT_EQ(End(producer, true, false).error, ErrorCode::kNone)
        << "as Flink commits after a restart";
    EXPECT_EQ(End(producer, false, bumps).error, ErrorCode::kInvalidTransactionState);
    EXPECT_EQ(StateName(state()), "CompleteCommit");
  }
}

TEST_F(StateMachineTest, AProducerResumesAfterATimeoutButCannotCommit) {
  const ProducerEpoch producer = Init().producer;
  Add(producer);
  Do({.operation = Operation::kTimeOut});
  EXPECT_EQ(End(producer, true, true).error, ErrorCode::kInvalidTransactionState);
  EXPECT_TRUE(End(producer, true, true).timed_out.has_value());
  EXPECT_EQ(End(producer, true, false).error, ErrorCode::kProducerFenced);
  EXPECT_EQ(End(producer, false, true).producer, state().producer);
  EXPECT_EQ(Add(Init(producer).producer).number, 2);
}

TEST_F(StateMachineTest, TheNextTransactionWaitsForTheMarkers) {
  const ProducerEpoch producer = Init().producer;
  Add(producer);
  completes_ = false;
  End(producer, true, false);
  EXPECT_EQ(Add(producer).error, ErrorCode::kConcurrentTransactions);
  EXPECT_EQ(Init().error, ErrorCode::kConcurrentTransactions);
  EXPECT_EQ(StateName(state()), "PrepareCommit");
}

TEST_F(StateMachineTest, TheLastEpochIsFollowedByANewProducerId) {
  const ProducerEpoch last{7, kLastEpoch};
  ASSERT_TRUE(table_.Apply(EncodeRecord(Transaction{.id = "t", .producer = last})).ok());
  Add(last);
  const ProducerEpoch next = End(last, true, true).producer;
  EXPECT_NE(next.id, last.id);
  EXPECT_EQ(next.epoch, 0);
  EXPECT_EQ(state().marked, (ProducerEpoch{7, kLastEpoch + 1}));
  EXPECT_EQ(End(last, true, true).producer, next);
  EXPECT_EQ(Add(last).error, ErrorCode::kProducerFenced);
}

TEST_F(StateMachineTest, AnUnknownIdOrProducerHasNoMapping) {
  EXPECT_EQ(Add({5, 0}).error, ErrorCode::kInvalidProducerMapping);
  Init();
  EXPECT_EQ(Add({5, 0}).error, ErrorCode::kInvalidProducerMapping);
}

TEST_F(StateMachineTest, AnOperatorWhoNamesAnEarlierEpochAbortsNothing) {
  const ProducerEpoch old = Init().producer;
  const ProducerEpoch current = Init().producer;
  Add(current);
  EXPECT_EQ(Do({.operation = Operation::kFence, .producer = old}).error,
            ErrorCode::kProducerFenced);
  EXPECT_EQ(StateName(state()), "Ongoing");
  EXPECT_EQ(Do({.operation = Operation::kFence, .producer = current}).error, ErrorCode::kNone);
  EXPECT_EQ(StateName(state()), "CompleteAbort");
}

}  // namespace
}  // namespace cairn::transactions
