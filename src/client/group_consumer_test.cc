// cairn::GroupConsumer against real servers.
#include "cairn/group_consumer.h"

#include <atomic>
#include <map>
#include <set>

#include "cairn/error.h"
#include "cairn/group_admin.h"
#include "cairn/producer.h"
#include "server/cluster_testing.h"
#include "server/server_testing.h"

namespace cairn::server {
namespace {

using testing::Each;
using testing::HasSubstr;
using testing::SizeIs;
using Result = GroupConsumer::Result;

constexpr int64_t kLongMs = 60'000;

// "0" to "count - 1" from `first` on, spread over the partitions of a topic.
void ProduceNumbers(const std::shared_ptr<Client>& client, const std::string& topic, int first,
                    int count) {
  auto producer = Producer::Create(client, {.topic = topic});
  ASSERT_TRUE(producer.ok()) << producer.status();
  for (int i = first; i < first + count; ++i) {
    const std::string text = std::to_string(i);
    ASSERT_TRUE((*producer)->Produce({.key = text, .value = text}).ok());
  }
  ASSERT_TRUE((*producer)->Flush().ok());
}

std::unique_ptr<GroupConsumer> Join(const std::shared_ptr<Client>& client,
                                    GroupConsumerOptions options = {}) {
  options.group = "billing";
  if (options.topics.empty()) options.topics = {"orders"};
  auto consumer = GroupConsumer::Create(client, std::move(options));
  EXPECT_TRUE(consumer.ok()) << consumer.status();
  return *std::move(consumer);
}

class GroupConsumerTest : public ServerFixture {
 protected:
  void SetUp() override {
    ServerFixture::SetUp();
    ASSERT_TRUE(CreateTopic("orders", 4).ok());
    ASSERT_TRUE(CreateTopic("single").ok());
    client_ = Client::Create({.address = server_->address()}).value();
  }
  ServerConfig Config() override {
    ServerConfig config = ServerFixture::Config();
    config.group_initial_delay_ms = 0;
    config.retention_interval_ms = 20;
    return config;
  }
  // A new member reads all available records and then leaves.
  std::multiset<std::string> ReadToEnd(GroupConsumerOptions options = {}) {
    options.stop_at_end = true;
    const auto consumer = Join(client_, std::move(options));
    std::multiset<std::string> values;
    GroupRecord record;
    Result result;
    while ((result = consumer->Next(record, kLongMs)) == Result::kRecord) {
      values.emplace(*record.value);
    }
    EXPECT_EQ(result, Result::kEnd) << consumer->status();
    EXPECT_EQ(consumer->Close(), absl::OkStatus());
    return values;
  }
  uint64_t Committed(const std::string& topic) {
    const auto group = GroupAdmin(client_).DescribeGroup("billing");
    if (!group.ok()) return 0;
    for (const auto& one : group->partitions) {
      if (one.topic == topic) return one.committed.value_or(0);
    }
    return 0;
  }

