#include "broker/state_log.h"

#include <gtest/gtest.h>

#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "env/sim/sim_clock.h"
#include "env/sim/sim_executor.h"
#include "log/batch.h"
#include "log/records.h"

namespace cairn::broker {
namespace {

// A log in memory. The test decides when it commits.
class MemoryPartition final : public Partition {
 public:
  explicit MemoryPartition(env::Executor& loop) : loop_(loop) {}

  void Produce(log::Batch batch, std::optional<Offset> expected_offset,
               ProduceCallback done) override {
    ++writes;
    if (holds) {
      held.emplace_back(
          [this, batch = std::move(batch), expected_offset, done = std::move(done)]() mutable {
            Append(std::move(batch), expected_offset, std::move(done));
          });
      return;
    }
    Append(std::move(batch), expected_offset, std::move(done));
  }
  void PostBehindAnswers(absl::AnyInvocable<void()> task) override { loop_.Post(std::move(task)); }
  Offset log_start() const override { return {}; }
  Offset high_watermark() const override {
    return entries.empty() ? Offset() : entries.back().header.end_offset();
  }
  absl::StatusOr<FetchResult> ReadNow(Offset from, size_t /*max_bytes*/,
                                      ReadSource /*source*/) override {
    FetchResult result{.entries = {}, .log_start = {}, .high_watermark = high_watermark()};
    for (const log::Entry& entry : entries) {
      if (entry.header.base_offset >= from) result.entries.push_back(entry);
    }
    return result;
  }
  void CountConsumed(uint64_t /*records*/, uint64_t /*bytes*/) override {}
  RecordWait AwaitRecords(Offset /*from*/, Ready /*ready*/) override { return {}; }
  absl::StatusOr<Offset> Find(LogPlace /*place*/) const override { return Offset(); }
  void AwaitPlace(LogPlace /*place*/, EndIs end, Ready ready) override {
    barriers += end == EndIs::kProven ? 1 : 0;
    loop_.Post([ready = std::move(ready)]() mutable { ready(absl::OkStatus()); });
  }

  void Append(log::Batch batch, std::optional<Offset> expected, ProduceCallback done) {
    const Offset next = high_watermark();
    if (expected && *expected != next) {
      return done(absl::FailedPreconditionError("another offset"));
    }
    entries.push_back(
        log::MakeBatchEntry(std::move(batch), Index(entries.size() + 1), Term(1), next));
    done(ProduceResult{.base_offset = next, .timestamp_ms = 0});
  }
  void Append(std::string_view record) {
    log::BatchBuilder builder;
    builder.Add(std::nullopt, record, 0);
    Append(builder.Take(), std::nullopt, [](const absl::StatusOr<ProduceResult>&) {});
  }

  std::vector<log::Entry> entries;
  bool holds = false;  // appends wait in `held`
  std::vector<absl::AnyInvocable<void()>> held;
  int writes = 0;
  int barriers = 0;

 private:
  env::Executor& loop_;
};

// Keeps the last record, and counts all records.
class LastRecord final : public StateLog::State {
 public:
  absl::Status Apply(std::string_view record) override {
    if (record == "unreadable") return absl::UnimplementedError("a newer program wrote it");
    last = std::string(record);
    ++applied;
    return absl::OkStatus();
  }
  size_t size_bytes() const override { return last.size(); }
  std::vector<std::string> RecordsBehind(std::string& after, size_t /*max_bytes*/) const override {
    after.clear();
    return {"anew"};
  }

  std::string last;
  int applied = 0;
};

class StateLogTest : public testing::Test {
 protected:
  // Stands in for the log's owner.
  struct Owner {
    Owner(const StateLog::Dependencies& dependencies, std::shared_ptr<Partition> partition)
        : log(dependencies, std::move(partition), state,
              [this](const absl::Status& why) { lost = why; }) {}

    LastRecord state;
    std::optional<absl::Status> lost;
    bool ready = false;
    StateLog log;
  };

  std::shared_ptr<Owner> Start() {
    auto owner = std::make_shared<Owner>(
        StateLog::Dependencies{.executor = loop_, .reader = loop_, .clock = clock_}, partition_);
    owner->log.Start(owner, "first", [&ready = owner->ready] { ready = true; });
    loop_.RunFor(1);
    return owner;
  }

