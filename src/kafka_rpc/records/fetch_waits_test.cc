#include "kafka_rpc/records/fetch_waits.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <map>
#include <memory>
#include <optional>
#include <utility>

#include "absl/status/statusor.h"
#include "env/sim/sim_clock.h"
#include "env/sim/sim_executor.h"

namespace cairn::kafka_rpc {
namespace {

// A partition that implements only the waits.
class WaitingPartition : public broker::Partition,
                         public std::enable_shared_from_this<WaitingPartition> {
 public:
  broker::RecordWait AwaitRecords(Offset from, Ready ready) override {
    waiting_.emplace(++last_, std::pair(from, std::move(ready)));
    return {shared_from_this(), last_};
  }
  void Cancel(uint64_t wait) { Answer(wait, absl::CancelledError("cancelled")); }

  void Grow(Offset end) {
    while (!waiting_.empty() && waiting_.begin()->second.first < end) {
      Answer(waiting_.begin()->first, absl::OkStatus());
    }
  }
  uint64_t registered() const { return last_; }
  size_t waiting() const { return waiting_.size(); }

  MOCK_METHOD(void, Produce, (log::Batch, std::optional<Offset>, ProduceCallback), (override));
  MOCK_METHOD(void, PostBehindAnswers, (absl::AnyInvocable<void()>), (override));
  MOCK_METHOD(Offset, log_start, (), (const, override));
  MOCK_METHOD(Offset, high_watermark, (), (const, override));
  MOCK_METHOD(absl::StatusOr<broker::FetchResult>, ReadNow, (Offset, size_t, broker::ReadSource),
              (override));
  MOCK_METHOD(absl::StatusOr<Offset>, Find, (broker::LogPlace), (const, override));
  MOCK_METHOD(void, AwaitPlace, (broker::LogPlace, broker::EndIs, Ready), (override));
  MOCK_METHOD(void, CountConsumed, (uint64_t, uint64_t), (override));

 private:
  void Answer(uint64_t wait, const absl::Status& status) {
    auto node = waiting_.extract(wait);
    if (!node.empty()) node.mapped().second(status);
  }

  uint64_t last_ = 0;
  std::map<uint64_t, std::pair<Offset, Ready>> waiting_;
};

class FetchWaitsTest : public testing::Test {
 protected:
  void Look() { loop_.RunFor(1); }

  env::SimClock clock_;
  env::SimExecutor loop_{clock_};
  const std::shared_ptr<FetchWaits> waits_ = std::make_shared<FetchWaits>(loop_);
  const std::shared_ptr<WaitingPartition> orders_ = std::make_shared<WaitingPartition>();
  const std::shared_ptr<WaitingPartition> silent_ = std::make_shared<WaitingPartition>();
  int woken_ = 0;
};

TEST_F(FetchWaitsTest, AnIdleConsumerRegistersOnceHoweverOftenItAsks) {
  for (int request = 0; request < 100; ++request) {
    waits_->SetWake([this] { ++woken_; });
    waits_->Add(GroupId(1), orders_, Offset(7));
    waits_->Add(GroupId(2), silent_, Offset(0));
    Look();
    waits_->SetWake(nullptr);
  }
  EXPECT_EQ(orders_->registered(), 1u);
  EXPECT_EQ(silent_->registered(), 1u);
  EXPECT_EQ(woken_, 0);
}

TEST_F(FetchWaitsTest, WhatComesWakesTheRequestOnceAndIsWaitedForAnew) {
  waits_->SetWake([this] { ++woken_; });
  waits_->Add(GroupId(1), orders_, Offset(7));
  waits_->Add(GroupId(2), silent_, Offset(0));
  orders_->Grow(Offset(8));
  silent_->Grow(Offset(1));
  EXPECT_EQ(woken_, 0) << "a shard's thread called";
  Look();
  EXPECT_EQ(woken_, 1);
  waits_->Add(GroupId(1), orders_, Offset(8));
  EXPECT_EQ(orders_->waiting(), 1u);
}

TEST_F(FetchWaitsTest, WhatComesBetweenTwoRequestsWakesNobodyAndIsNotForgotten) {
  waits_->Add(GroupId(1), orders_, Offset(7));
  orders_->Grow(Offset(8));
  Look();
  waits_->SetWake([this] { ++woken_; });
  waits_->Add(GroupId(1), orders_, Offset(8));
  Look();
  EXPECT_EQ(woken_, 0);
  orders_->Grow(Offset(9));
  Look();
  EXPECT_EQ(woken_, 1);
}

// This happens when the replica was closed, and knows of fewer commits after it is opened again.
TEST_F(FetchWaitsTest, WaitsForLessWhenThePartitionHasLess) {
  waits_->SetWake([this] { ++woken_; });
  waits_->Add(GroupId(1), orders_, Offset(7));
  waits_->Add(GroupId(1), orders_, Offset(3));
  EXPECT_EQ(orders_->waiting(), 1u);
  orders_->Grow(Offset(4));
  Look();
  EXPECT_EQ(woken_, 1);
}

TEST_F(FetchWaitsTest, AStopLeavesNothingBehind) {
  waits_->SetWake([this] { ++woken_; });
  waits_->Add(GroupId(1), orders_, Offset(7));
  waits_->Stop();
  EXPECT_EQ(orders_->waiting(), 0u);
  Look();
  EXPECT_EQ(woken_, 0);
}

}  // namespace
}  // namespace cairn::kafka_rpc