  std::shared_ptr<Client> client_;  // shared with consumers
};

TEST_F(GroupConsumerTest, TheGroupGoesOnWhereItHasStopped) {
  ProduceNumbers(client_, "orders", 0, 1000);
  EXPECT_THAT(ReadToEnd(), SizeIs(1000));
  EXPECT_THAT(ReadToEnd(), SizeIs(0));
  ProduceNumbers(client_, "orders", 1000, 10);
  ProduceNumbers(client_, "single", 0, 5);
  EXPECT_THAT(ReadToEnd({.topics = {"orders", "single"}}), SizeIs(15));
}

TEST_F(GroupConsumerTest, WhatMayNotBeDoneIsReadAgain) {
  ProduceNumbers(client_, "single", 0, 20);
  const auto next_offset = [this](auto use) {
    const auto consumer = Join(client_, {.topics = {"single"}, .auto_commit_ms = 0});
    GroupRecord record;
    EXPECT_EQ(consumer->Next(record, kLongMs), Result::kRecord) << consumer->status();
    EXPECT_EQ(record.topic, "single");
    const uint64_t first = record.offset;
    use(*consumer, record);
    return first;  // it ends without Close
  };
  const auto read_nine_more = [](GroupConsumer& consumer, GroupRecord& record) {
    for (int i = 0; i < 9; ++i) ASSERT_EQ(consumer.Next(record, kLongMs), Result::kRecord);
  };
  EXPECT_EQ(next_offset(read_nine_more), 0u);
  EXPECT_EQ(next_offset([&](GroupConsumer& consumer, GroupRecord& record) {
              read_nine_more(consumer, record);
              EXPECT_EQ(consumer.Commit(), absl::OkStatus());
            }),
            0u)
      << "nothing was committed";
  EXPECT_EQ(next_offset([](GroupConsumer& consumer, GroupRecord& /*record*/) {
              consumer.Done();
              EXPECT_EQ(consumer.Commit(), absl::OkStatus());
            }),
            9u)
      << "the tenth may have been under way";
  EXPECT_EQ(next_offset([](GroupConsumer& /*consumer*/, GroupRecord& /*record*/) {}), 10u);
}

TEST_F(GroupConsumerTest, NothingIsCommittedThatTheApplicationStillGathers) {
  ProduceNumbers(client_, "single", 0, 5000);
  const auto consumer = Join(client_, {.topics = {"single"}, .auto_commit_ms = 1});
  GroupRecord record;
  uint64_t gathered = 0;
  uint64_t finished = 0;
  while (gathered < 5000) {
    ASSERT_EQ(consumer->Next(record, kLongMs), Result::kRecord) << consumer->status();
    ++gathered;
    if (!consumer->ready()) finished = gathered;
    if (gathered % 500 == 0) {
      ASSERT_LE(Committed("single"), finished);
    }
  }
  EXPECT_GT(finished, 0u);
  consumer->Done();
  EXPECT_EQ(consumer->Close(), absl::OkStatus());
  EXPECT_EQ(Committed("single"), 5000u);
}

// A consumer on a thread of its own.
class Reader {
 public:
  explicit Reader(std::unique_ptr<GroupConsumer> consumer) : consumer_(std::move(consumer)) {
    thread_ = std::thread([this] {
      GroupRecord record;
      while (!stop_) {
        const Result result = consumer_->Next(record, 20);
        if (result == Result::kError) break;
        if (result != Result::kRecord) continue;
        const base::MutexLock lock(mutex_);
        ++seen_[std::string(*record.value)];
      }
      consumer_->Done();
      closed_ = consumer_->status().ok() ? consumer_->Close() : consumer_->status();
    });
  }
  ~Reader() { Stop().IgnoreError(); }
  absl::Status Stop() {
    stop_ = true;
    if (thread_.joinable()) thread_.join();
    return closed_;
  }
  std::map<std::string, int> seen() {
    const base::MutexLock lock(mutex_);
    return seen_;
  }

