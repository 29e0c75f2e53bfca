#include "groups/share/share_queue.h"

#include <gtest/gtest.h>

#include <numeric>
#include <random>

namespace cairn::groups {
namespace {

class ShareQueueTest : public testing::Test, public TopicCatalog {
 protected:
  static constexpr int64_t kStartMs = 1'800'000'000'000;

  ShareQueueTest() {
    for (const SharePartition& id : ids_) queue_->Reset({.id = id}, 0);
  }
  std::optional<KnownTopic> Find(std::string_view /*name*/) const override { return std::nullopt; }
  int64_t version() const override { return 0; }

  static void Apply(const std::vector<std::string>& records, ShareTable& table) {
    for (const std::string& bytes : records) {
      EXPECT_LT(bytes.size(), 1u << 20);
      const ShareRecord record = DecodeShareRecord(bytes).value();
      std::visit([&table](const auto& one) { table.Apply(one); }, record);
    }
  }
  void Store() {
    std::vector<std::string> records;
    queue_->PopRecords(records);
    Apply(records, table_);
  }
  // From a restatement. Returns its size.
  size_t Restart() {
    Store();
    const std::vector<std::string> records = table_.Records();
    table_ = ShareTable("queue");
    Apply(records, table_);
    queue_ = std::make_unique<ShareQueue>(table_, conditions_, *this);
    size_t bytes = 0;
    for (const std::string& one : records) bytes += one.size();
    return bytes;
  }

  std::vector<ShareGrant> Step(ShareStep step) {
    auto answer =
        queue_->Exchange({.ticket = ++ticket_, .partitions = ids_, .steps = {std::move(step)}})
            .at(0);
    for (const ErrorCode error : answer.ack_errors) EXPECT_EQ(error, ErrorCode::kNone);
    Store();
    return answer.grants;
  }
  std::vector<ShareGrant> Fetch(int32_t count, int64_t end, int32_t partition = 0) {
    return Step(
        {.worker = "w", .session = session_, .max_records = count, .sources = {{partition, end}}});
  }
  void Acknowledge(const AckRange& ack, int32_t partition = 0) {
    Step({.worker = "w", .session = session_, .acks = {{partition, {ack}}}});
  }
  void Postpone(int64_t first, const std::vector<int64_t>& due_ms) {
    queue_->Exchange({.partitions = ids_,
                      .notes = {{0, ticket_, first, first + std::ssize(due_ms),
                                 ReadNote::Type::kNotDue, 1, due_ms}}});
    Store();
  }
  const ShareQueue::Partition& partition() const { return *queue_->Find(ids_[0]); }
  const DeliveryState& state() const { return partition().state; }

