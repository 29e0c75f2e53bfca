#include "cairn/producer.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <array>
#include <atomic>
#include <map>
#include <memory>
#include <mutex>
#include <set>
#include <stdexcept>
#include <string>
#include <thread>

#include "base/outcome.h"
#include "base/status_testing.h"
#include "cairn/admin.h"
#include "cairn/coroutine.h"
#include "cairn/error.h"
#include "cairn/log.h"
#include "client/broker_testing.h"
#include "log/records.h"

namespace cairn::client {
namespace {

using Act = ScriptedBroker::Act;
using ::testing::HasSubstr;

Act StoreAll(int /*nth*/, const logapi::v1::ProduceRequest& /*request*/) { return {}; }

absl::Status Overloaded() {
  return base::MakeError(absl::StatusCode::kResourceExhausted, "later", base::reason::kOverloaded);
}
absl::Status TooLarge() {
  return base::MakeError(absl::StatusCode::kInvalidArgument, "too large",
                         base::reason::kBatchTooLarge);
}

// Produces "0", "1", … and keeps what the callbacks say.
class TestRun {
 public:
  explicit TestRun(const ScriptedBroker& broker, ProducerOptions options = {}) {
    auto client = Client::Create({.address = broker.address()});
    EXPECT_TRUE(client.ok());
    options.topic = "t";
    auto producer = Producer::Create(*client, std::move(options));
    EXPECT_TRUE(producer.ok()) << producer.status();
    if (producer.ok()) producer_ = *std::move(producer);
  }

  // One batch for each record: a flush that does not wait for the answers would hide the
  // pipelining, so batches are cut by size.
  void ProduceBatches(int count) {
    const std::string padding(600, ' ');
    for (int i = 0; i < count; ++i, ++next_) {
      const int number = next_;
      const absl::Status taken = producer_->Produce(
          {.value = std::to_string(number) + padding},
          [this, number](const absl::StatusOr<Delivery>& delivery) {
            std::lock_guard<std::mutex> lock(mutex_);
            EXPECT_TRUE(results_.emplace(number, delivery).second) << "told twice: " << number;
          });
      EXPECT_TRUE(taken.ok()) << taken;
    }
  }

  Producer& producer() { return *producer_; }
  std::map<int, absl::StatusOr<Delivery>> results() const {
    std::lock_guard<std::mutex> lock(mutex_);
    return results_;
  }

