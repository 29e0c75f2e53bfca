#include "broker/producer_states.h"

#include <gtest/gtest.h>

#include "base/bytes.h"
#include "base/error_info.h"

namespace cairn::broker {
namespace {

log::Batch BatchOf(int32_t sequence, uint32_t count = 1, int16_t epoch = 0, int64_t id = 1) {
  log::Batch batch;
  batch.producer_id = id;
  batch.producer_epoch = epoch;
  batch.base_sequence = sequence;
  batch.record_count = count;
  return batch;
}

// States, and the log whose entries they were told of.
class ProducerStatesTest : public ::testing::Test {
 protected:
  log::EntryHeader Note(const log::Batch& batch) {
    log::EntryHeader header;
    header.producer_id = batch.producer_id;
    header.producer_epoch = batch.producer_epoch;
    header.base_sequence = batch.base_sequence;
    header.record_count = batch.record_count;
    header.base_offset = next_;
    header.max_timestamp_ms = now_ms_;
    next_ = header.end_offset();
    states_.Note(header);
    return header;
  }
  void Store(const log::Batch& batch) { states_.Commit(Note(batch)); }
  // One batch each.
  void StoreOfOthers(size_t count) {
    for (size_t i = 0; i < count; ++i) Store(BatchOf(0, 1, 0, next_id_++));
  }

  bool IsNew(const log::Batch& batch) const {
    const auto stored = states_.Check(batch);
    return stored.ok() && !stored->has_value();
  }
  bool IsRetry(const log::Batch& batch) const {
    const auto stored = states_.Check(batch);
    return stored.ok() && stored->has_value();
  }
  std::string Refusal(const log::Batch& batch) const {
    const auto info = base::GetErrorInfo(states_.Check(batch).status());
    return info ? info->reason : "none";
  }

