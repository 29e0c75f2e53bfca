#include "groups/share/grant_reading.h"

#include <gtest/gtest.h>

#include <memory>
#include <optional>
#include <utility>

#include "env/sim/sim_clock.h"
#include "env/sim/sim_executor.h"

namespace cairn::groups {
namespace {

constexpr int64_t kTestPatienceNs = 500'000'000;

// Returns one record at a time, and takes a while for each read.
class SlowJobLog final : public broker::Partition {
 public:
  SlowJobLog(env::Executor& executor, int64_t delay_ns)
      : executor_(executor), delay_ns_(delay_ns) {}

  void Produce(log::Batch, std::optional<Offset>, ProduceCallback) override {}
  void PostBehindAnswers(absl::AnyInvocable<void()>) override {}
  void CountConsumed(uint64_t, uint64_t) override {}
  Offset log_start() const override { return Offset(0); }
  Offset high_watermark() const override { return Offset(100); }
  broker::RecordWait AwaitRecords(Offset, Ready) override { return {}; }
  absl::StatusOr<Offset> Find(broker::LogPlace) const override { return high_watermark(); }
  void AwaitPlace(broker::LogPlace, broker::EndIs, Ready ready) override {
    executor_.PostAfter(delay_ns_, [then = std::move(ready)]() mutable { then(absl::OkStatus()); });
  }
  absl::StatusOr<broker::FetchResult> ReadNow(Offset from, size_t bytes,
                                              broker::ReadSource) override {
    read_kib.push_back(bytes >> 10);
    log::BatchBuilder builder;
    builder.Add("key", "job", 1);
    broker::FetchResult result;
    result.entries.push_back(log::MakeBatchEntry(builder.Take(), Index(1), Term(1), from));
    return result;
  }

  std::vector<size_t> read_kib;

 private:
  env::Executor& executor_;
  const int64_t delay_ns_;
};

TEST(GrantReadingTest, ASlowReadReturnsItsGrantAndServesTheNextOne) {
  const auto memory = base::MemoryPool::New(1 << 20);
  env::SimClock clock;
  env::SimExecutor executor(clock);
  GrantsToRead wanted{.max_records = 10, .max_bytes = 1000, .patience_ns = kTestPatienceNs};
  for (const int32_t partition : {0, 1}) {
    wanted.grants.push_back({.partition = partition, .first = 0, .end = 1, .deliveries = 1});
    wanted.readers[partition] = std::make_shared<JobReader>(
        std::make_shared<SlowJobLog>(executor, kTestPatienceNs * 10 * partition), *memory, executor,
        JobReader::Options());
  }
  ReadGrants result;
  const auto read = [&] {
    ReadGrantedRecords(wanted, *memory, [&result](ReadGrants done) { result = std::move(done); });
    executor.RunFor(kTestPatienceNs + 1);
  };
  read();
  EXPECT_EQ(result.records, 1);
  ASSERT_EQ(result.notes.size(), 1U);
  EXPECT_EQ(result.notes[0].partition, 1);
  EXPECT_EQ(result.notes[0].type, ReadNote::Type::kUnsent);

  wanted.readers[1]->Preload(result.late.at(1),
                             [](const absl::Status& status) { EXPECT_TRUE(status.ok()); });
  executor.RunFor(11 * kTestPatienceNs);
  read();
  EXPECT_EQ(result.records, 2);
  result = {};
  executor.RunFor(30 * kTestPatienceNs);
  EXPECT_EQ(memory->used_bytes(), 0U);
}

TEST(JobReaderTest, ReadsGrowOnlyWhileWorkersUseThemUp) {
  const auto memory = base::MemoryPool::New(1 << 20);
  env::SimClock clock;
  env::SimExecutor executor(clock);
  const auto log = std::make_shared<SlowJobLog>(executor, 0);
  const auto reader = std::make_shared<JobReader>(log, *memory, executor, JobReader::Options());
  for (const int64_t offset : {0, 1, 2, 3, 3}) {
    reader->Load(offset, [](const absl::Status& status) { EXPECT_TRUE(status.ok()); });
    executor.RunFor(5'000'000'000);
    EXPECT_EQ(reader->Find(offset)->kind, JobReader::Found::Kind::kRecord);
    executor.RunFor(60'000'000'000);
  }
  EXPECT_EQ(log->read_kib, (std::vector<size_t>{8, 32, 128, 256, 8}));
}

}  // namespace
}  // namespace cairn::groups
