#include "cluster/reads/remote_log.h"

#include <gtest/gtest.h>

#include <optional>
#include <string>
#include <vector>

#include "base/error_info.h"
#include "env/sim/sim_clock.h"
#include "env/sim/sim_executor.h"
#include "log/records.h"

namespace cairn::cluster {
namespace {

log::Entry EntryAt(uint64_t offset) {
  log::BatchBuilder builder;
  builder.Add("key", "value", 1'000);
  return log::MakeBatchEntry(builder.Take(), Index(offset + 1), Term(1), Offset(offset));
}

// The test plays the other node.
class RemoteLogTest : public testing::Test {
 protected:
  struct Question {
    ReadRequest request;
    RemoteLog::Answered answered;
  };

  ReadAnswer Entries(uint64_t from, uint64_t end) {
    ReadAnswer answer{.log_start = Offset(0), .high_watermark = Offset(end)};
    for (uint64_t at = from; at < end; ++at) answer.entries.push_back(EntryAt(at));
    return answer;
  }
  void Answer(absl::StatusOr<ReadAnswer> answer) {
    ASSERT_FALSE(questions_.empty());
    Question question = std::move(questions_.front());
    questions_.erase(questions_.begin());
    question.answered(std::move(answer));
  }
  RemoteLog::WaitId Await(uint64_t from) {
    return log_->Await(Offset(from), [this](const absl::Status& status) { outcome_ = status; });
  }

  env::SimClock clock_;
  env::SimExecutor executor_{clock_};
  std::vector<Question> questions_;
  std::optional<absl::Status> outcome_;
  const std::shared_ptr<base::MemoryPool> memory_ = base::MemoryPool::New(64 << 20);
  std::shared_ptr<RemoteLog> log_ = std::make_shared<RemoteLog>(
      RemoteLog::Dependencies{.clock = &clock_,
                              .loop = &executor_,
                              .ask =
                                  [this](const ReadRequest& request, RemoteLog::Answered answered) {
                                    questions_.push_back({request, std::move(answered)});
                                  },
                              .memory = memory_},
      GroupId(7), false);
};

TEST_F(RemoteLogTest, HoldsWhatWasWaitedFor) {
  EXPECT_TRUE(log_->Fetch(Offset(3), 1 << 20)->entries.empty());
  Await(3);
  ASSERT_EQ(questions_.size(), 1u);
  EXPECT_EQ(questions_[0].request.from, 3);
  EXPECT_EQ(questions_[0].request.group, GroupId(7));
  Answer(Entries(3, 6));
  ASSERT_TRUE(outcome_.has_value());
  EXPECT_TRUE(outcome_->ok());
  const auto fetched = log_->Fetch(Offset(4), 1);
  ASSERT_TRUE(fetched.ok());
  ASSERT_EQ(fetched->entries.size(), 1u) << "one comes whatever its size";
  EXPECT_EQ(fetched->entries[0].header.base_offset, Offset(4));
  EXPECT_EQ(fetched->high_watermark, Offset(6));
  EXPECT_EQ(log_->Fetch(Offset(3), 1 << 20)->entries.size(), 3u);
  EXPECT_TRUE(log_->Fetch(Offset(6), 1 << 20)->entries.empty());
}

TEST_F(RemoteLogTest, AsksAgainUntilThereIsSomething) {
  Await(0);
  Answer(ReadAnswer{});
  EXPECT_FALSE(outcome_.has_value());
  executor_.RunFor(1'000'000'000);
  Answer(Entries(0, 1));
  ASSERT_TRUE(outcome_.has_value());
  EXPECT_TRUE(outcome_->ok());
}

TEST_F(RemoteLogTest, TellsWhenNobodyAnswers) {
  Await(0);
  const int64_t began_ns = clock_.MonotonicNs();
  while (!outcome_.has_value()) {
    Answer(absl::UnavailableError("no connection"));
    executor_.RunFor(300'000'000);
    ASSERT_LT(clock_.MonotonicNs() - began_ns, 10'000'000'000);
  }
  EXPECT_TRUE(absl::IsUnavailable(*outcome_));
  EXPECT_EQ(base::GetErrorInfo(*outcome_)->reason, base::reason::kNotLeader);
  EXPECT_GE(clock_.MonotonicNs() - began_ns, RemoteLog::kPatienceMs * 1'000'000);
}

TEST_F(RemoteLogTest, AnErrorOfTheLogIsWhatFetchSays) {
  Await(9);
  Answer(absl::OutOfRangeError("the log ends at 5"));
  ASSERT_TRUE(outcome_.has_value());
  EXPECT_TRUE(absl::IsOutOfRange(*outcome_));
  EXPECT_TRUE(absl::IsOutOfRange(log_->Fetch(Offset(9), 1).status()));
  executor_.RunFor(2'000'000'000);
  EXPECT_TRUE(log_->Fetch(Offset(9), 1).ok()) << "it may be otherwise by now";
}

// A second call finds them. Clients that ask for a topic call twice.
TEST_F(RemoteLogTest, AsksWhereTheLogEndsWhenSomebodyWantsToKnow) {
  EXPECT_FALSE(log_->KnowsEnds());
  EXPECT_FALSE(log_->KnowsEnds());
  ASSERT_EQ(questions_.size(), 1u);
  Answer(ReadAnswer{.log_start = Offset(2), .high_watermark = Offset(5)});
  EXPECT_TRUE(log_->KnowsEnds());
  EXPECT_EQ(log_->log_start(), Offset(2));
  EXPECT_EQ(log_->high_watermark(), Offset(5));
  executor_.RunFor(2'000'000'000);
  EXPECT_FALSE(log_->KnowsEnds()) << "it may have grown";
}

TEST_F(RemoteLogTest, AWaitIsCancelledOnce) {
  const auto wait = Await(0);
  log_->Cancel(wait);
  executor_.RunUntilIdle();
  ASSERT_TRUE(outcome_.has_value());
  EXPECT_TRUE(absl::IsCancelled(*outcome_));
  outcome_.reset();
  Answer(Entries(0, 1));
  EXPECT_FALSE(outcome_.has_value());
}

TEST(ReadAnswerTest, ComesBackAsItWas) {
  ReadAnswer answer{.log_start = Offset(1),
                    .high_watermark = Offset(9),
                    .found = Offset(4),
                    .entries = {EntryAt(4), EntryAt(5)}};
  const std::string bytes = Encode(answer);
  const auto decoded = DecodeReadAnswer(bytes);
  ASSERT_TRUE(decoded.ok()) << decoded.status();
  EXPECT_EQ(decoded->log_start, Offset(1));
  EXPECT_EQ(decoded->high_watermark, Offset(9));
  EXPECT_EQ(decoded->found, Offset(4));
  ASSERT_EQ(decoded->entries.size(), 2u);
  EXPECT_EQ(decoded->entries[1].header, answer.entries[1].header);
  EXPECT_EQ(decoded->entries[1].body(), answer.entries[1].body());
  for (size_t size = 0; size < bytes.size(); ++size) {
    EXPECT_FALSE(DecodeReadAnswer(bytes.substr(0, size)).ok()) << size;
  }
}

TEST_F(RemoteLogTest, AnOffsetThatCompactionRemovedLeadsToTheNextRecord) {
  Await(3);
  Answer(Entries(7, 9));
  const auto fetched = log_->Fetch(Offset(3), 1 << 20);
  ASSERT_TRUE(fetched.ok());
  ASSERT_EQ(fetched->entries.size(), 2u);
  EXPECT_EQ(fetched->entries[0].header.base_offset, Offset(7));
}

TEST_F(RemoteLogTest, OldRecordsAreAskedForAgain) {
  Await(3);
  Answer(Entries(3, 6));
  executor_.RunFor(2'000'000'000);
  EXPECT_TRUE(log_->Fetch(Offset(3), 1 << 20)->entries.empty());
}

TEST_F(RemoteLogTest, HoldsRecordsOnlyWithinItsMemoryAndNotForLong) {
  base::MemoryPool::Share others = memory_->Overdraw(memory_->limit_bytes());
  Await(3);
  Answer(Entries(3, 6));
  executor_.RunFor(1'000'000'000);
  EXPECT_TRUE(log_->Fetch(Offset(3), 1 << 20)->entries.empty());
  EXPECT_TRUE(questions_.empty() && !outcome_.has_value());
  others.Release();
  executor_.RunFor(1);
  Answer(Entries(3, 6));
  EXPECT_TRUE(outcome_.has_value());
  EXPECT_EQ(log_->Fetch(Offset(3), 1 << 20)->entries.size(), 3u);
  EXPECT_GT(memory_->used_bytes(), 0u);
  executor_.RunFor(2'000'000'000);
  EXPECT_EQ(memory_->used_bytes(), 0u);
}

TEST_F(RemoteLogTest, TheAnswerToACancelledWaitServesTheNextOneWithItsMemory) {
  log_->RaiseEnds(Offset(6), {});
  log_->Cancel(Await(3));
  executor_.RunFor(1);
  outcome_.reset();
  Await(3);
  const base::MemoryPool::Share others = memory_->Overdraw(memory_->limit_bytes());
  Answer(Entries(3, 6));
  EXPECT_EQ(outcome_, absl::OkStatus());
  EXPECT_EQ(log_->Fetch(Offset(3), 1 << 20)->entries.size(), 3u);
}

}  // namespace
}  // namespace cairn::cluster
