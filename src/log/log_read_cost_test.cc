// What a read takes from the files, compared with what it returns.
#include <gtest/gtest.h>

#include <string>

#include "env/sim/sim_file_system.h"
#include "log/index_cache.h"
#include "log/log_testing.h"

namespace cairn::log {
namespace {

class LogReadCostTest : public LogTest {
 protected:
  LogReadCostTest() {
    options_.segment_bytes = 64 << 20;
    options_.index_cache = std::make_shared<IndexCache>(1 << 20);
    OpenOn(disk_);
    disk_.SetFaultInjector([this](const env::SimCall& call) {
      if (call.op == env::SimOp::kRead)
        ++(call.path.ends_with(".index") ? index_reads_ : store_reads_);
      return env::SimFault::kNone;
    });
  }
  ~LogReadCostTest() override { log_.reset(); }

  void Fill(int batches, size_t bytes) {
    for (int i = 0; i < batches; ++i) {
      const Entry entry = Next(std::string(bytes, 'x'));
      ASSERT_TRUE(log_->Write({&entry, 1}).ok());
    }
  }

  env::SimFileSystem disk_{1};
  int index_reads_ = 0;
  int store_reads_ = 0;
};

TEST_F(LogReadCostTest, NoPartOfABatchIsReadThatDoesNotFit) {
  Fill(6, 600'000);
  for (const size_t max_bytes : {1, 1 << 20, 2 << 20}) {
    store_reads_ = 0;
    const auto entries = log_->Read(Offset(1), log_->end_offset(), max_bytes).value();
    EXPECT_EQ(entries.size(), std::max<size_t>(max_bytes / 600'000, 1));
    EXPECT_LT(MemoryOf(entries), entries.size() * 610'000);
    EXPECT_LE(store_reads_, 2);
  }
}

TEST_F(LogReadCostTest, AStrictReadLeavesALargeFirstBatchOnTheDisk) {
  Fill(2, 600'000);
  const auto entries = log_->Read(Offset(0), log_->end_offset(), 500'000, FirstEntry::kIfFits);
  EXPECT_TRUE(absl::IsResourceExhausted(entries.status())) << entries.status();
  EXPECT_EQ(store_reads_, 1);
  EXPECT_FALSE(log_->damaged());
  EXPECT_EQ(log_->Read(Offset(0), log_->end_offset(), 700'000, FirstEntry::kIfFits)->size(), 1u);
}

TEST_F(LogReadCostTest, AHotIndexIsNotReadAgainAndFollowsAppends) {
  Fill(2'000, 1'000);
  for (const bool is_hot : {false, true}) {
    index_reads_ = store_reads_ = 0;
    for (uint64_t offset = 0; offset < 2'000; offset += 50) ASSERT_TRUE(Get(offset).ok());
    EXPECT_EQ(index_reads_ == 0, is_hot);
  }
  Fill(2'000, 1'000);
  store_reads_ = 0;
  ASSERT_TRUE(Get(3'999).ok());
  EXPECT_LE(store_reads_, 2) << "it walked from an old end of the index";
}

TEST_F(LogReadCostTest, ACutOfTheLogDiscardsItsCachedIndex) {
  Fill(400, 5'000);
  ASSERT_TRUE(Get(399).ok());
  ASSERT_TRUE(log_->TruncateSuffix(Index(100)).ok());
  Fill(400, 7'000);
  store_reads_ = 0;
  EXPECT_EQ(Get(399)->size(), 7'000u);
  EXPECT_LE(store_reads_, 2) << "it followed a stale entry";
}

TEST(IndexCacheTest, StaysWithinItsLimitAndKeepsWhatIsUsed) {
  IndexCache cache(1 << 20);
  const auto index = cache.NewId();
  for (uint32_t number = 0; number < 2'000; ++number) {
    cache.Add(index, number, std::make_shared<const IndexPage>());
    ASSERT_NE(cache.Find(index, 0), nullptr);
  }
  EXPECT_EQ(cache.Find(index, 1), nullptr);
  EXPECT_EQ(cache.Find(cache.NewId(), 0), nullptr);
  EXPECT_LE(cache.used_bytes(), 1u << 20);
  EXPECT_GT(cache.used_bytes(), 1u << 19);
}

}  // namespace
}  // namespace cairn::log
