#include "broker/transaction_states.h"

#include <memory>
#include <optional>
#include <string>

#include "gtest/gtest.h"
#include "log/transaction_marker.h"

namespace cairn::broker {
namespace {

class TransactionStatesTest : public testing::Test {
 protected:
  log::EntryHeader Append(int64_t producer, uint16_t attributes = log::kTransactionalAttribute,
                          const std::string& body = "") {
    const log::Entry entry{.header = {.body_bytes = static_cast<uint32_t>(body.size()),
                                      .attributes = attributes,
                                      .base_offset = Offset(next_++),
                                      .record_count = 1,
                                      .producer_id = producer,
                                      .producer_epoch = 0},
                           .buffer = std::make_shared<const std::string>(body)};
    states_.Note(entry, 0);
    if (commits_) states_.Commit(entry.header);
    return entry.header;
  }
  void Mark(int64_t producer, bool commit, int64_t number) {
    const log::TransactionMarker marker{
        .commit = commit, .number = number, .first_offset = states_.Appended(producer).open->first};
    Append(producer, log::kTransactionalAttribute | log::kMarkerAttribute,
           log::MakeMarkerBatch(marker, 0).records);
  }
  bool Admits(int64_t producer, int64_t number) const {
    return states_
        .Check({.producer_id = producer,
                .producer_epoch = 0,
                .transaction = {log::TransactionRole::kRecords, number}})
        .ok();
  }

  TransactionStates states_;
  uint64_t next_ = 0;
  bool commits_ = true;
};

TEST_F(TransactionStatesTest, ReadsStopAtTheOldestOpenTransaction) {
  const log::EntryHeader first = Append(1);
  const log::EntryHeader second = Append(2);
  Mark(2, true, 1);
  EXPECT_EQ(states_.unstable_from(), Offset(0));
  Mark(1, false, 1);
  EXPECT_EQ(states_.unstable_from(), std::nullopt);
  EXPECT_TRUE(log::IsAborted(first, states_.aborted()));
  EXPECT_FALSE(log::IsAborted(second, states_.aborted()));
  EXPECT_FALSE(log::IsAborted(Append(1), states_.aborted()));
  EXPECT_EQ(states_.readable_end(), Offset(2));
}

TEST_F(TransactionStatesTest, ALateBatchDoesNotBeginATransaction) {
  Append(1);
  EXPECT_FALSE(states_.Check({.producer_id = 1}).ok()) << "a batch outside of the open transaction";
  Mark(1, true, 7);
  EXPECT_FALSE(Admits(1, 7));
  EXPECT_TRUE(Admits(1, 8));
}

TEST_F(TransactionStatesTest, AMarkerCountsForReadersOnlyOnceItIsCommitted) {
  Append(1);
  commits_ = false;
  Mark(1, false, 1);
  EXPECT_FALSE(Admits(1, 1));
  EXPECT_EQ(states_.unstable_from(), Offset(0));
  states_.Truncate(Offset(1));
  EXPECT_TRUE(Admits(1, 1));
}

TEST_F(TransactionStatesTest, DamageMakesOpenTransactionsUncertainAndHoldsNoLaterOnes) {
  Append(log::kNoProducerId, 0);
  Append(1);
  states_.NoteDamage(Offset(2), Offset(++next_));
  Append(1);
  Mark(1, true, 2);
  EXPECT_FALSE(states_.complete());
  EXPECT_EQ(states_.damaged_from(), Offset(1));
  EXPECT_EQ(states_.unstable_from(), std::nullopt);
  ASSERT_EQ(states_.uncertain().size(), 1U);
  EXPECT_EQ(states_.uncertain()[0].first, Offset(1));
}

TEST_F(TransactionStatesTest, AMarkerAfterTheDamageDecidesItsTransaction) {
  const log::EntryHeader batch = Append(1);
  states_.NoteDamage(Offset(1), Offset(++next_));
  Append(
      1, log::kTransactionalAttribute | log::kMarkerAttribute,
      log::MakeMarkerBatch({.commit = false, .number = 1, .first_offset = Offset(0)}, 0).records);
  EXPECT_TRUE(states_.uncertain().empty());
  EXPECT_TRUE(log::IsAborted(batch, states_.aborted()));
}

TEST_F(TransactionStatesTest, ASnapshotKeepsEverythingAndATruncatedOneIsRejected) {
  const log::EntryHeader aborted = Append(1);
  Mark(1, false, 3);
  Append(2);
  const std::string bytes = states_.Encode();
  for (size_t size = 0; size < bytes.size(); ++size)
    EXPECT_FALSE(TransactionStates::Decode(bytes.substr(0, size)).ok());
  states_ = TransactionStates::Decode(bytes).value();
  EXPECT_TRUE(log::IsAborted(aborted, states_.aborted()));
  EXPECT_EQ(states_.unstable_from(), Offset(2));
  EXPECT_FALSE(Admits(1, 3));
}

}  // namespace
}  // namespace cairn::broker
