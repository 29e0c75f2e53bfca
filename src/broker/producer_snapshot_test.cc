#include "broker/producer_snapshot.h"

#include <gtest/gtest.h>

#include <memory>
#include <utility>
#include <vector>

#include "base/status_testing.h"
#include "env/sim/sim_clock.h"
#include "env/sim/sim_file_system.h"
#include "log/records.h"

namespace cairn::broker {
namespace {

// A Kafka producer that got its ID after the topic's creation.
log::Batch KafkaBatch(int64_t producer, int32_t sequence) {
  log::BatchBuilder builder;
  builder.Add("key", "value", 1);
  log::Batch batch = builder.Take();
  batch.producer_id = producer;
  batch.producer_epoch = 0;
  batch.base_sequence = sequence;
  batch.from_kafka = batch.may_begin_anywhere = batch.is_newer_than_topic = true;
  return batch;
}

// A replica was reset to offset 2 with the leader's state at offset 4, and restarts after it has
// copied one batch.
class SnapshotAheadOfTheLogTest : public ::testing::Test {
 protected:
  static constexpr int64_t kBeforeTheLog = 1;
  static constexpr int64_t kInTheLog = 2;
  static constexpr int64_t kNew = 3;

  void SetUp() override {
    ProducerStates leader;
    std::vector<log::Entry> entries;
    for (const auto& [producer, sequence] :
         {std::pair(kInTheLog, 0), {kBeforeTheLog, 0}, {kInTheLog, 1}, {kInTheLog, 2}}) {
      entries.push_back(log::MakeBatchEntry(KafkaBatch(producer, sequence),
                                            Index(entries.size() + 1), Term(1),
                                            Offset(entries.size())));
      leader.Note(entries.back().header);
      leader.Commit(entries.back().header);
    }

    log::LogOptions options;
    options.directory = "/log";
    ASSERT_OK(fs_.CreateDir(options.directory));
    ASSERT_OK(WriteProducerSnapshot(fs_, options.directory, leader.Encode(Offset(4))));
    ASSERT_OK(log::Log::Create(fs_, clock_, options,
                               {.offset = Offset(2), .index = Index(3), .term = Term(1)}));
    log::RecoveryReport report;
    const auto log = log::Log::Open(fs_, clock_, options, report);
    ASSERT_OK(log);
    ASSERT_OK((*log)->Write({&entries[2], 1}));

    auto loaded = LoadProducers(fs_, **log, clock_.WallMs());
    ASSERT_OK(loaded);
    ASSERT_EQ(loaded->end, Offset(2));
    states_ = std::move(loaded->states);
    for (const log::EntryHeader& header : loaded->batches) {
      states_.Note(header);
      states_.Commit(header);
    }
  }

  env::SimFileSystem fs_{1};
  env::SimClock clock_;
  ProducerStates states_;
};

TEST_F(SnapshotAheadOfTheLogTest, ANewProducerMustBeginAtSequenceZero) {
  EXPECT_TRUE(absl::IsFailedPrecondition(states_.Check(KafkaBatch(kNew, 3)).status()));
  EXPECT_OK(states_.Check(KafkaBatch(kNew, 0)));
}

TEST_F(SnapshotAheadOfTheLogTest, ARetryOfABatchBeforeTheLogIsNotStoredAgain) {
  const auto stored = states_.Check(KafkaBatch(kBeforeTheLog, 0));
  ASSERT_OK(stored);
  ASSERT_TRUE(stored->has_value());
  EXPECT_EQ((*stored)->base_offset, Offset(1));
}

TEST_F(SnapshotAheadOfTheLogTest, ABatchThatTheLogLacksIsNotCalledStored) {
  const auto stored = states_.Check(KafkaBatch(kInTheLog, 2));
  ASSERT_OK(stored);
  EXPECT_FALSE(stored->has_value());
}

}  // namespace
}  // namespace cairn::broker
