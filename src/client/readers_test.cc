// Reading topics with the C++ library: invalid positions, recreated topics, and all partitions in
// one loop.
#include <algorithm>
#include <array>
#include <atomic>
#include <set>
#include <thread>

#include "base/status_testing.h"
#include "cairn/admin.h"
#include "cairn/error.h"
#include "cairn/group_admin.h"
#include "cairn/group_consumer.h"
#include "cairn/producer.h"
#include "cairn/topic_reader.h"
#include "cairn/transactions.h"
#include "cairn/v1/groups.grpc.pb.h"
#include "client/partitioner.h"
#include "server/server_testing.h"

namespace cairn::server {
namespace {

using testing::SizeIs;
using Result = Consumer::Result;

constexpr int64_t kSlowMs = 60'000;

class ReadersTest : public ServerFixture {
 protected:
  void SetUp() override {
    ServerFixture::SetUp();
    client_ = Client::Create({.address = server_->address()}).value();
  }
  ServerConfig Config() override {
    ServerConfig config = ServerFixture::Config();
    config.group_initial_delay_ms = 0;
    return config;
  }
  void Fill(const std::string& topic, const std::string& value, int count) {
    auto producer = Producer::Create(client_, {.topic = topic});
    ASSERT_TRUE(producer.ok()) << producer.status();
    for (int i = 0; i < count; ++i) {
      ASSERT_TRUE((*producer)->Produce({.key = std::to_string(i), .value = value}).ok());
    }
    ASSERT_EQ((*producer)->Flush(), absl::OkStatus());
  }
  void Recreate(const std::string& topic, int32_t partitions = 1) {
    ASSERT_EQ(Admin(client_).DeleteTopic(topic), absl::OkStatus());
    ASSERT_EQ(CreateTopic(topic, partitions), absl::OkStatus());
  }