  const std::vector<SharePartition> ids_ = {{"jobs", {}, 0}, {"jobs", {}, 1}};
  ShareQueue::Conditions conditions_{.rules = {.lock_ms = 30'000,
                                               .delivery_limit = 2,
                                               .max_unfinished = 10'000,
                                               .retry_delay_ms = 0},
                                     .is_managed = true,
                                     .max_scheduled = INT32_MAX,
                                     .wall_ms = kStartMs};
  ShareTable table_{"queue"};
  std::unique_ptr<ShareQueue> queue_ = std::make_unique<ShareQueue>(table_, conditions_, *this);
  int64_t ticket_ = 0;
  int64_t session_ = 0;
};

TEST_F(ShareQueueTest, AMillionDelayedJobsFitTheStoredBoundAndBlockNoDueJob) {
  std::vector<int64_t> due_ms(10'000);
  std::iota(due_ms.begin(), due_ms.end(), kStartMs + kMaxScheduleMs - 10'000);
  for (int64_t first = 0; first < 1'000'000; first += 10'000) Postpone(first, due_ms);
  EXPECT_EQ(Fetch(10, 1'000'001).at(0).first, 1'000'000);
  for (int i = 0; i < 4; ++i) Postpone(state().next(), due_ms);
  EXPECT_LT(queue_->scheduled(), 1'040'000);
  const size_t stored = Restart();
  EXPECT_LE(stored, table_.size_bytes());
  EXPECT_LE(stored, kMaxScheduleBytes);
  conditions_.wall_ms = due_ms.front();
  EXPECT_EQ(Fetch(1'000, 1'000'000).size(), 100u);
}

TEST_F(ShareQueueTest, EachDelayedJobComesOnceWhenItIsDueAcrossRestarts) {
  std::mt19937 random(1);
  std::map<int64_t, int64_t> waiting;
  for (int round = 0; round < 60; ++round) {
    std::vector<int64_t> due_ms(1 + random() % 300);
    int64_t offset = state().next();
    for (int64_t& ms : due_ms)
      waiting[offset++] = ms = conditions_.wall_ms + 1 + static_cast<int64_t>(random() % 100);
    Postpone(state().next(), due_ms);
    if (random() % 5 == 0) Restart();
    ++conditions_.wall_ms;
    for (const ShareGrant& grant : Fetch(10'000, offset)) {
      for (int64_t at = grant.first; at < grant.end; ++at) {
        ASSERT_EQ(waiting[at], conditions_.wall_ms);
        waiting.erase(at);
      }
      Acknowledge({grant.first, grant.end, AckType::kAccept});
    }
    ASSERT_EQ(state().schedule().size(), std::ssize(waiting));
    ASSERT_GT(state().schedule().earliest_ms(), conditions_.wall_ms);
  }
}

TEST_F(ShareQueueTest, WithOneLockADelayedJobKeepsItsPlace) {
  conditions_.rules.max_unfinished = 1;
  Fetch(5, 5);
  Postpone(0, {kStartMs + 1'000});
  EXPECT_TRUE(Fetch(5, 5).empty());
}

TEST_F(ShareQueueTest, CopiedProgressLeavesOnlyTheUnfinishedJobs) {
  const base::OffsetSpans finished = {{1, 50'000}, {50'002, 50'005}};
  ASSERT_TRUE(queue_->Finish(ids_[0], finished));
  Restart();
  EXPECT_EQ(state().Finished(), finished);
  Fetch(100, 50'005);
  EXPECT_EQ(queue_->unfinished(), 3);
  EXPECT_EQ(state().Finished(), finished);
}

TEST_F(ShareQueueTest, ErrorsAndCountsOfFailedJobsSurviveARestart) {
  Fetch(3, 3);
  conditions_.rules.discards = cluster::Discards::kAll;
  Acknowledge({0, 2, AckType::kReject});
  conditions_.rules.discards = cluster::Discards::kNone;
  Acknowledge({.first = 2, .end = 3, .type = AckType::kReject, .error = "no such user"});
  Restart();
  EXPECT_EQ(*state().Failed(1).at(0).error, "no such user");
  queue_->FinishFailed(ids_[0], {2, 3});
  Restart();
  EXPECT_EQ(partition().header.discarded.value_or(0), 2);
  EXPECT_EQ(partition().header.dead_lettered.value_or(0), 1);
}

TEST_F(ShareQueueTest, AnUndeclaredQueueDiscardsOnlyTheJobsOfKafkaWorkers) {
  conditions_.rules.discards = cluster::Discards::kOfKafkaWorkers;
  Fetch(1, 2);
  Acknowledge({0, 1, AckType::kReject});
  session_ = 7;
  Fetch(1, 2);
  Acknowledge({1, 2, AckType::kReject});

  Restart();
  queue_->Expire();
  ASSERT_EQ(queue_->failed(), 1);
  EXPECT_EQ(state().Failed(1).at(0).first, 0);
  EXPECT_EQ(partition().header.discarded.value_or(0), 1);
}

TEST_F(ShareQueueTest, AJobThatNoWorkerHasHadIsNeverDiscarded) {
  conditions_.rules.discards = cluster::Discards::kAll;
  Fetch(2, 2);
  const ReadNote unreadable{.ticket = ticket_,
                            .first = 0,
                            .end = 1,
                            .type = ReadNote::Type::kNotDue,
                            .failure = JobFailure::kUnreadableTime};
  const ReadNote too_far{.ticket = ticket_,
                         .first = 1,
                         .end = 2,
                         .type = ReadNote::Type::kNotDue,
                         .delay_ms = kMaxScheduleMs + 1};
  queue_->Exchange({.ticket = ++ticket_, .partitions = ids_, .notes = {unreadable, too_far}});

  Restart();
  queue_->Expire();
  EXPECT_EQ(state().Failed(2).at(0).failure, JobFailure::kUnreadableTime);
  EXPECT_EQ(state().count(JobState::kDelayed), 1);
  EXPECT_EQ(partition().header.discarded.value_or(0), 0);
}

TEST_F(ShareQueueTest, TheErrorsOfAMassFailureAreShortenedAndNotDropped) {
  constexpr int32_t kJobs = 10'000;
  constexpr int32_t kJobsPerCall = 500;
  Fetch(kJobs, kJobs);
  for (int64_t first = 0; first < kJobs; first += kJobsPerCall) {
    AckSet acks;
    for (int64_t offset = first; offset < first + kJobsPerCall; ++offset) {
      std::string error = "timeout of job " + std::to_string(offset) + " ";
      error.resize(kMaxJobErrorBytes, 'x');
      acks.ranges.push_back(
          {.first = offset, .end = offset + 1, .type = AckType::kReject, .error = error});
    }
    Step({.worker = "w", .acks = {acks}});
  }

  Restart();
  EXPECT_LE(state().error_bytes(), kMaxAllErrorBytes);
  ASSERT_EQ(queue_->failed(), kJobs);
  for (const JobRange& job : state().Failed(kJobs)) {
    ASSERT_NE(job.error, nullptr) << job.first;
    ASSERT_TRUE(job.error->starts_with("timeout of job " + std::to_string(job.first) + " "))
        << *job.error;
  }
}

TEST_F(ShareQueueTest, TheShortestErrorsOfAllPartitionsMayExceedTheirBudget) {
  constexpr int32_t kJobs = 15'000;  // of each partition
  constexpr int32_t kJobsPerCall = 5'000;
  conditions_.rules.max_unfinished = kJobs;
  for (const SharePartition& id : ids_) {
    for (int64_t first = 0; first < kJobs; first += kJobsPerCall) {
      Fetch(kJobsPerCall, kJobs, id.partition);
      AckSet acks{.partition = id.partition};
      for (int64_t offset = first; offset < first + kJobsPerCall; ++offset) {
        const std::string error = std::to_string(offset) + " has run into a timeout";
        acks.ranges.push_back(
            {.first = offset, .end = offset + 1, .type = AckType::kReject, .error = error});
      }
      Step({.worker = "w", .acks = {acks}});
    }
  }

  Restart();
  ASSERT_EQ(queue_->failed(), 2 * kJobs);
  EXPECT_LE(2 * state().error_bytes() + queue_->spare_bytes(),
            kMaxAllErrorBytes + kMaxScheduleBytes);
  for (const SharePartition& id : ids_) {
    for (const JobRange& job : queue_->Find(id)->state.Failed(kJobs)) {
      ASSERT_NE(job.error, nullptr) << job.first;
      ASSERT_TRUE(job.error->starts_with(std::to_string(job.first) + " has run")) << *job.error;
    }
  }
}

TEST_F(ShareQueueTest, AQueueAtItsQuotaKeepsTheBeginningOfAnError) {
  conditions_.room = ShareQueue::Room::kLittle;
  Fetch(1, 1);
  Acknowledge({.first = 0, .end = 1, .type = AckType::kReject, .error = "no such user as nobody"});
  ASSERT_NE(state().Failed(1).at(0).error, nullptr);
  EXPECT_EQ(*state().Failed(1).at(0).error, "no such user as ");
}

TEST_F(ShareQueueTest, ALastDeliveryIsAloneAtItsKafkaWorker) {
  session_ = 1;
  Fetch(1, 1);
  Fetch(1, 9, 1);
  Acknowledge({0, 1, AckType::kRelease});
  EXPECT_TRUE(Fetch(1, 1).empty());
  EXPECT_TRUE(Fetch(1, 9, 1).empty());
  Acknowledge({0, 1, AckType::kAccept}, 1);
  EXPECT_EQ(Fetch(9, 9).size(), 1u);
  Restart();
  EXPECT_TRUE(Fetch(1, 9, 1).empty());
  Acknowledge({0, 1, AckType::kAccept});
  EXPECT_FALSE(Fetch(1, 9, 1).empty());
}

}  // namespace
}  // namespace cairn::groups