  env::SimClock clock_;
  env::SimExecutor loop_{clock_};
  const std::shared_ptr<MemoryPartition> partition_ = std::make_shared<MemoryPartition>(loop_);
};

TEST_F(StateLogTest, TakesInWhatIsThereBeforeItIsReady) {
  partition_->Append("old");
  partition_->Append("newer");
  const auto owner = Start();
  EXPECT_TRUE(owner->ready);
  EXPECT_EQ(owner->state.applied, 3);
  EXPECT_EQ(owner->state.last, "first");
  EXPECT_EQ(partition_->entries.size(), 3u);
}

TEST_F(StateLogTest, WhatWaitsGoesTogetherAndIsTakenInWhenItIsCommitted) {
  const auto owner = Start();
  partition_->holds = true;
  int done = 0;
  for (const char* record : {"a", "b", "c", "d"}) {
    owner->log.Write({record}, [&done](bool written) { done += written ? 1 : 100; });
  }
  loop_.RunFor(1);
  EXPECT_EQ(partition_->held.size(), 2u) << "two at a time";
  EXPECT_EQ(owner->state.last, "first");
  EXPECT_EQ(owner->log.queued_bytes(), 4u);
  while (!partition_->held.empty()) {
    for (auto& append : std::exchange(partition_->held, {})) append();
    loop_.RunFor(1);
  }
  EXPECT_EQ(done, 4);
  EXPECT_EQ(owner->state.last, "d");
  EXPECT_EQ(owner->log.queued_bytes(), 0u);
  EXPECT_EQ(partition_->entries.size(), 4u) << "first, a, b, and the others in one";
}

TEST_F(StateLogTest, ANodeThatLedBeforeWritesNoMoreAndAnswersAllWhoWait) {
  const auto before = Start();
  const auto now = Start();
  EXPECT_TRUE(now->ready);
  int refused = 0;
  before->log.Write({"late"}, [&](bool written) { refused += written ? 100 : 1; });
  loop_.RunFor(1);
  ASSERT_TRUE(before->lost.has_value());
  EXPECT_TRUE(before->lost->ok()) << "another node may lead";
  before->log.End();
  EXPECT_EQ(refused, 1);
  before->log.Write({"after"}, [&](bool written) { refused += written ? 100 : 1; });
  before->log.Confirm([&](bool confirmed) { refused += confirmed ? 100 : 1; });
  EXPECT_EQ(refused, 3);
  EXPECT_EQ(partition_->entries.size(), 2u);
}

TEST_F(StateLogTest, ARecordThatCannotBeReadIsNamed) {
  partition_->Append("unreadable");
  const auto owner = Start();
  ASSERT_TRUE(owner->lost.has_value());
  EXPECT_TRUE(absl::IsUnimplemented(*owner->lost));
  EXPECT_FALSE(owner->ready);
}

TEST_F(StateLogTest, OneBarrierConfirmsForAllWhoWait) {
  const auto owner = Start();
  const int before = partition_->barriers;
  int confirmed = 0;
  for (int i = 0; i < 10; ++i) owner->log.Confirm([&](bool done) { confirmed += done ? 1 : 100; });
  loop_.RunFor(1);
  EXPECT_EQ(confirmed, 10);
  EXPECT_EQ(partition_->barriers - before, 2) << "the first, and one for the others";
}

TEST_F(StateLogTest, TheStateIsWrittenAnewWhenTheLogHasOutgrownIt) {
  const auto owner = Start();
  const std::string large(1 << 20, 'x');
  for (int i = 0; i < 18; ++i) {
    owner->log.Write({large}, [](bool /*written*/) {});
    loop_.RunFor(1);
  }
  EXPECT_EQ(owner->state.applied, 1 + 18 + 1);
}

TEST_F(StateLogTest, AnOwnerThatIsGoneIsNotCalled) {
  auto owner = Start();
  partition_->holds = true;
  owner->log.Write({"a"}, [](bool /*written*/) { FAIL() << "its owner is gone"; });
  owner.reset();
  for (auto& append : std::exchange(partition_->held, {})) append();
  loop_.RunFor(1);
}

}  // namespace
}  // namespace cairn::broker