 private:
  mutable std::mutex mutex_;
  std::map<int, absl::StatusOr<Delivery>> results_;
  int next_ = 0;
  std::unique_ptr<Producer> producer_;
};

// One record of 600 bytes fills a batch.
ProducerOptions OneRecordPerBatch() { return {.linger_ms = 1, .batch_bytes = 1024}; }

// Values in the order in which the broker stored them.
std::vector<int> StoredNumbers(const ScriptedBroker& broker) {
  std::vector<int> numbers;
  for (const auto& batch : broker.stored()) {
    log::RecordsReader reader(batch.records, 0);
    log::RecordView record;
    while (true) {
      const auto more = reader.Next(record);
      EXPECT_TRUE(more.ok()) << more.status();
      if (!more.ok() || !*more) break;
      numbers.push_back(std::stoi(std::string(*record.value)));
    }
  }
  return numbers;
}

std::vector<int> UpTo(int count) {
  std::vector<int> numbers;
  for (int i = 0; i < count; ++i) numbers.push_back(i);
  return numbers;
}

TEST(ProducerTest, DeliversEachRecordWithItsOffset) {
  const ScriptedBroker broker(StoreAll);
  TestRun run(broker, OneRecordPerBatch());
  run.ProduceBatches(100);
  EXPECT_TRUE(run.producer().Flush().ok());
  const auto results = run.results();
  ASSERT_EQ(results.size(), 100u);
  for (const auto& [number, delivery] : results) {
    ASSERT_TRUE(delivery.ok()) << delivery.status();
    EXPECT_EQ(delivery->offset, static_cast<uint64_t>(number));
  }
  EXPECT_EQ(StoredNumbers(broker), UpTo(100));
}

TEST(ProducerTest, SharesABatchWithinTheLinger) {
  const ScriptedBroker broker(StoreAll);
  TestRun run(broker, {.linger_ms = 60'000});
  run.ProduceBatches(100);
  EXPECT_TRUE(run.producer().Flush().ok());
  ASSERT_EQ(broker.stored().size(), 1u);
  EXPECT_EQ(broker.stored()[0].record_count, 100u);
}

TEST(ProducerTest, SendsAgainInOrderWhenTheStreamBreaksBeforeStoring) {
  const ScriptedBroker broker([](int nth, const logapi::v1::ProduceRequest&) -> Act {
    return {.kind = nth % 7 == 3 ? Act::kBreakBefore : Act::kStore};
  });
  TestRun run(broker, OneRecordPerBatch());
  run.ProduceBatches(40);
  EXPECT_TRUE(run.producer().Flush().ok());
  EXPECT_EQ(StoredNumbers(broker), UpTo(40));
}

TEST(ProducerTest, StoresOnceWhenTheAnswerIsLost) {
  const ScriptedBroker broker([](int nth, const logapi::v1::ProduceRequest&) -> Act {
    return {.kind = nth % 5 == 2 ? Act::kBreakAfter : Act::kStore};
  });
  TestRun run(broker, OneRecordPerBatch());
  run.ProduceBatches(40);
  EXPECT_TRUE(run.producer().Flush().ok());
  EXPECT_EQ(StoredNumbers(broker), UpTo(40));
  for (const auto& [number, delivery] : run.results()) {
    ASSERT_TRUE(delivery.ok()) << delivery.status();
    EXPECT_EQ(delivery->offset, static_cast<uint64_t>(number));
  }
}

TEST(ProducerTest, SendsAgainInOrderWhatABusyBrokerRefused) {
  const ScriptedBroker broker([](int nth, const logapi::v1::ProduceRequest&) -> Act {
    if (nth % 6 == 1) return {.kind = Act::kRefuse, .refusal = Overloaded()};
    return {};
  });
  TestRun run(broker, OneRecordPerBatch());
  run.ProduceBatches(40);
  EXPECT_TRUE(run.producer().Flush().ok());
  EXPECT_EQ(StoredNumbers(broker), UpTo(40));
}

TEST(ProducerTest, ARefusalForGoodFailsItsBatchAndNoOther) {
  const ScriptedBroker broker([](int /*nth*/, const logapi::v1::ProduceRequest& request) -> Act {
    if (request.batch().records().find("13 ") != std::string::npos) {
      return {.kind = Act::kRefuse, .refusal = TooLarge()};
    }
    return {};
  });
  TestRun run(broker, OneRecordPerBatch());
  run.ProduceBatches(40);
  const absl::Status flushed = run.producer().Flush();
  EXPECT_EQ(ErrorReason(flushed), "BATCH_TOO_LARGE") << flushed;
  EXPECT_TRUE(run.producer().Flush().ok()) << "a failure is reported once";
  std::vector<int> expected = UpTo(40);
  expected.erase(expected.begin() + 13);
  EXPECT_EQ(StoredNumbers(broker), expected);
  for (const auto& [number, delivery] : run.results()) EXPECT_EQ(delivery.ok(), number != 13);
  EXPECT_EQ(broker.stored().back().epoch, 1) << "the hole in the sequence takes a new epoch";
}

// Record 0 is stored, but its answer is lost. Its retries are refused until record 1 has failed,
// which takes a new epoch.
TEST(ProducerTest, ABatchThatMayBeStoredIsNotSentAgainWithANewEpoch) {
  const ScriptedBroker broker([](int nth, const logapi::v1::ProduceRequest& request) -> Act {
    if (nth == 0) return {.kind = Act::kBreakAfter};
    if (request.producer().epoch() > 0) return {};
    const bool is_first = request.producer().base_sequence() == 0;
    return {.kind = Act::kRefuse, .refusal = is_first ? Overloaded() : TooLarge()};
  });
  TestRun run(broker, OneRecordPerBatch());
  run.ProduceBatches(2);
  EXPECT_FALSE(run.producer().Flush().ok());
  EXPECT_EQ(StoredNumbers(broker), UpTo(1));
  EXPECT_EQ(OutcomeOf(run.results().at(0).status()), Outcome::kUnknown);

  run.ProduceBatches(1);
  EXPECT_EQ(run.producer().Flush(), absl::OkStatus());
  EXPECT_EQ(StoredNumbers(broker), std::vector({0, 2}));
}

TEST(ProducerTest, ReportsTheBrokersRefusalWhenItsTimeIsUp) {
  const ScriptedBroker broker([](int, const logapi::v1::ProduceRequest&) -> Act {
    return {.kind = Act::kRefuse, .refusal = Overloaded()};
  });
  ProducerOptions options = OneRecordPerBatch();
  options.delivery_timeout_ms = 300;
  options.max_in_flight = 1;
  TestRun run(broker, options);
  run.ProduceBatches(1);
  const absl::Status flushed = run.producer().Flush();
  EXPECT_EQ(ErrorReason(flushed), "OVERLOADED") << flushed;
}

TEST(ProducerTest, SaysThatNobodyKnowsWhenTheBrokerStaysAway) {
  auto broker = std::make_unique<ScriptedBroker>(StoreAll);
  ProducerOptions options = OneRecordPerBatch();
  options.delivery_timeout_ms = 300;
  TestRun run(*broker, options);
  broker.reset();
  run.ProduceBatches(3);
  const absl::Status flushed = run.producer().Flush();
  EXPECT_EQ(flushed.code(), absl::StatusCode::kDeadlineExceeded) << flushed;
  EXPECT_EQ(run.results().size(), 3u);
}

// On a slow link, or at a slow disk: the timeout is for one that stands still.
TEST(ProducerTest, ARecordWaitsLongerThanItsTimeoutWhileThoseBeforeItAreStored) {
  const ScriptedBroker broker([](int, const logapi::v1::ProduceRequest&) -> Act {
    std::this_thread::sleep_for(std::chrono::milliseconds(200));
    return {};
  });
  ProducerOptions options = OneRecordPerBatch();
  options.delivery_timeout_ms = 1'500;
  options.max_in_flight = 1;
  TestRun run(broker, options);
  run.ProduceBatches(12);
  EXPECT_TRUE(run.producer().Flush().ok());
  EXPECT_EQ(StoredNumbers(broker), UpTo(12));
}

TEST(ProducerTest, RefusesWhatDoesNotFit) {
  const ScriptedBroker broker(StoreAll);
  TestRun run(broker);
  const std::string large(1001, 'x');
  const absl::Status refused = run.producer().Produce({.value = large});
  EXPECT_EQ(ErrorReason(refused), "RECORD_TOO_LARGE");
  EXPECT_EQ(ErrorMetadata(refused)["limit_bytes"], "1000");
}

TEST(ProducerTest, FailsOrWaitsWhenTheBufferIsFull) {
  std::atomic<bool> busy = true;
  const ScriptedBroker broker([&busy](int, const logapi::v1::ProduceRequest&) -> Act {
    if (busy) return {.kind = Act::kRefuse, .refusal = Overloaded()};
    return {};
  });
  ProducerOptions options = OneRecordPerBatch();
  options.buffer_bytes = 10'000;
  options.when_full = WhenFull::kFail;
  TestRun run(broker, options);
  const std::string value(600, 'x');
  absl::Status last;
  int taken = 0;
  while (taken < 1000 && (last = run.producer().Produce({.value = value})).ok()) ++taken;
  EXPECT_EQ(last.code(), absl::StatusCode::kResourceExhausted) << last;
  EXPECT_GE(taken, 10);
  EXPECT_LE(taken, 17);
  busy = false;
  EXPECT_TRUE(run.producer().Flush().ok());
  EXPECT_TRUE(run.producer().Produce({.value = value}).ok());
}

TEST(ProducerTest, KeepsEachKeyInOnePartition) {
  std::mutex mutex;
  std::map<std::string, std::set<int32_t>> partitions;  // by key
  const ScriptedBroker broker(
      [&](int, const logapi::v1::ProduceRequest& request) -> Act {
        log::RecordsReader reader(request.batch().records(), 0);
        log::RecordView record;
        std::lock_guard<std::mutex> lock(mutex);
        while (reader.Next(record).value_or(false)) {
          partitions[std::string(*record.key)].insert(request.partition());
        }
        return {};
      },
      /*partitions=*/8);
  // The broker's sequence rule is of one partition: without idempotence here.
  TestRun run(broker, {.linger_ms = 1, .batch_bytes = 1024, .idempotent = false});
  for (int i = 0; i < 1000; ++i) {
    ASSERT_TRUE(run.producer().Produce({.key = "key" + std::to_string(i % 50), .value = "v"}).ok());
  }
  ASSERT_TRUE(run.producer().Flush().ok());
  std::set<int32_t> used;
  for (const auto& [key, where] : partitions) {
    EXPECT_EQ(where.size(), 1u) << key;
    used.insert(where.begin(), where.end());
  }
  EXPECT_EQ(partitions.size(), 50u);
  EXPECT_GT(used.size(), 4u);
}

// A topic that grows from one partition to five, which moves the key "abc" to partition 2.
class GrowingTopicTest : public testing::Test {
 protected:
  void Start(ProducerOptions options) {
    options.topic = "t";
    options.linger_ms = 0;
    producer_ = Producer::Create(client_, std::move(options)).value();
  }
  void Grow() {
    broker_.set_partitions(5);
    ASSERT_OK(Admin(client_).DescribeTopic("t"));
    while (producer_->partition_count() != 5) std::this_thread::yield();
  }
  // The retries give a record that is not held back ample opportunity to overtake.
  void AwaitRetriesOfZero() {
    const int target = requests_[0] + 2;
    while (requests_[0] < target) std::this_thread::yield();
  }
  Act Answer(const logapi::v1::ProduceRequest& request) {
    EXPECT_TRUE(request.has_partition());
    const int nth = requests_.at(static_cast<size_t>(request.partition()))++;
    if (request.partition() == 0 && is_zero_busy_) return {Act::kRefuse, Overloaded()};
    if (request.partition() == 0 && is_zero_rejecting_) return {Act::kRefuse, TooLarge()};
    if (request.partition() == 0 || nth > 0) return {};
    return {Act::kRefuse, base::MakeError(absl::StatusCode::kNotFound, "this node is behind",
                                          base::reason::kUnknownPartition)};
  }

  std::array<std::atomic<int>, 5> requests_{};  // by partition
  std::atomic<bool> is_zero_busy_ = false;
  std::atomic<bool> is_zero_rejecting_ = false;
  ScriptedBroker broker_{
      [this](int /*nth*/, const logapi::v1::ProduceRequest& request) { return Answer(request); }};
  std::shared_ptr<Client> client_ = Client::Create({.address = broker_.address()}).value();
  std::unique_ptr<Producer> producer_;
};

TEST_F(GrowingTopicTest, AKeyThatMovesWaitsForItsEarlierRecords) {
  Start({.idempotent = false});  // The broker's sequence rule is of one partition.
  is_zero_busy_ = true;
  ASSERT_OK(producer_->Produce({.key = "abc", .value = "0"}));
  ASSERT_NO_FATAL_FAILURE(Grow());
  ASSERT_OK(producer_->Produce({.key = "abc", .value = "1"}));
  AwaitRetriesOfZero();
  EXPECT_EQ(requests_[2], 0);

  is_zero_busy_ = false;
  EXPECT_OK(producer_->Close());
  EXPECT_EQ(StoredNumbers(broker_), UpTo(2));
  EXPECT_EQ(requests_[2], 2) << "a node that does not know the partition yet is asked again";
}

TEST_F(GrowingTopicTest, AKeyDoesNotContinueElsewhereAfterAFailure) {
  Start({.stop_at_failure = true});
  is_zero_busy_ = true;
  ASSERT_OK(producer_->Produce({.key = "abc", .value = "0"}));
  ASSERT_NO_FATAL_FAILURE(Grow());
  absl::Status later;
  ASSERT_OK(producer_->Produce({.key = "abc", .value = "1"},
                               [&later](const auto& delivery) { later = delivery.status(); }));
  is_zero_rejecting_ = true;
  is_zero_busy_ = false;

  EXPECT_EQ(ErrorReason(producer_->Flush()), "BATCH_TOO_LARGE");
  EXPECT_TRUE(absl::IsAborted(later)) << later;
  EXPECT_EQ(OutcomeOf(later), Outcome::kNotStored);
  EXPECT_EQ(requests_[2], 0);
}

TEST_F(GrowingTopicTest, ExpectedOffsetsStayInTheirPartition) {
  Start({.expected_offset = 0});
  ASSERT_NO_FATAL_FAILURE(Grow());
  EXPECT_TRUE(absl::IsInvalidArgument(producer_->Produce({.key = "abc", .value = "0"})));
  for (const char* value : {"0", "1", "2"}) {
    ASSERT_OK(producer_->Produce({.value = value}));
    ASSERT_OK(producer_->Flush());
  }
  EXPECT_EQ(requests_[0], 3);
}

TEST(ProducerTest, ACallbackCannotWaitForItsOwnProducer) {
  const ScriptedBroker broker(StoreAll);
  TestRun run(broker);
  Producer& producer = run.producer();
  absl::Status closed;
  ASSERT_TRUE(
      producer.Produce({.value = "1"}, [&](const auto&) { closed = producer.Close(); }).ok());
  EXPECT_EQ(producer.Flush(), absl::OkStatus());
  EXPECT_TRUE(absl::IsFailedPrecondition(closed)) << closed;
}

TEST(ProducerTest, CloseStoresEachRecordThatAnotherThreadWasToldIsAccepted) {
  const ScriptedBroker broker(StoreAll);
  TestRun run(broker);
  std::atomic<size_t> accepted = 0;
  std::thread writer([&] {
    while (run.producer().Produce({.value = "0"}).ok()) ++accepted;
  });
  while (accepted == 0) std::this_thread::yield();
  EXPECT_EQ(run.producer().Close(), absl::OkStatus());
  writer.join();
  EXPECT_EQ(StoredNumbers(broker).size(), accepted);
}

TEST(ProducerTest, TheOpenBatchesOfManyPartitionsDoNotFillTheBuffer) {
  const ScriptedBroker broker(StoreAll, 300);
  TestRun run(broker, {.linger_ms = 3'600'000, .when_full = WhenFull::kFail});
  for (int i = 0; i < 3'000; ++i) {
    ASSERT_EQ(run.producer().Produce({.key = std::to_string(i), .value = "0"}), absl::OkStatus());
  }
}

TEST(ProducerTest, NamesAnUnknownTopicAndAWrongOption) {
  const ScriptedBroker broker(StoreAll);
  const auto client = Client::Create({.address = broker.address()});
  EXPECT_EQ(ErrorReason(Producer::Create(*client, {.topic = "x"}).status()), "UNKNOWN_TOPIC");
  const auto wrong = Producer::Create(*client, {.topic = "t", .max_in_flight = 0});
  EXPECT_THAT(wrong.status().ToString(), HasSubstr("max_in_flight is 0; expected 1 to 256"));
}

TEST(ProducerTest, WhatWasNotFlushedIsCancelledByTheDestructor) {
  const ScriptedBroker broker([](int, const logapi::v1::ProduceRequest&) -> Act {
    return {.kind = Act::kRefuse, .refusal = Overloaded()};
  });
  int cancelled = 0;
  {
    const auto client = Client::Create({.address = broker.address()});
    const auto producer = Producer::Create(*client, {.topic = "t"});
    ASSERT_TRUE(producer.ok());
    for (int i = 0; i < 10; ++i) {
      ASSERT_TRUE((*producer)
                      ->Produce({.value = "x"},
                                [&](const absl::StatusOr<Delivery>& delivery) {
                                  cancelled += absl::IsCancelled(delivery.status()) ? 1 : 0;
                                })
                      .ok());
    }
  }
  EXPECT_EQ(cancelled, 10);
}

// Nothing is acknowledged: the buffer stays full.
TEST(ProducerTest, CancelEndsCallsThatWait) {
  const ScriptedBroker broker([](int, const logapi::v1::ProduceRequest&) {
    return Act{.kind = Act::kRefuse, .refusal = Overloaded()};
  });
  TestRun run(broker, {.batch_bytes = 1024, .buffer_bytes = 4096});
  std::atomic<bool> full = false;
  std::atomic<int> failed = 0;
  absl::Status ended;
  std::thread blocked([&] {
    const std::string value(600, 'x');
    while (ended.ok()) {
      full = run.producer().ProduceFor({.value = value}, std::chrono::milliseconds(0)).code() ==
             absl::StatusCode::kResourceExhausted;
      ended = run.producer().Produce({.value = value}, [&](const absl::StatusOr<Delivery>& answer) {
        EXPECT_TRUE(absl::IsCancelled(answer.status())) << answer.status();
        ++failed;
      });
    }
  });
  while (!full) std::this_thread::yield();
  run.producer().Cancel();
  blocked.join();
  EXPECT_TRUE(absl::IsCancelled(ended)) << ended;
  EXPECT_TRUE(absl::IsCancelled(run.producer().Flush()));
  EXPECT_TRUE(absl::IsCancelled(run.producer().Produce({.value = "later"})));
}

TEST(ProducerTest, AFullBufferSaysWhyItDoesNotEmptyAndSoDoesTheLog) {
  const ScriptedBroker broker([](int, const logapi::v1::ProduceRequest&) {
    return Act{.kind = Act::kRefuse,
               .refusal = base::MakeError(absl::StatusCode::kResourceExhausted, "the disk is full",
                                          base::reason::kDiskFull)};
  });
  std::atomic<int> lines = 0;
  SetLogHook([&](LogLevel level, std::string_view text) {
    if (level == LogLevel::kError && text.find("the disk is full") != text.npos) ++lines;
  });
  TestRun run(broker, {.linger_ms = 0, .batch_bytes = 1024, .buffer_bytes = 4096});
  absl::Status full;
  while (full.ok() || full.message().find("the disk is full") == full.message().npos) {
    full =
        run.producer().ProduceFor({.value = std::string(600, 'x')}, std::chrono::milliseconds(1));
  }
  EXPECT_TRUE(absl::IsResourceExhausted(full)) << full;
  EXPECT_THAT(std::string(run.producer().Flush(1).message()), HasSubstr("the disk is full"));
  while (lines == 0) std::this_thread::yield();
  run.producer().Cancel();
  SetLogHook(nullptr);
  EXPECT_EQ(lines, 1) << "once in each outage, not at each try";
}

TEST(ProducerTest, StoresNothingBehindARecordThatFailed) {
  const ScriptedBroker broker([](int nth, const logapi::v1::ProduceRequest&) {
    return nth == 3 ? Act{.kind = Act::kRefuse, .refusal = TooLarge()} : Act{};
  });
  ProducerOptions options = OneRecordPerBatch();
  options.stop_at_failure = true;
  TestRun run(broker, std::move(options));
  const std::string value(600, ' ');
  std::atomic<int> told = 0;
  std::atomic<int> stored = 0;
  int taken = 0;
  for (int i = 0; i < 100; ++i) {
    const absl::Status status = run.producer().Produce(
        {.value = std::to_string(i) + value}, [&](const absl::StatusOr<Delivery>& answer) {
          ++told;
          if (answer.ok()) ++stored;
          EXPECT_NE(OutcomeOf(answer.status()), Outcome::kUnknown);
        });
    if (status.ok()) ++taken;
  }
  EXPECT_FALSE(run.producer().Flush().ok());
  EXPECT_EQ(told, taken);
  EXPECT_EQ(stored, 3);
  EXPECT_EQ(StoredNumbers(broker), UpTo(3));
  const absl::Status refused = run.producer().Produce({.value = "later"});
  EXPECT_TRUE(absl::IsAborted(refused)) << refused;
  EXPECT_THAT(std::string(refused.message()), HasSubstr("too large"));
}

TEST(ProducerTest, ExpectsEachBatchBehindTheOneBefore) {
  std::mutex mutex;
  std::vector<uint64_t> expected;
  const ScriptedBroker broker([&](int, const logapi::v1::ProduceRequest& request) {
    const std::lock_guard<std::mutex> lock(mutex);
    expected.push_back(request.expected_offset());
    return Act();
  });
  ProducerOptions options = OneRecordPerBatch();
  options.expected_offset = 7;
  TestRun run(broker, std::move(options));
  run.ProduceBatches(3);
  EXPECT_TRUE(run.producer().Flush().ok());
  EXPECT_EQ(expected, (std::vector<uint64_t>{7, 8, 9}));
}

TEST(ProducerTest, AsksTheApplicationForThePartition) {
  const ScriptedBroker broker(StoreAll, 3);
  TestRun run(broker, {.partitioner = [](const Record& record, int32_t count) {
                return record.value == "wrong" ? count : count - 1;
              }});
  std::atomic<int32_t> partition = -1;
  auto own = std::make_unique<int>(2);  // so that the callback can only be moved
  EXPECT_TRUE(
      run.producer()
          .Produce({.value = "x"},
                   [&partition, own = std::move(own)](const absl::StatusOr<Delivery>& answer) {
                     partition = answer->partition == *own ? answer->partition : -1;
                   })
          .ok());
  EXPECT_TRUE(run.producer().Flush(std::chrono::seconds(60)).ok());
  EXPECT_EQ(partition, 2);
  EXPECT_EQ(ErrorReason(run.producer().Produce({.value = "wrong"})), "UNKNOWN_PARTITION");
}

TEST(ProducerDeathTest, AnExceptionInACallbackEndsTheProgram) {
  GTEST_FLAG_SET(death_test_style, "threadsafe");
  EXPECT_DEATH(
      {
        const ScriptedBroker broker(StoreAll);
        TestRun run(broker);
        (void)run.producer().Produce({.value = "x"}, [](const absl::StatusOr<Delivery>&) {
          throw std::runtime_error("from a callback");
        });
        (void)run.producer().Flush();
      },
      "from a callback");
}

struct Detached {
  struct promise_type {
    Detached get_return_object() { return {}; }
    std::suspend_never initial_suspend() { return {}; }
    std::suspend_never final_suspend() noexcept { return {}; }
    void return_void() {}
    void unhandled_exception() { std::terminate(); }
  };
};

Detached StoreTwice(Producer& producer, std::atomic<int64_t>& sum) {
  for (int i = 0; i < 2; ++i) {
    const absl::StatusOr<Delivery> stored = co_await Store(producer, {.value = "x"});
    EXPECT_TRUE(stored.ok()) << stored.status();
    sum += static_cast<int64_t>(stored->offset) + 1;
  }
}

TEST(ProducerTest, CoroutinesAwaitTheAnswer) {
  const ScriptedBroker broker(StoreAll);
  TestRun run(broker, {.linger_ms = 0});
  std::atomic<int64_t> sum = 0;
  StoreTwice(run.producer(), sum);
  while (sum < 3) std::this_thread::yield();
  EXPECT_TRUE(run.producer().Flush().ok());
}

TEST(ErrorTest, TellsWhetherItIsStored) {
  EXPECT_EQ(OutcomeOf(absl::OkStatus()), Outcome::kDone);
  EXPECT_EQ(OutcomeOf(TooLarge()), Outcome::kNotStored);
  EXPECT_EQ(OutcomeOf(absl::DeadlineExceededError("")), Outcome::kUnknown);
  EXPECT_EQ(OutcomeOf(base::WithUnknownOutcome(Overloaded())), Outcome::kUnknown);
  EXPECT_EQ(OutcomeOf(base::MakeError(absl::StatusCode::kAlreadyExists, "long ago",
                                      base::reason::kDuplicateSequence)),
            Outcome::kDone);
}

}  // namespace
}  // namespace cairn::client