 private:
  const std::unique_ptr<GroupConsumer> consumer_;
  std::atomic<bool> stop_{false};
  absl::Status closed_;
  base::Mutex mutex_;
  std::map<std::string, int> seen_ CAIRN_GUARDED_BY(mutex_);
  std::thread thread_;
};

// How often each value was read, by all consumers together.
std::map<std::string, int> SeenBy(const std::vector<std::unique_ptr<Reader>>& readers) {
  std::map<std::string, int> all;
  for (const auto& reader : readers) {
    for (const auto& [value, times] : reader->seen()) all[value] += times;
  }
  return all;
}

TEST_F(GroupConsumerTest, MembersThatComeAndGoReadEverythingOnce) {
  std::vector<std::unique_ptr<Reader>> readers;
  readers.push_back(std::make_unique<Reader>(Join(client_)));
  ProduceNumbers(client_, "orders", 0, 500);
  ASSERT_TRUE(Await([&] { return SeenBy(readers).size() == 500; }));
  readers.push_back(std::make_unique<Reader>(Join(client_)));
  int produced = 500;
  // Produce until the second consumer has records, too.
  ASSERT_TRUE(Await([&] {
    ProduceNumbers(client_, "orders", produced, 20);
    produced += 20;
    return !readers[1]->seen().empty();
  }));
  EXPECT_EQ(readers[0]->Stop(), absl::OkStatus());
  ProduceNumbers(client_, "orders", produced, 500);
  produced += 500;
  ASSERT_TRUE(Await([&] { return SeenBy(readers).size() == static_cast<size_t>(produced); }));
  for (const auto& [value, times] : SeenBy(readers)) EXPECT_EQ(times, 1) << value;
}

TEST_F(GroupConsumerTest, AMemberCommitsBeforeEachRebalance) {
  std::vector<std::unique_ptr<Reader>> readers;
  int produced = 0;
  for (int members = 1; members <= 3; ++members) {
    // Only a rebalance commits.
    readers.push_back(std::make_unique<Reader>(Join(client_, {.auto_commit_ms = 10 * kLongMs})));
    ASSERT_TRUE(Await([&] {
      ProduceNumbers(client_, "orders", produced, 20);
      produced += 20;
      return !readers.back()->seen().empty();
    }));
    ASSERT_TRUE(Await([&] { return SeenBy(readers).size() == static_cast<size_t>(produced); }));
  }
  EXPECT_THAT(SeenBy(readers), Each(testing::Pair(testing::_, 1)));
}

TEST_F(GroupConsumerTest, AMemberThatBeginsAtTheEndReadsAnAddedPartitionWhole) {
  const auto consumer = Join(client_, {.topics = {"single"}, .start = StartAt::Latest()});
  ASSERT_TRUE(Admin(client_).AddPartitions("single", 2).ok());
  ProduceNumbers(client_, "single", 0, 100);

  GroupRecord record;
  do {
    ASSERT_EQ(consumer->Next(record, kLongMs), Result::kRecord) << consumer->status();
  } while (record.partition != 1);
  EXPECT_EQ(record.offset, 0u);
}

TEST_F(GroupConsumerTest, TheNextOwnerBeginsWhereLatestWasEvenWithoutACommit) {
  const GroupConsumerOptions options{
      .topics = {"single"}, .auto_commit_ms = 0, .start = StartAt::Latest()};
  ProduceNumbers(client_, "single", 0, 3);
  auto first = Join(client_, options);
  GroupRecord record;
  ASSERT_TRUE(Await([&] {
    EXPECT_EQ(first->Next(record, 10), Result::kTimeout);
    return Committed("single") == 3;
  }));
  ProduceNumbers(client_, "single", 3, 5);
  ASSERT_EQ(first->Next(record, kLongMs), Result::kRecord);
  ASSERT_EQ(first->Close(), absl::OkStatus());
  EXPECT_THAT(ReadToEnd(options), SizeIs(5));
}

TEST_F(GroupConsumerTest, WhatCannotBeIsSaid) {
  GroupRecord record;
  const auto unknown = GroupConsumer::Create(client_, {.group = "g", .topics = {"orderz"}});
  EXPECT_EQ(ErrorReason(unknown.status()), "UNKNOWN_TOPIC");
  const auto wrong = GroupConsumer::Create(
      client_, {.group = "g", .topics = {"orders"}, .start = StartAt::Offset(3)});
  EXPECT_EQ(wrong.status().code(), absl::StatusCode::kInvalidArgument);
  const auto refused = Join(client_, {.topics = {"orders"}, .instance = std::string(40'000, 'i')});
  EXPECT_EQ(refused->Next(record, kLongMs), Result::kError);
  EXPECT_THAT(std::string(refused->status().message()), HasSubstr("up to 32767"));

  const auto waiting = Join(client_);
  std::thread other([&] { waiting->Cancel(); });
  EXPECT_EQ(waiting->Next(record, kLongMs), Result::kError);
  EXPECT_TRUE(absl::IsCancelled(waiting->status())) << waiting->status();
  other.join();
}

TEST_F(GroupConsumerTest, CloseCommitsAfterCancel) {
  ProduceNumbers(client_, "single", 0, 20);
  const auto consumer = Join(client_, {.topics = {"single"}, .auto_commit_ms = INT64_MAX});
  GroupRecord record;
  for (int i = 0; i < 5; ++i) ASSERT_EQ(consumer->Next(record, INT64_MAX), Result::kRecord);
  consumer->Cancel();
  EXPECT_EQ(consumer->Next(record), Result::kError);
  EXPECT_EQ(Committed("single"), 0U);
  EXPECT_EQ(consumer->Close(), absl::OkStatus());
  EXPECT_EQ(Committed("single"), 5U);
}

TEST_F(GroupConsumerTest, ARunningMemberContinuesAfterRecordsThatAreDeletedAheadOfIt) {
  constexpr uint64_t kRecords = 80;
  auto producer = Producer::Create(client_, {.topic = "single"}).value();
  for (uint64_t i = 0; i < kRecords; ++i) {
    ASSERT_TRUE(producer->Produce({.value = std::string(500'000, 'x')}).ok());
  }
  ASSERT_EQ(producer->Flush(INT64_MAX), absl::OkStatus());
  const auto consumer = Join(client_, {.topics = {"single"}, .prefetch_bytes = 1});
  GroupRecord record;
  ASSERT_EQ(consumer->Next(record, kLongMs), Result::kRecord);

  ASSERT_TRUE(Admin(client_).DeleteRecords({.topic = "single", .value = kRecords - 1}).ok());
  while (record.offset < kRecords - 1) {
    ASSERT_EQ(consumer->Next(record, kLongMs), Result::kRecord) << consumer->status();
  }
}

TEST_F(GroupConsumerTest, AGroupThatBeganAtTheEndSkipsNothingAfterItsOffsetIsDeleted) {
  const GroupConsumerOptions options{.topics = {"single"}, .start = StartAt::Latest()};
  EXPECT_THAT(ReadToEnd(options), SizeIs(0));
  ProduceNumbers(client_, "single", 0, 11);
  ASSERT_TRUE(Admin(client_).DeleteRecords({.topic = "single", .value = 1}).ok());
  EXPECT_THAT(ReadToEnd(options), SizeIs(10));
}

TEST_F(GroupConsumerTest, WhatRetentionHasDeletedIsPassedOver) {
  cairn::v1::TopicSettings settings;
  settings.set_segment_bytes(1 << 20);
  settings.set_retention_bytes(1 << 20);
  ASSERT_TRUE(CreateTopic("short", 1, settings).ok());
  ProduceNumbers(client_, "short", 0, 1);
  EXPECT_THAT(ReadToEnd({.topics = {"short"}}), SizeIs(1));
  Admin admin(client_);
  const std::string large(500'000, 'x');
  auto producer = Producer::Create(client_, {.topic = "short"});
  ASSERT_TRUE(producer.ok());
  ASSERT_TRUE(Await([&] {
    EXPECT_TRUE((*producer)->Produce({.value = large}).ok());
    EXPECT_TRUE((*producer)->Flush().ok());
    return admin.DescribeTopic("short")->partitions[0].log_start > 1;
  }));
  EXPECT_THAT(ReadToEnd({.topics = {"short"}}), Each(large));
}

class ClusterGroupConsumerTest : public ClusterFixture {
 protected:
  void Adjust(ServerConfig& config) override { config.group_initial_delay_ms = 0; }
};

TEST_F(ClusterGroupConsumerTest, APartitionWithoutALeaderHoldsUpNoOther) {
  ASSERT_TRUE(
      admin_->CreateTopic({.name = "orders", .partition_count = 3, .replication_factor = 1}).ok());
  ProduceNumbers(client_, "orders", 0, 30);
  // The first member creates the topic of the groups, which needs all nodes.
  CreateTopic("empty");
  GroupRecord record;
  const auto first = Join(client_, {.topics = {"empty"}, .stop_at_end = true});
  ASSERT_EQ(first->Next(record, kLongMs), Result::kEnd);
  ASSERT_EQ(first->Close(), absl::OkStatus());
  ASSERT_TRUE(Await([&] { return InSync(""); }));
  const int owner = LeaderOf("orders");
  StopNode(owner);

  const auto consumer = Join(client_, {.stop_at_end = true});
  ASSERT_EQ(consumer->Next(record, kLongMs), Result::kRecord) << consumer->status();
  StartNode(owner);
  int count = 1;
  while (consumer->Next(record, kLongMs) == Result::kRecord) ++count;
  EXPECT_EQ(consumer->status(), absl::OkStatus());
  EXPECT_GE(count, 30);
}

// Each node in turn coordinates the group, or holds the members' streams.
TEST_F(ClusterGroupConsumerTest, NodesMayStopOneAfterTheOther) {
  CreateTopic("orders", 4);
  std::vector<std::unique_ptr<Reader>> readers;
  readers.reserve(2);
  for (int i = 0; i < 2; ++i) {
    readers.push_back(std::make_unique<Reader>(
        Join(Client::Create({.address = Address(i) + "," + Address(i + 1)}).value())));
  }
  int produced = 0;
  for (int node = 0; node < kNodes; ++node) {
    StopNode(node);
    ProduceNumbers(client_, "orders", produced, 200);
    produced += 200;
    EXPECT_TRUE(Await([&] { return SeenBy(readers).size() == static_cast<size_t>(produced); }))
        << SeenBy(readers).size() << " of " << produced << " without node " << node + 1;
    StartNode(node);
    ASSERT_TRUE(Await([&] { return NodeAt(node).health().Readiness().ok(); }));
  }
  for (auto& reader : readers) EXPECT_EQ(reader->Stop(), absl::OkStatus());
}

}  // namespace
}  // namespace cairn::server