  std::shared_ptr<Client> client_;  // shared with its users
};

TEST_F(ReadersTest, AnOffsetBeyondTheEndIsAnError) {
  ASSERT_TRUE(CreateTopic("short").ok());
  Fill("short", "x", 3);
  ConsumedRecord record;
  const auto beyond = Consumer::Create(client_, {.topic = "short", .start = StartAt::Offset(4)});
  ASSERT_TRUE(beyond.ok()) << beyond.status();
  EXPECT_EQ((*beyond)->Next(record, kSlowMs), Result::kError);
  EXPECT_EQ(ErrorReason((*beyond)->status()), "OFFSET_OUT_OF_RANGE") << (*beyond)->status();

  const auto at_end = Consumer::Create(client_, {.topic = "short", .start = StartAt::Offset(3)});
  ASSERT_TRUE(at_end.ok()) << at_end.status();
  EXPECT_EQ((*at_end)->Next(record, 0), Result::kTimeout);
  Fill("short", "y", 1);
  EXPECT_EQ((*at_end)->Next(record, kSlowMs), Result::kRecord);
  EXPECT_EQ(record.value, "y");
}

TEST_F(ReadersTest, AReaderOfADeletedTopicIsToldThatAnotherHasItsName) {
  ASSERT_TRUE(CreateTopic("again").ok());
  Fill("again", "old", 10);
  const std::string id = Admin(client_).DescribeTopic("again")->id;
  const auto reader = Consumer::Create(client_, {.topic = "again"});
  ASSERT_TRUE(reader.ok()) << reader.status();
  ConsumedRecord record;
  for (int i = 0; i < 10; ++i) ASSERT_EQ((*reader)->Next(record, kSlowMs), Result::kRecord);
  Recreate("again");
  Fill("again", "new", 15);
  EXPECT_EQ((*reader)->Next(record, kSlowMs), Result::kError);
  EXPECT_TRUE(absl::IsNotFound((*reader)->status())) << (*reader)->status();

  // A program that has kept its offset with the topic's id.
  const auto later =
      Consumer::Create(client_, {.topic = "again", .start = StartAt::Offset(10), .topic_id = id});
  ASSERT_TRUE(later.ok()) << later.status();
  EXPECT_EQ((*later)->Next(record, kSlowMs), Result::kError);
  EXPECT_EQ(ErrorReason((*later)->status()), "TOPIC_RECREATED") << (*later)->status();
}

TEST_F(ReadersTest, AGroupReadsATopicThatIsCreatedAgainFromItsBeginning) {
  ASSERT_TRUE(CreateTopic("again", 2).ok());
  Fill("again", "old", 10);
  const auto member = GroupConsumer::Create(
      client_, {.group = "readers", .topics = {"again"}, .auto_commit_ms = 1});
  ASSERT_TRUE(member.ok()) << member.status();
  GroupRecord record;
  for (int i = 0; i < 10; ++i) ASSERT_EQ((*member)->Next(record, kSlowMs), Result::kRecord);
  (*member)->Done();
  ASSERT_EQ((*member)->Commit(), absl::OkStatus());
  Recreate("again", 2);
  Fill("again", "new", 15);
  std::set<std::pair<int32_t, uint64_t>> seen;
  while (seen.size() < 15) {
    ASSERT_EQ((*member)->Next(record, kSlowMs), Result::kRecord) << (*member)->status();
    ASSERT_EQ(record.value, "new");
    seen.emplace(record.partition, record.offset);
  }
  (*member)->Done();
  EXPECT_EQ((*member)->Close(), absl::OkStatus());
  const auto group = GroupAdmin(client_).DescribeGroup("readers");
  ASSERT_TRUE(group.ok()) << group.status();
  for (const auto& one : group->partitions) EXPECT_EQ(one.committed, one.end) << one.partition;
}

TEST_F(ReadersTest, ATraceparentWithBytesThatNoHeaderMayHaveDoesNotAbortTheProcess) {
  ASSERT_TRUE(CreateTopic("traced").ok());
  Fill("traced", "one", 1);
  const auto reader = Consumer::Create(
      client_,
      {.topic = "traced",
       .start = StartAt::Offset(0),
       .traceparent = "01-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01-\xc3\xa9\n"});
  ASSERT_TRUE(reader.ok()) << reader.status();
  ConsumedRecord record;
  EXPECT_EQ((*reader)->Next(record, kSlowMs), Result::kRecord);
}

TEST_F(ReadersTest, AnOffsetOfADeletedTopicIsNotCommitted) {
  ASSERT_TRUE(CreateTopic("again").ok());
  Fill("again", "old", 5);
  const auto groups = cairn::v1::Groups::NewStub(channel_);
  cairn::v1::CommitOffsetsRequest commit;
  commit.set_group("own");
  auto& one = *commit.add_offsets();
  one.set_topic("again");
  one.set_offset(5);
  one.set_topic_id(Admin(client_).DescribeTopic("again")->id);
  const auto call = [&](auto method, const auto& request, auto response) {
    grpc::ClientContext context;
    SetDeadline(context);
    EXPECT_EQ(api::FromGrpcStatus((groups.get()->*method)(&context, request, &response)),
              absl::OkStatus());
    return response;
  };
  using Stub = cairn::v1::Groups::Stub;
  const auto stored = [&] {
    cairn::v1::FetchOffsetsRequest request;
    request.set_group("own");
    return call(&Stub::FetchOffsets, request, cairn::v1::FetchOffsetsResponse());
  };
  call(&Stub::CommitOffsets, commit, cairn::v1::CommitOffsetsResponse());
  ASSERT_EQ(stored().offsets_size(), 1);
  EXPECT_EQ(stored().offsets(0).topic_id(), one.topic_id());
  Recreate("again");
  call(&Stub::CommitOffsets, commit, cairn::v1::CommitOffsetsResponse());
  const auto left = stored();
  for (const auto& offset : left.offsets()) EXPECT_FALSE(offset.has_offset());
}

TEST_F(ReadersTest, ARunningProducerFollowsTheSizeLimitsOfItsTopic) {
  Admin admin(Client::Create({.address = server_->address()}).value());
  ASSERT_TRUE(CreateTopic("sized").ok());
  const auto producer = Producer::Create(client_, {.topic = "sized"}).value();
  const auto stores = [&producer](int count, size_t bytes) {
    absl::Status status;
    for (int i = 0; i < count; ++i)
      status.Update(producer->Produce({.value = std::string(bytes, 'x')}));
    status.Update(producer->Flush());
    return status.ok();
  };
  ASSERT_TRUE(
      admin.AlterTopic("sized", {.max_record_bytes = 2'000, .max_batch_bytes = 10'000}).ok());
  EXPECT_TRUE(Await([&] { return stores(1'000, 500); }));
  EXPECT_FALSE(stores(1, 5'000));
  ASSERT_TRUE(admin.AlterTopic("sized", {.max_record_bytes = 6'000}).ok());
  EXPECT_TRUE(Await([&] { return stores(1, 5'000); }));
}

TEST_F(ReadersTest, ARunningProducerStoresEachRecordOnceAndInOrderWhilePartitionsAreAdded) {
  ASSERT_OK(CreateTopic("growing", 2));
  const auto producer =
      Producer::Create(client_, {.topic = "growing", .buffer_bytes = 1 << 20}).value();
  // A key's records must be acknowledged in their order, whatever their partitions.
  constexpr size_t kKeys = 8;
  std::array<std::atomic<int>, kKeys> acknowledged{};
  std::array<std::atomic<int32_t>, kKeys> last_partition{};
  std::atomic<bool> stops = false;
  const auto write = [&](size_t key) {
    for (int number = 0, after_stop = 0; after_stop < 2; ++number, after_stop += stops ? 1 : 0) {
      EXPECT_OK(producer->Produce({.key = std::to_string(key), .value = std::to_string(number)},
                                  [&, key, number](const absl::StatusOr<Delivery>& delivery) {
                                    ASSERT_OK(delivery);
                                    EXPECT_EQ(acknowledged[key]++, number);
                                    last_partition[key] = delivery->partition;
                                  }));
      if (number % 100 == 99) {
        EXPECT_OK(producer->Flush());
      }
    }
  };
  std::vector<std::thread> writers;
  writers.reserve(kKeys);
  for (size_t key = 0; key < kKeys; ++key) writers.emplace_back(write, key);
  for (const int32_t count : {3, 7}) {
    EXPECT_OK(Admin(client_).AddPartitions("growing", count));
    EXPECT_TRUE(Await([&] {
      return Admin(client_).DescribeTopic("growing").ok() && producer->partition_count() == count;
    }));
  }
  stops = true;
  for (std::thread& writer : writers) writer.join();
  ASSERT_OK(producer->Close());

  std::array<int, kKeys> stored{};
  auto records = ReadTopic(client_, {.topic = "growing"});
  for (const GroupRecord& record : records) ++stored.at(std::stoul(std::string(*record.key)));
  ASSERT_OK(records.status());
  for (size_t key = 0; key < kKeys; ++key) {
    EXPECT_EQ(stored[key], acknowledged[key]);
    EXPECT_EQ(last_partition[key], client::PartitionForKey(std::to_string(key), 7));
  }
}

TEST_F(ReadersTest, IdleProducersFollowThePartitionCount) {
  const auto other_client = [this] {
    return Client::Create({.address = server_->address()}).value();
  };
  ASSERT_OK(CreateTopic("idle", 1));
  const auto producer = Producer::Create(other_client(), {.topic = "idle"}).value();
  const auto transactional = TransactionalProducer::Create(other_client(), {.id = "idle"}).value();
  const auto commits_to_two = [&] {
    EXPECT_OK(transactional->Produce("idle", {.key = "abc", .value = "v"}));
    EXPECT_OK(transactional->Commit());
    const TopicInfo topic = Admin(client_).DescribeTopic("idle").value();
    return topic.partition_count > 2 && topic.partitions[2].high_watermark > 0;
  };
  ASSERT_FALSE(commits_to_two());

  ASSERT_OK(Admin(client_).AddPartitions("idle", 5));
  EXPECT_TRUE(Await([&] { return producer->partition_count() == 5; }));
  EXPECT_TRUE(Await(commits_to_two));

  ASSERT_NO_FATAL_FAILURE(Recreate("idle", 2));
  ASSERT_TRUE(Await([&] { return producer->partition_count() == 2; }));
  for (int key = 0; key < 20; ++key)
    ASSERT_OK(producer->Produce({.key = std::to_string(key), .value = "v"}));
  EXPECT_OK(producer->Close());
}

TEST_F(ReadersTest, AGroupBehindRetentionContinuesWithTheOldestRecordWhateverItsStart) {
  ASSERT_OK(CreateTopic("expiring"));
  Fill("expiring", "v", 10);
  GroupRecord record;
  {
    const auto first =
        GroupConsumer::Create(client_, {.group = "late", .topics = {"expiring"}}).value();
    ASSERT_EQ(first->Next(record, kSlowMs), Result::kRecord);
    first->Done();
    ASSERT_OK(first->Close());
  }
  ASSERT_OK(Admin(client_).DeleteRecords({.topic = "expiring", .value = 5}));

  const auto later = StartAt::Timestamp(std::chrono::system_clock::now() + std::chrono::hours(1));
  const auto member =
      GroupConsumer::Create(
          client_, {.group = "late", .topics = {"expiring"}, .start = later, .stop_at_end = true})
          .value();
  ASSERT_EQ(member->Next(record, kSlowMs), Result::kRecord) << member->status();
  EXPECT_EQ(record.offset, 5U);
}

TEST_F(ReadersTest, AClientHasMoreStreamsThanOneConnectionAllows) {
  ASSERT_TRUE(CreateTopic("shared").ok());
  Fill("shared", "first", 1);
  std::vector<std::unique_ptr<Consumer>> consumers;
  for (int i = 0; i < 1'100; ++i) {
    consumers.push_back(Consumer::Create(client_, {.topic = "shared"}).value());
    ConsumedRecord record;
    ASSERT_EQ(consumers.back()->Next(record, kSlowMs), Result::kRecord) << i;
  }
  Fill("shared", "second", 1);
}

TEST_F(ReadersTest, AHeaderNameThatIsNotUtf8StopsNoGrpcReader) {
  ASSERT_TRUE(CreateTopic("latin").ok());
  const auto producer = Producer::Create(client_, {.topic = "latin"}).value();
  const std::vector<Header> headers = {{.name = "caf\xe9", .value = "1"}};
  ASSERT_TRUE(producer->Produce({.value = "x", .headers = headers}).ok());
  ASSERT_EQ(producer->Flush(), absl::OkStatus());

  logapi::v1::ConsumeRequest request;
  request.set_topic("latin");
  const auto read = Consume(request);
  ASSERT_TRUE(read.ok()) << read.status();
  EXPECT_EQ(read->record().headers(0).name(), "caf?");
}

TEST_F(ReadersTest, AProgramMayKeepTheOffsetsOfItsGroup) {
  ASSERT_TRUE(CreateTopic("orders").ok());
  Fill("orders", "x", 10);
  std::string topic_id;
  const auto sink = GroupConsumer::Create(
      client_,
      {.group = "sink", .topics = {"orders"}, .start_from = [&](const OwnPartition& partition) {
         topic_id = partition.topic_id;
         return std::optional<uint64_t>(7);
       }});
  ASSERT_TRUE(sink.ok()) << sink.status();
  GroupRecord record;
  ASSERT_EQ((*sink)->Next(record, kSlowMs), Result::kRecord) << (*sink)->status();
  EXPECT_EQ(record.offset, 7u);
  EXPECT_EQ(record.topic_id, topic_id);
  EXPECT_EQ(topic_id, Admin(client_).DescribeTopic("orders")->id);
}

TEST_F(ReadersTest, AllPartitionsOfATopicInOneLoop) {
  ASSERT_TRUE(CreateTopic("orders", 4).ok());
  Fill("orders", "x", 2'000);
  std::set<std::pair<int32_t, uint64_t>> seen;
  auto records = ReadTopic(client_, {.topic = "orders"});
  for (const GroupRecord& record : records) {
    EXPECT_EQ(record.topic, "orders");
    EXPECT_TRUE(seen.emplace(record.partition, record.offset).second);
  }
  EXPECT_EQ(records.status(), absl::OkStatus());
  EXPECT_THAT(seen, SizeIs(2'000));

  auto later = ReadTopic(client_, {.topic = "orders",
                                   .start = StartAt::Timestamp(std::chrono::system_clock::now() +
                                                               std::chrono::hours(1))});
  EXPECT_TRUE(later.begin() == later.end());
  EXPECT_EQ(later.status(), absl::OkStatus());

  auto unknown = ReadTopic(client_, {.topic = "orderz"});
  EXPECT_TRUE(unknown.begin() == unknown.end());
  EXPECT_EQ(ErrorReason(unknown.status()), "UNKNOWN_TOPIC");
}

TEST_F(ReadersTest, AReaderThatFollowsGoesOnUntilItIsCancelled) {
  ASSERT_TRUE(CreateTopic("orders", 2).ok());
  auto records =
      ReadTopic(client_, {.topic = "orders", .start = StartAt::Latest(), .follow = true});
  GroupRecord record;
  EXPECT_EQ(records.Next(record, std::chrono::milliseconds(0)), Result::kTimeout);
  Fill("orders", "new", 2);
  for (int i = 0; i < 2; ++i) ASSERT_EQ(records.Next(record, kSlowMs), Result::kRecord);
  std::thread other([&] { records.Cancel(); });
  EXPECT_EQ(records.Next(record), Result::kError);
  EXPECT_TRUE(absl::IsCancelled(records.status())) << records.status();
  other.join();
}

TEST_F(ReadersTest, AReaderThatFollowsReadsAddedPartitions) {
  ASSERT_TRUE(CreateTopic("orders", 1).ok());
  auto records =
      ReadTopic(client_, {.topic = "orders", .start = StartAt::Latest(), .follow = true});
  ASSERT_TRUE(Admin(client_).AlterTopic("orders", {}, std::nullopt, 3).ok());
  auto producer = Producer::Create(
      client_, {.topic = "orders", .partitioning = Partitioning::kFixed, .partition = 2});
  ASSERT_TRUE(producer.ok()) << producer.status();
  ASSERT_TRUE((*producer)->Produce({.value = "new"}).ok());
  ASSERT_TRUE((*producer)->Close().ok());

  GroupRecord record;
  ASSERT_EQ(records.Next(record, kSlowMs), Result::kRecord);
  EXPECT_EQ(record.partition, 2);
  EXPECT_EQ(record.value, "new");
}

}  // namespace
}  // namespace cairn::server
