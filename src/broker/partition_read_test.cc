#include <gtest/gtest.h>

#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "base/error_info.h"
#include "broker/partition.h"
#include "env/sim/sim_clock.h"
#include "env/sim/sim_executor.h"
#include "log/records.h"

namespace cairn::broker {
namespace {

// A log with one record at each offset from `start` to `end`. Records before `here` must be
// awaited.
class ScriptedPartition final : public Partition,
                                public std::enable_shared_from_this<ScriptedPartition> {
 public:
  void Produce(log::Batch, std::optional<Offset>, ProduceCallback) override {}
  void PostBehindAnswers(absl::AnyInvocable<void()>) override {}
  void CountConsumed(uint64_t, uint64_t) override {}
  Offset log_start() const override { return start; }
  Offset high_watermark() const override { return end; }

  absl::StatusOr<FetchResult> ReadNow(Offset from, size_t, ReadSource) override {
    if (from < start || from > end) return OutOfLog(from, start, end);
    FetchResult result{.entries = {}, .from = from, .log_start = start, .high_watermark = end};
    if (from < here || from == end) return result;
    log::BatchBuilder builder;
    builder.Add("key", "value", 1);
    result.entries.push_back(log::MakeBatchEntry(builder.Take(), Index(1), Term(1), from));
    return result;
  }
  RecordWait AwaitRecords(Offset, Ready ready) override {
    waiting = std::move(ready);
    return {shared_from_this(), 1};
  }
  void Cancel(uint64_t) { Wake(absl::CancelledError("cancelled")); }
  absl::StatusOr<Offset> Find(LogPlace place) const override {
    if (place.kind != LogPlace::Kind::kEnd) return start;
    return knows_end ? absl::StatusOr<Offset>(end) : absl::UnavailableError("no leader has told");
  }
  void AwaitPlace(LogPlace, EndIs needed, Ready ready) override {
    if (needed == EndIs::kProven) end = std::max(end, leaders_end);
    if (needed == EndIs::kAny || knows_end) return ready(absl::OkStatus());
    waiting = std::move(ready);
  }
  void Wake(absl::Status status = absl::OkStatus()) {
    if (waiting) std::exchange(waiting, nullptr)(std::move(status));
  }

  Offset start{5};
  Offset here{5};
  Offset end{10};
  Offset leaders_end;
  bool knows_end = true;
  Ready waiting;
};

class PartitionReadTest : public testing::Test {
 protected:
  Reading Read(LogPlace where, ReadUntil::AtEnd at_end, size_t max_bytes = 1) {
    result_.reset();
    Reading reading = partition_->Read(where, max_bytes, {.at_end = at_end}, workers_,
                                       [this](auto result) { result_ = std::move(result); });
    RunTasks();
    return reading;
  }
  void RunTasks() { executor_.RunFor(1); }
  void Wake() {
    partition_->Wake();
    RunTasks();
  }
  // The offset of the first batch that was read, or nullopt.
  std::optional<Offset> FirstRead() const {
    if (!result_ || !result_->ok() || (*result_)->entries.empty()) return std::nullopt;
    return (*result_)->entries[0].header.base_offset;
  }

  env::SimClock clock_;
  env::SimExecutor executor_{clock_};
  env::ExecutorWorkers workers_{executor_};
  std::shared_ptr<ScriptedPartition> partition_ = std::make_shared<ScriptedPartition>();
  std::optional<absl::StatusOr<FetchResult>> result_;
};

TEST_F(PartitionReadTest, FindsThePlaceAndReadsThere) {
  Read(LogPlace::Start(), ReadUntil::AtEnd::kAnswer);
  EXPECT_EQ(FirstRead(), Offset(5));
  Read(LogPlace::End(), ReadUntil::AtEnd::kAnswer, 0);
  ASSERT_TRUE(result_ && result_->ok());
  EXPECT_EQ((*result_)->from, Offset(10));
  Read(LogPlace::At(Offset(4)), ReadUntil::AtEnd::kWait);
  EXPECT_TRUE(result_ && absl::IsOutOfRange(result_->status()));
}

TEST_F(PartitionReadTest, RecordsThatAreElsewhereAreAlwaysAwaited) {
  partition_->here = Offset(8);
  Read(LogPlace::At(Offset(6)), ReadUntil::AtEnd::kAnswer);
  EXPECT_FALSE(result_.has_value());
  partition_->here = Offset(5);
  Wake();
  EXPECT_EQ(FirstRead(), Offset(6));
}

TEST_F(PartitionReadTest, WaitsAtTheEndUntilARecordComesOrItIsCancelled) {
  Read(LogPlace::End(), ReadUntil::AtEnd::kWait);
  EXPECT_FALSE(result_.has_value());
  partition_->end = Offset(12);
  Wake();
  EXPECT_EQ(FirstRead(), Offset(10));
  Read(LogPlace::End(), ReadUntil::AtEnd::kWait).Cancel();
  EXPECT_TRUE(result_ && absl::IsCancelled(result_->status()));
}

TEST_F(PartitionReadTest, AnEndThatNoLeaderHasToldIsNoAnswer) {
  partition_->knows_end = false;
  Read(LogPlace::At(Offset(11)), ReadUntil::AtEnd::kConfirm);
  EXPECT_FALSE(result_.has_value());
  partition_->knows_end = true;
  partition_->end = Offset(12);
  Wake();
  EXPECT_EQ(FirstRead(), Offset(11));
}

TEST_F(PartitionReadTest, AnOffsetBeyondTheEndIsRejectedOnlyAfterTheLeaderWasAsked) {
  partition_->leaders_end = Offset(12);
  Read(LogPlace::At(Offset(11)), ReadUntil::AtEnd::kConfirm);
  EXPECT_EQ(FirstRead(), Offset(11));
  Read(LogPlace::At(Offset(13)), ReadUntil::AtEnd::kConfirm);
  EXPECT_TRUE(result_ && absl::IsOutOfRange(result_->status()));
}

class ScriptedGate final : public ReadGate {
 public:
  std::optional<size_t> Admit(size_t max_bytes) override {
    is_reserved = is_open;
    return is_open ? std::optional(max_bytes) : std::nullopt;
  }
  RecordWait AwaitAdmission(Partition::Ready ready) override {
    waiting = std::move(ready);
    return {};
  }
  void Release() override { is_reserved = false; }

  bool is_open = false;
  bool is_reserved = false;
  Partition::Ready waiting;
};

TEST_F(PartitionReadTest, RecordsWaitForTheGateButAnIdleReaderReservesNothing) {
  ScriptedGate gate;
  partition_->Read(LogPlace::End(), 1, {.at_end = ReadUntil::AtEnd::kWait, .gate = &gate}, workers_,
                   [this](auto result) { result_ = std::move(result); });
  RunTasks();
  EXPECT_FALSE(gate.waiting);
  partition_->end = Offset(12);
  partition_->here = Offset(11);
  Wake();
  ASSERT_TRUE(gate.waiting);
  gate.is_open = true;
  std::exchange(gate.waiting, nullptr)(absl::OkStatus());
  RunTasks();
  EXPECT_FALSE(result_.has_value() || gate.is_reserved) << "the records are elsewhere";
  partition_->here = Offset(5);
  Wake();
  EXPECT_EQ(FirstRead(), Offset(10));
  EXPECT_TRUE(gate.is_reserved);
}

}  // namespace
}  // namespace cairn::broker