  ProducerStates states_;
  Offset next_;
  int64_t now_ms_ = 1'800'000'000'000;
  int64_t next_id_ = 1000;
};

TEST_F(ProducerStatesTest, SequencesWrapFromTheLargestToZero) {
  Store(BatchOf(2147483646, 3));
  EXPECT_TRUE(IsNew(BatchOf(1)));
  EXPECT_FALSE(states_.Check(BatchOf(2)).ok());
}

TEST_F(ProducerStatesTest, ABatchOlderThanTheWindowIsRefusedNotStored) {
  for (int32_t i = 0; i < static_cast<int32_t>(2 * kProducerWindow); ++i) Store(BatchOf(i));
  EXPECT_TRUE(absl::IsAlreadyExists(states_.Check(BatchOf(3)).status()));
  const auto in_window = static_cast<int32_t>(kProducerWindow);
  EXPECT_EQ((*states_.Check(BatchOf(in_window)))->base_offset, Offset(kProducerWindow));
}

// Several batches of a client are on their way. The first one was refused while nobody led, and
// comes again: the next one must not take its place.
TEST_F(ProducerStatesTest, AProducerThatNobodyKnowsBeginsWithItsFirstBatch) {
  EXPECT_EQ(Refusal(BatchOf(3)), "OUT_OF_ORDER_SEQUENCE");
  EXPECT_TRUE(IsNew(BatchOf(0, 3)));
  Store(BatchOf(0, 3));
  EXPECT_TRUE(IsNew(BatchOf(3)));
}

TEST_F(ProducerStatesTest, WhatWasNeverStoredIsNotCalledStored) {
  log::Batch later = BatchOf(3);
  later.may_begin_anywhere = true;
  EXPECT_TRUE(IsNew(later));
  Store(later);
  EXPECT_EQ(Refusal(BatchOf(0, 3)), "OUT_OF_ORDER_SEQUENCE");
  for (int32_t i = 4; i < 40; ++i) Store(BatchOf(i));
  EXPECT_EQ(Refusal(BatchOf(0, 3)), "DUPLICATE_SEQUENCE");  // nobody can tell any more
}

TEST_F(ProducerStatesTest, ForgettingTakesBackWhatWasNotStored) {
  Store(BatchOf(0));
  const log::EntryHeader second = Note(BatchOf(1));
  const log::EntryHeader next_epoch = Note(BatchOf(0, 1, 1));
  states_.Forget(next_epoch);
  states_.Forget(second);
  EXPECT_TRUE(IsNew(BatchOf(1)));
  EXPECT_TRUE(IsRetry(BatchOf(0)));
}

TEST_F(ProducerStatesTest, ARetryIsKnownBehindThousandsOfOtherProducers) {
  Store(BatchOf(0));
  StoreOfOthers(30'000);
  EXPECT_TRUE(IsRetry(BatchOf(0)));
  EXPECT_TRUE(IsNew(BatchOf(1)));
}

TEST_F(ProducerStatesTest, WhoIsForgottenIsRefusedAndGoesOnWithANewEpoch) {
  Store(BatchOf(0, 1, 2));
  StoreOfOthers(kRecentProducers + kSilentProducers);
  EXPECT_EQ(states_.size(), kRecentProducers + kSilentProducers);
  EXPECT_EQ(Refusal(BatchOf(0, 1, 2)), base::reason::kUnknownProducer);
  EXPECT_EQ(Refusal(BatchOf(1, 1, 2)), base::reason::kUnknownProducer);
  EXPECT_EQ(Refusal(BatchOf(1, 1, 3)), base::reason::kOutOfOrderSequence);
  EXPECT_TRUE(IsNew(BatchOf(0, 1, 3)));
  EXPECT_TRUE(IsNew(BatchOf(0, 1, 0, 2)));  // who never wrote is new
  Store(BatchOf(0, 1, 3));
  EXPECT_TRUE(IsRetry(BatchOf(0, 1, 3)));
}

TEST_F(ProducerStatesTest, SilentProducersAreForgottenByTheTimeOfTheRecords) {
  Store(BatchOf(0));
  StoreOfOthers(kRecentProducers);
  now_ms_ += kSilentProducerMs;
  StoreOfOthers(1);
  EXPECT_TRUE(IsRetry(BatchOf(0)));
  now_ms_ += 1;
  states_.Expire(0, ProducerStates::Memory::kAmple);
  StoreOfOthers(1);
  EXPECT_TRUE(IsRetry(BatchOf(0))) << "timestamps alone do not end the time for retries";
  states_.Expire(kIdleProducerMs, ProducerStates::Memory::kAmple);
  StoreOfOthers(1);
  EXPECT_EQ(Refusal(BatchOf(0)), base::reason::kUnknownProducer);
  EXPECT_TRUE(IsRetry(BatchOf(0, 1, 0, next_id_ - kRecentProducers)));  // however old
}

TEST_F(ProducerStatesTest, WhatWasTakenBackLeavesNoTrace) {
  StoreOfOthers(kRecentProducers);
  const std::string before = states_.Encode(next_);
  now_ms_ += 2 * kSilentProducerMs;
  std::vector<log::EntryHeader> noted;
  for (int64_t id = 0; id < 3000; ++id) noted.push_back(Note(BatchOf(0, 1, 1, id)));
  EXPECT_EQ(states_.Encode(noted.front().base_offset), before);
  for (; !noted.empty(); noted.pop_back()) states_.Forget(noted.back());
  EXPECT_EQ(states_.size(), kRecentProducers);
  EXPECT_TRUE(IsRetry(BatchOf(0, 1, 0, 1000)));
}

TEST_F(ProducerStatesTest, ASnapshotRoundTripsAndEveryCutIsRefused) {
  StoreOfOthers(kRecentProducers);
  for (int64_t id = 1; id <= 3; ++id) {
    for (int32_t i = 0; i < 5; ++i) Store(BatchOf(i, 1, 2, id));
  }
  const std::string bytes = states_.Encode(Offset(77));
  auto decoded = ProducerStates::Decode(bytes);
  ASSERT_TRUE(decoded.ok());
  EXPECT_EQ(decoded->end_offset, Offset(77));
  EXPECT_EQ(decoded->states.Encode(Offset(77)), bytes);
  for (size_t size = 0; size < bytes.size(); size += size < 200 ? 1 : 997) {
    EXPECT_FALSE(ProducerStates::Decode(std::string_view(bytes).substr(0, size)).ok());
  }
  states_ = std::move(decoded->states);
  EXPECT_TRUE(IsRetry(BatchOf(4, 1, 2, 3)));
  for (const int64_t ms : {int64_t{0}, kIdleProducerMs})
    states_.Expire(ms, ProducerStates::Memory::kAmple);
  now_ms_ += 2 * kSilentProducerMs;
  StoreOfOthers(1);
  EXPECT_EQ(Refusal(BatchOf(0, 1, 0, 1000)), base::reason::kUnknownProducer);
}

TEST_F(ProducerStatesTest, OnlyIdsThatNobodyElseHasAreTakenOver) {
  for (const int64_t id : {3, 10, 19, 20}) Store(BatchOf(0, 1, 0, id));
  auto taken = ProducerStates::Decode(states_.Encode(next_));
  ASSERT_TRUE(taken.ok()) << taken.status();
  EXPECT_EQ(taken->states.end_id(), 21);
  taken->states.KeepIds(10, 20);
  EXPECT_EQ(taken->states.size(), 2u);
  EXPECT_EQ(taken->states.end_id(), 20);
  states_ = std::move(taken->states);
  EXPECT_TRUE(IsRetry(BatchOf(0, 1, 0, 10)));
  EXPECT_TRUE(IsNew(BatchOf(0, 1, 0, 3)));
  EXPECT_TRUE(IsNew(BatchOf(0, 1, 0, 20)));
}

TEST_F(ProducerStatesTest, ASnapshotOfTheFirstFormatIsRead) {
  std::string bytes = "cairnpid1";
  base::AppendLittleEndian<uint64_t>(bytes, 5);  // end offset
  base::AppendLittleEndian<uint32_t>(bytes, 2);
  for (const int64_t id : {8, 9}) {
    base::AppendLittleEndian<int64_t>(bytes, id);
    base::AppendLittleEndian<int16_t>(bytes, 1);
    base::AppendLittleEndian<uint32_t>(bytes, id == 8 ? 0 : 1);  // all of producer 8 was taken back
  }
  base::AppendLittleEndian<int32_t>(bytes, 7);
  base::AppendLittleEndian<uint32_t>(bytes, 2);
  base::AppendLittleEndian<uint64_t>(bytes, 3);
  auto decoded = ProducerStates::Decode(bytes);
  ASSERT_TRUE(decoded.ok());
  EXPECT_EQ(decoded->end_offset, Offset(5));
  states_ = std::move(decoded->states);
  EXPECT_EQ(states_.size(), 1u);
  EXPECT_EQ((*states_.Check(BatchOf(7, 2, 1, 9)))->base_offset, Offset(3));
  EXPECT_TRUE(IsNew(BatchOf(9, 1, 1, 9)));
}

TEST_F(ProducerStatesTest, AShortWindowIsSmallInMemoryAndInSnapshots) {
  for (int32_t i = 0; i < 1000; ++i) {
    log::EntryHeader header = Note(BatchOf(i));
    header.attributes = log::kShortWindowAttribute;
    states_.Commit(header);
  }
  EXPECT_TRUE(IsRetry(BatchOf(995)));
  EXPECT_EQ(Refusal(BatchOf(900)), base::reason::kDuplicateSequence);
  states_.Expire(0, ProducerStates::Memory::kAmple);
  EXPECT_LT(states_.memory_bytes(), 1200u);
  EXPECT_LT(states_.Encode(next_).size(), 400u);
}

TEST_F(ProducerStatesTest, AWideWindowShrinksOnlyAfterAnIdleHour) {
  for (int32_t i = 0; i < 300; ++i) Store(BatchOf(i));
  states_.Expire(5, ProducerStates::Memory::kAmple);
  states_.Expire(kIdleWindowMs, ProducerStates::Memory::kAmple);
  EXPECT_TRUE(IsRetry(BatchOf(0)));
  const size_t wide_bytes = states_.memory_bytes();
  states_.Expire(kIdleWindowMs + 5, ProducerStates::Memory::kAmple);
  EXPECT_EQ(Refusal(BatchOf(0)), base::reason::kDuplicateSequence);
  EXPECT_TRUE(IsNew(BatchOf(300)));
  EXPECT_LT(states_.memory_bytes(), wide_bytes / 10);
}

TEST_F(ProducerStatesTest, WhenMemoryIsShortOnlyIdleProducersAreForgotten) {
  Store(BatchOf(0, 1, 0, 1));
  Store(BatchOf(0, 1, 0, 2));
  states_.Expire(0, ProducerStates::Memory::kShort);
  Store(BatchOf(1, 1, 0, 2));
  states_.Expire(kIdleProducerMs, ProducerStates::Memory::kAmple);
  EXPECT_TRUE(IsRetry(BatchOf(0, 1, 0, 1)));
  states_.Expire(kIdleProducerMs, ProducerStates::Memory::kShort);
  EXPECT_EQ(Refusal(BatchOf(0, 1, 0, 1)), base::reason::kUnknownProducer);
  EXPECT_TRUE(IsRetry(BatchOf(0, 1, 0, 2)));
}

TEST_F(ProducerStatesTest, AReplicaThatHasForgottenAProducerNeverStoresItsRetry) {
  Store(BatchOf(0));
  states_.Expire(0, ProducerStates::Memory::kShort);
  states_.Expire(kIdleProducerMs, ProducerStates::Memory::kShort);
  Store(BatchOf(1));  // from a leader that still knew it
  EXPECT_EQ(Refusal(BatchOf(0)), base::reason::kUnknownProducer);
  EXPECT_TRUE(IsRetry(BatchOf(1)));
  EXPECT_TRUE(IsNew(BatchOf(2)));
}

TEST_F(ProducerStatesTest, OnlyAKafkaProducerResumesAfterItWasForgotten) {
  Store(BatchOf(0, 1, 3));
  log::Batch next = BatchOf(7, 1, 3);
  next.from_kafka = next.may_begin_anywhere = true;
  EXPECT_EQ(Refusal(next), base::reason::kOutOfOrderSequence) << "it is still known";
  states_.Expire(0, ProducerStates::Memory::kShort);
  states_.Expire(kIdleProducerMs, ProducerStates::Memory::kShort);
  EXPECT_TRUE(IsNew(next));

  log::Batch other = next;
  other.from_kafka = false;
  EXPECT_EQ(Refusal(other), base::reason::kUnknownProducer);
  other = next;
  other.may_begin_anywhere = false;
  EXPECT_EQ(Refusal(other), base::reason::kOutOfOrderSequence);
  other = next;
  other.transaction.role = log::TransactionRole::kRecords;
  EXPECT_TRUE(IsNew(other));
  EXPECT_FALSE(states_.Check(other, ProducerStates::Transaction::kOpen).ok());
  other.producer_epoch = 2;
  EXPECT_EQ(Refusal(other), base::reason::kUnknownProducer);

  Store(next);
  EXPECT_TRUE(IsRetry(next));
}

}  // namespace
}  // namespace cairn::broker
