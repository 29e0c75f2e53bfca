// What clients see, request by request.
#include "kafka_rpc/kafka_server.h"

#include <chrono>
#include <cstdint>
#include <limits>
#include <string>
#include <thread>
#include <vector>

#include "base/crc32c.h"
#include "kafka/big_endian.h"
#include "kafka/record_batch.h"
#include "kafka_rpc/kafka_server_testing.h"
#include "log/records.h"

namespace cairn::kafka_rpc {
namespace {

using kafka::ErrorCode;
using testing::Contains;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::Pair;

std::string BatchOf(const std::vector<std::string>& values, int32_t sequence = -1,
                    int64_t producer = -1) {
  log::BatchBuilder builder;
  for (const std::string& value : values) builder.Add(std::nullopt, value, 1000);
  log::Batch batch = builder.Take();
  batch.producer_id = producer;
  batch.producer_epoch = producer < 0 ? -1 : 0;
  batch.base_sequence = sequence;
  const log::Entry entry = log::MakeBatchEntry(std::move(batch), Index(1), Term(1), Offset(0));
  std::string bytes(kafka::kBatchHeaderBytes, '\0');
  kafka::EncodeBatchHeader(entry.header, bytes.data());
  return bytes + std::string(entry.body());
}

kafka::ProduceRequest ProduceOf(std::string_view topic, std::string_view batch, int16_t acks = -1) {
  kafka::ProduceRequest request;
  request.acks = acks;
  request.timeout_ms = 60'000;
  request.topics.push_back({.name = topic, .partitions = {{.records = kafka::Bytes{batch}}}});
  return request;
}

kafka::FetchRequest FetchOf(std::string_view topic, int64_t offset, int32_t max_wait_ms = 0) {
  kafka::FetchRequest request;
  request.max_wait_ms = max_wait_ms;
  request.min_bytes = 1;
  request.topics.push_back(
      {.name = topic, .partitions = {{.offset = offset, .max_bytes = 1 << 20}}});
  return request;
}

TEST_F(KafkaServerTest, VersionsFromTheFutureGetTheListInItsOldestForm) {
  for (const int16_t version : {int16_t{6}, int16_t{32767}}) {
    TestClient client(address_);
    std::string frame("\0\0\0\x0a\0\x12\0\0\0\0\0\1\0\0", 14);
    kafka::StoreBigEndian(frame.data() + 6, version);
    client.SendRaw(frame);
    const auto answer = client.Receive<kafka::ApiVersionsResponse>(0);
    EXPECT_EQ((*answer)->error, Code(ErrorCode::kUnsupportedVersion));
    EXPECT_GT((*answer)->apis.size(), 5u);
    // The connection goes on.
    EXPECT_EQ((*client.Call<kafka::ApiVersionsResponse>(kafka::ApiVersionsRequest(), 2))->error, 0);
  }
}

TEST_F(KafkaServerTest, AFetchServesPartitionsInTheOrderOfTheClient) {
  CreateTopic("big", 2);
  CreateTopic("small");
  TestClient client(address_);
  const std::string batch = BatchOf({std::string(1'000, 'x')});
  for (const char* topic : {"big", "small"})
    client.Call<kafka::ProduceResponse>(ProduceOf(topic, batch), 7);
  kafka::FetchRequest request = FetchOf("big", 0);
  request.max_bytes = 1'500;
  request.topics[0].partitions[0].partition = 1;
  for (const char* topic : {"small", "big"}) request.topics.push_back(FetchOf(topic, 0).topics[0]);
  const auto answer = client.Call<kafka::FetchResponse>(request, 11);
  ASSERT_EQ((*answer)->topics.size(), 3u);
  EXPECT_EQ((*answer)->topics[1].partitions[0].records->received.size(), batch.size());
  EXPECT_EQ((*answer)->topics[2].partitions[0].records->received.size(), 0u);
}

TEST_F(KafkaServerTest, TellsOfNodesAndTopics) {
  CreateTopic("orders", 3);
  TestClient client(address_);
  // Some clients do not ask for versions first.
  kafka::MetadataRequest request;
  const auto all = client.Call<kafka::MetadataResponse>(request, 8);
  ASSERT_EQ((*all)->nodes.size(), 1u);
  EXPECT_EQ((*all)->controller_id, (*all)->nodes[0].id);
  EXPECT_EQ(std::string((*all)->nodes[0].host) + ":" + std::to_string((*all)->nodes[0].port),
            address_);
  ASSERT_EQ((*all)->topics.size(), 2u) << "there is the default topic, too";
  const auto& orders = (*all)->topics[1];
  EXPECT_EQ(orders.name, "orders");
  ASSERT_EQ(orders.partitions.size(), 3u);
  for (const auto& partition : orders.partitions) {
    EXPECT_EQ(partition.error, 0);
    EXPECT_EQ(partition.leader_id, (*all)->nodes[0].id);
    EXPECT_GT(partition.leader_epoch, 0);
    EXPECT_THAT(partition.in_sync, ElementsAre(partition.leader_id));
  }
  request.topics.emplace();
  EXPECT_TRUE((*client.Call<kafka::MetadataResponse>(request, 8))->topics.empty());
  EXPECT_EQ((*client.Call<kafka::MetadataResponse>(request, 0))->topics.size(), 2u);
}

TEST_F(KafkaServerTest, MakesATopicForWhoAsksAndMeansIt) {
  TestClient client(address_);
  kafka::MetadataRequest request;
  request.topics = {{{.name = "new"}}};
  request.auto_create = false;
  const auto missing = client.Call<kafka::MetadataResponse>(request, 8);
  EXPECT_EQ((*missing)->topics[0].error, Code(ErrorCode::kUnknownTopicOrPartition));
  request.auto_create = true;
  while ((*client.Call<kafka::MetadataResponse>(request, 8))->topics[0].error != 0) {
  }
  EXPECT_TRUE(node_->DescribeTopic("new").ok());
  request.topics = {{{.name = "not/a/name"}}};
  EXPECT_EQ((*client.Call<kafka::MetadataResponse>(request, 8))->topics[0].error,
            Code(ErrorCode::kInvalidTopic));
}

// The first batch hangs on another connection, as at a frozen leader.
class HangingBatchTest : public KafkaServerTest {
 protected:
  int64_t NewProducer() {
    return (*client_.Call<kafka::InitProducerIdResponse>(kafka::InitProducerIdRequest(), 4))
        ->producer_id;
  }
  ErrorCode Send(int64_t producer, int32_t sequence) {
    const std::string batch = BatchOf({"x"}, sequence, producer);
    const auto answer = client_.Call<kafka::ProduceResponse>(ProduceOf("orders", batch), 9);
    return static_cast<ErrorCode>((*answer)->topics.at(0).partitions.at(0).error);
  }

  TestClient client_{address_};
};

TEST_F(HangingBatchTest, LaterBatchesOfANewProducerWaitForIt) {
  NewProducer();  // reserves a block of ids before the topic exists
  CreateTopic("orders");
  const int64_t producer = NewProducer();
  EXPECT_EQ(Send(producer, 1), ErrorCode::kOutOfOrderSequence);
  for (int32_t sequence = 0; sequence <= 40; ++sequence) {
    ASSERT_EQ(Send(producer, sequence), ErrorCode::kNone);
  }
  EXPECT_EQ(Send(producer, 0), ErrorCode::kDuplicateSequence);
}

TEST_F(HangingBatchTest, ItIsRejectedOnceAnOlderOrForeignProducerHasContinued) {
  const int64_t older = NewProducer();
  CreateTopic("orders");
  for (const int64_t producer : {older, int64_t{1} << 40}) {
    for (int32_t sequence = 1; sequence <= 40; ++sequence) {
      ASSERT_EQ(Send(producer, sequence), ErrorCode::kNone);
    }
    EXPECT_EQ(Send(producer, 0), ErrorCode::kOutOfOrderSequence);
    EXPECT_EQ(Send(producer, 1), ErrorCode::kDuplicateSequence);
  }
}

TEST_F(KafkaServerTest, StoresARetriedBatchOnce) {
  CreateTopic("orders");
  TestClient client(address_);
  const auto id = client.Call<kafka::InitProducerIdResponse>(kafka::InitProducerIdRequest(), 4);
  ASSERT_EQ((*id)->error, 0);
  const std::string first = BatchOf({"a", "b"}, 0, (*id)->producer_id);
  const std::string second = BatchOf({"c"}, 2, (*id)->producer_id);
  for (const auto& [batch, offset] :
       {std::pair(&first, 0), std::pair(&second, 2), std::pair(&second, 2), std::pair(&first, 0)}) {
    const auto answer = client.Call<kafka::ProduceResponse>(ProduceOf("orders", *batch), 9);
    EXPECT_EQ((*answer)->topics[0].partitions[0].error, 0);
    EXPECT_EQ((*answer)->topics[0].partitions[0].base_offset, offset);
  }
  const std::string gap = BatchOf({"x"}, 9, (*id)->producer_id);
  EXPECT_EQ((*client.Call<kafka::ProduceResponse>(ProduceOf("orders", gap), 9))
                ->topics[0]
                .partitions[0]
                .error,
            Code(ErrorCode::kOutOfOrderSequence));
}

TEST_F(KafkaServerTest, WhatIsNotStoredInTheClientsTimeIsToldAndStoredOnce) {
  CreateTopic("orders");
  TestClient client(address_);
  const std::string batch = BatchOf({"a"}, 0, 7);
  kafka::ProduceRequest request = ProduceOf("orders", batch);
  request.timeout_ms = 1;
  std::promise<void> disk_is_free;
  disk_.Post([free = disk_is_free.get_future().share()] { free.wait(); });
  const auto late = client.Call<kafka::ProduceResponse>(request, 9);
  EXPECT_EQ((*late)->topics[0].partitions[0].error, Code(ErrorCode::kRequestTimedOut));
  disk_is_free.set_value();
  request.timeout_ms = 60'000;
  for (int i = 0; i < 2; ++i) {
    const auto stored = client.Call<kafka::ProduceResponse>(request, 9);
    EXPECT_EQ((*stored)->topics[0].partitions[0].error, 0);
    EXPECT_EQ((*stored)->topics[0].partitions[0].base_offset, 0);
  }
}

TEST_F(KafkaServerTest, GivesBackWhatWasSent) {
  CreateTopic("orders");
  TestClient client(address_);
  const std::string batch = BatchOf({"one", "two", "three"});
  ASSERT_EQ((*client.Call<kafka::ProduceResponse>(ProduceOf("orders", batch), 3))
                ->topics[0]
                .partitions[0]
                .error,
            0);
  // From within the batch, too: the client skips what it did not ask for.
  for (const int64_t offset : {0, 2}) {
    const auto answer = client.Call<kafka::FetchResponse>(FetchOf("orders", offset), 12);
    const auto& partition = (*answer)->topics[0].partitions[0];
    EXPECT_EQ(partition.error, 0);
    EXPECT_EQ(partition.high_watermark, 3);
    EXPECT_EQ(partition.records->received.substr(17), std::string_view(batch).substr(17));
  }
  const auto at_end = client.Call<kafka::FetchResponse>(FetchOf("orders", 3), 4);
  EXPECT_EQ((*at_end)->topics[0].partitions[0].error, 0);
  EXPECT_TRUE((*at_end)->topics[0].partitions[0].records->received.empty());
  const auto beyond = client.Call<kafka::FetchResponse>(FetchOf("orders", 4), 4);
  EXPECT_EQ((*beyond)->topics[0].partitions[0].error, Code(ErrorCode::kOffsetOutOfRange));
}

// librdkafka took it for the end of the partition, and programs that read to the end missed
// records.
TEST_F(KafkaServerTest, APartitionWithoutRoomInTheAnswerIsNotAtItsEnd) {
  CreateTopic("orders", 2);
  TestClient client(address_);
  const std::string batch = BatchOf({"one"});
  for (const int32_t partition : {0, 1}) {
    kafka::ProduceRequest produce = ProduceOf("orders", batch);
    produce.topics[0].partitions[0].partition = partition;
    client.Call<kafka::ProduceResponse>(produce, 3);
  }
  kafka::FetchRequest fetch = FetchOf("orders", 0);
  fetch.max_bytes = 1;
  fetch.topics[0].partitions.push_back({.partition = 1, .offset = 0, .max_bytes = 1 << 20});
  const auto answer = client.Call<kafka::FetchResponse>(fetch, 12);
  const auto& [first, second] =
      std::tie((*answer)->topics[0].partitions[0], (*answer)->topics[0].partitions[1]);
  EXPECT_FALSE(first.records->received.empty());
  EXPECT_TRUE(second.records->received.empty());
  EXPECT_EQ(second.high_watermark, 1);
  EXPECT_EQ(second.stable_offset, 1) << "as in Kafka; aiokafka takes -1 for the end";
  EXPECT_EQ((*client.Call<kafka::FetchResponse>(FetchOf("orders", 1), 12))
                ->topics[0]
                .partitions[0]
                .stable_offset,
            1);
}

TEST_F(KafkaServerTest, NewerClientsCallTopicsByTheirIds) {
  CreateTopic("orders");
  TestClient client(address_);
  const std::string batch = BatchOf({"one"});
  client.Call<kafka::ProduceResponse>(ProduceOf("orders", batch), 9);
  kafka::FetchRequest request = FetchOf("", 0);
  request.topics[0].topic_id = node_->DescribeTopic("orders")->id;
  const auto known = client.Call<kafka::FetchResponse>(request, 17);
  EXPECT_EQ((*known)->topics[0].topic_id, request.topics[0].topic_id);
  EXPECT_EQ((*known)->topics[0].partitions[0].records->received.size(), batch.size());
  request.topics[0].topic_id = base::Uuid();
  const auto unknown = client.Call<kafka::FetchResponse>(request, 13);
  EXPECT_EQ((*unknown)->topics[0].partitions[0].error, Code(ErrorCode::kUnknownTopicId));
}

TEST_F(KafkaServerTest, AValidOffsetOfARecreatedTopicIsInRange) {
  CreateTopic("orders");
  TestClient client(address_);
  const std::string batch = BatchOf({"one", "two", "three"});
  const auto error_at = [&](int64_t offset) {
    kafka::FetchRequest request = FetchOf("", offset);
    request.topics[0].topic_id = node_->DescribeTopic("orders")->id;
    return (*client.Call<kafka::FetchResponse>(request, 13))->topics[0].partitions[0].error;
  };
  const auto produce = [&] { client.Call<kafka::ProduceResponse>(ProduceOf("orders", batch), 9); };
  produce();
  EXPECT_EQ(error_at(2), 0);
  Recreate("orders");
  produce();
  EXPECT_EQ(error_at(2), 0);
  EXPECT_EQ(error_at(4), Code(ErrorCode::kOffsetOutOfRange));
}

TEST_F(KafkaServerTest, AFetchAtTheEndWaitsForRecords) {
  CreateTopic("orders");
  TestClient reader(address_);
  reader.Send(FetchOf("orders", 0, 60'000), 11);
  TestClient writer(address_);
  const std::string batch = BatchOf({"at last"});
  writer.Call<kafka::ProduceResponse>(ProduceOf("orders", batch), 7);
  const auto answer = reader.Receive<kafka::FetchResponse>(11);
  EXPECT_EQ((*answer)->topics[0].partitions[0].records->received.size(), batch.size());
}

TEST_F(KafkaServerTest, AnswersComeInTheOrderOfTheRequests) {
  CreateTopic("orders");
  TestClient client(address_);
  const std::string batch = BatchOf({"x"});
  client.Send(FetchOf("orders", 0, 100), 11);
  for (int i = 0; i < 40; ++i) client.Send(ProduceOf("orders", batch), 7);
  client.Send(kafka::MetadataRequest(), 1);
  // Receive checks the correlations.
  EXPECT_TRUE((*client.Receive<kafka::FetchResponse>(11))
                  ->topics[0]
                  .partitions[0]
                  .records->received.empty());
  for (int i = 0; i < 40; ++i) {
    EXPECT_EQ((*client.Receive<kafka::ProduceResponse>(7))->topics[0].partitions[0].base_offset, i);
  }
  EXPECT_EQ((*client.Receive<kafka::MetadataResponse>(1))->nodes.size(), 1u);
}

TEST_F(KafkaServerTest, BadBatchesAreRefusedByTheirCodes) {
  CreateTopic("orders");
  TestClient client(address_);
  const auto code = [&](const std::string& batch, const char* topic = "orders") {
    return (*client.Call<kafka::ProduceResponse>(ProduceOf(topic, batch), 8))
        ->topics[0]
        .partitions[0]
        .error;
  };
  std::string bad = BatchOf({"x"});
  bad.back() = static_cast<char>(bad.back() ^ 1);
  EXPECT_EQ(code(bad), Code(ErrorCode::kCorruptMessage));
  EXPECT_EQ(code(BatchOf({"x"}) + BatchOf({"y"})), Code(ErrorCode::kInvalidRecord));
  EXPECT_EQ(code(BatchOf({std::string(9 << 20, 'x')})), Code(ErrorCode::kMessageTooLarge));
  EXPECT_EQ(code(BatchOf({"x"}), "missing"), Code(ErrorCode::kUnknownTopicOrPartition));
  EXPECT_EQ(code(BatchOf({"x"})), 0);
}

TEST_F(KafkaServerTest, WhoWantsNoAnswerGetsNone) {
  CreateTopic("orders");
  TestClient client(address_);
  const std::string batch = BatchOf({"x"});
  client.Send(ProduceOf("orders", batch, 0), 7);
  client.Send(kafka::MetadataRequest(), 1);
  const std::string frame = client.ReceiveFrame();
  EXPECT_EQ(kafka::DecodeLength(frame), 2) << "the first answer is the second request's";
  // The only way to tell of an error is to close.
  client.Send(ProduceOf("missing", batch, 0), 7);
  EXPECT_EQ(client.ReceiveFrame(), "");
}

TEST_F(KafkaServerTest, FindsOffsetsByTimeAndEpoch) {
  CreateTopic("orders");
  TestClient client(address_);
  client.Call<kafka::ProduceResponse>(ProduceOf("orders", BatchOf({"a", "b"})), 7);
  const auto find = [&](int64_t timestamp) {
    kafka::ListOffsetsRequest request;
    request.topics.push_back({.name = "orders", .partitions = {{.timestamp = timestamp}}});
    const auto answer = client.Call<kafka::ListOffsetsResponse>(request, 8);
    EXPECT_EQ((*answer)->topics[0].partitions[0].error, 0);
    return std::pair((*answer)->topics[0].partitions[0].offset,
                     (*answer)->topics[0].partitions[0].timestamp);
  };
  EXPECT_THAT(find(-1), Pair(2, -1));
  EXPECT_THAT(find(-2), Pair(0, -1));
  EXPECT_THAT(find(1000), Pair(0, 1000));
  EXPECT_THAT(find(1001), Pair(-1, -1));
  EXPECT_THAT(find(-3), Pair(0, 1000)) << "the largest time";
  EXPECT_THAT(find(-4), Pair(0, -1));

  const auto end_of = [&](int32_t epoch) {
    kafka::OffsetForLeaderEpochRequest request;
    request.topics.push_back({.name = "orders", .partitions = {{.leader_epoch = epoch}}});
    const auto answer = client.Call<kafka::OffsetForLeaderEpochResponse>(request, 4);
    return (*answer)->topics[0].partitions[0].end_offset;
  };
  EXPECT_EQ(end_of(std::numeric_limits<int32_t>::max()), -1) << "nobody knows";
  const GroupId group = node_->metadata()->metadata.FindTopic("orders")->group(0);
  const auto term = static_cast<int32_t>(node_->LeadershipOf(group).term.value());
  EXPECT_EQ(end_of(term), 2);
  EXPECT_EQ(end_of(-1), -1);
  EXPECT_EQ(end_of(term - 10), 0) << "a term of the topic that had this name ten seconds ago";
  EXPECT_EQ(end_of(0), 0) << "a term without a record on the disk ended where the next one begins";
}

TEST_F(KafkaServerTest, ATermWhoseRecordsAreGoneEndsWhereTheOthersBegin) {
  CreateTopic("orders", 1, {.segment_ms = 1});
  TestClient client(address_);
  client.Call<kafka::ProduceResponse>(ProduceOf("orders", BatchOf({"a", "b"})), 7);
  std::this_thread::sleep_for(std::chrono::milliseconds(2));  // the segment's age, not a condition
  client.Call<kafka::ProduceResponse>(ProduceOf("orders", BatchOf({"c"})), 7);
  const GroupId group = node_->metadata()->metadata.FindTopic("orders")->group(0);
  const auto partition = node_->host().Find(group)->partition;
  partition->TrimBefore(Offset(2), {});
  Await([&] { return partition->log_start() == Offset(2); });

  kafka::OffsetForLeaderEpochRequest request;
  request.topics.push_back({.name = "orders", .partitions = {{.leader_epoch = 0}}});
  const auto answer = client.Call<kafka::OffsetForLeaderEpochResponse>(request, 4);
  EXPECT_EQ((*answer)->topics[0].partitions[0].end_offset, 2);
  EXPECT_EQ((*answer)->topics[0].partitions[0].leader_epoch, 0);
}

TEST_F(KafkaServerTest, TakesBatchesOfClientsThatLeaveEpochAndSequenceAtZero) {
  CreateTopic("orders");
  TestClient client(address_);
  std::string batch = BatchOf({"a"});
  kafka::StoreBigEndian(batch.data() + 51, int16_t{0});  // the epoch
  kafka::StoreBigEndian(batch.data() + 53, int32_t{0});  // the sequence
  kafka::StoreBigEndian(batch.data() + 17, base::Crc32c(std::string_view(batch).substr(21)));
  for (int i = 0; i < 2; ++i) {
    const auto answer = client.Call<kafka::ProduceResponse>(ProduceOf("orders", batch), 7);
    EXPECT_EQ((*answer)->topics[0].partitions[0].error, 0);
    EXPECT_EQ((*answer)->topics[0].partitions[0].base_offset, i) << "each is a batch of its own";
  }
}

TEST_F(KafkaServerTest, RefusalsNameTheLogsBeginningAndAreReported) {
  CreateTopic("orders");
  TestClient client(address_);
  client.Call<kafka::ProduceResponse>(ProduceOf("orders", BatchOf({"a"}, 0, 900'000)), 8);
  const auto gap =
      client.Call<kafka::ProduceResponse>(ProduceOf("orders", BatchOf({"b"}, 7, 900'000)), 8);
  EXPECT_EQ((*gap)->topics[0].partitions[0].error, Code(ErrorCode::kOutOfOrderSequence));
  EXPECT_EQ((*gap)->topics[0].partitions[0].log_start, 0)
      << "without it, Java's producers send the same batch again until their time is up";

  const auto large = client.Call<kafka::ProduceResponse>(
      ProduceOf("orders", BatchOf({std::string(9 << 20, 'x')})), 8);
  EXPECT_EQ((*large)->topics[0].partitions[0].error, Code(ErrorCode::kMessageTooLarge));
  EXPECT_THAT(observer_.refused(), ElementsAre(HasSubstr("orders/0: a batch of 94371")));
}

TEST_F(KafkaServerTest, MakesTopicsWithSettings) {
  TestClient client(address_);
  kafka::CreateTopicsRequest request;
  request.topics.push_back(
      {.name = "a", .partition_count = 2, .configs = {{.name = "retention.ms", .value = "1000"}}});
  request.topics.push_back({.name = "default", .partition_count = 1});
  request.topics.push_back({.name = "b", .partition_count = 1, .replication_factor = 3});
  request.topics.push_back({.name = "c", .configs = {{.name = "no.such", .value = "1"}}});
  const auto answer = client.Call<kafka::CreateTopicsResponse>(request, 7);
  EXPECT_EQ((*answer)->topics[0].error, 0);
  EXPECT_EQ((*answer)->topics[0].partition_count, 2);
  EXPECT_EQ((*answer)->topics[1].error, Code(ErrorCode::kTopicExists));
  EXPECT_EQ((*answer)->topics[2].error, Code(ErrorCode::kInvalidReplicationFactor));
  EXPECT_EQ((*answer)->topics[3].error, Code(ErrorCode::kInvalidConfig));
  EXPECT_EQ(node_->DescribeTopic("a")->settings.retention_ms, 1000);
}

TEST_F(KafkaServerTest, DeletesTopicsByNameAndById) {
  CreateTopic("a");
  CreateTopic("b");
  TestClient client(address_);
  kafka::DeleteTopicsRequest by_name;
  by_name.topic_names = {"a", "missing"};
  const auto named = client.Call<kafka::DeleteTopicsResponse>(by_name, 5);
  EXPECT_EQ((*named)->topics[0].error, 0);
  EXPECT_EQ((*named)->topics[1].error, Code(ErrorCode::kUnknownTopicOrPartition));
  kafka::DeleteTopicsRequest by_id;
  by_id.topics = {{.topic_id = node_->DescribeTopic("b")->id}, {.topic_id = base::Uuid()}};
  const auto numbered = client.Call<kafka::DeleteTopicsResponse>(by_id, 6);
  EXPECT_EQ((*numbered)->topics[0].name, "b");
  EXPECT_EQ((*numbered)->topics[0].error, 0);
  EXPECT_EQ((*numbered)->topics[1].error, Code(ErrorCode::kUnknownTopicId));
  EXPECT_FALSE(node_->DescribeTopic("b").ok());
}

TEST_F(KafkaServerTest, WhatIsNotUnderstoodEndsTheConnectionWithItsReason) {
  TestClient unknown(address_);
  unknown.socket().Send(std::string("\0\0\0\x0a\0\x4c\0\0\0\0\0\1\0\0", 14));
  EXPECT_EQ(unknown.ReceiveFrame(), "");
  EXPECT_THAT(observer_.unsupported(), ElementsAre(Pair(0x4c, 0)));

  TestClient cut(address_);
  cut.socket().Send(std::string("\0\0\0\x0e\0\x03\0\x01\0\0\0\1\0\0\0\0\0\7", 18));
  EXPECT_EQ(cut.ReceiveFrame(), "");
  EXPECT_THAT(observer_.closed(),
              Contains("Metadata version 1, field topics: 7 elements in 0 bytes"));

  TestClient huge(address_);
  huge.socket().Send(std::string("\0\xff\xff\xff", 4));
  EXPECT_EQ(huge.ReceiveFrame(), "");
  EXPECT_THAT(observer_.closed(), Contains(HasSubstr("a request of 16777215 bytes")));
}

TEST_F(KafkaServerTest, AStopAnswersWhoWaits) {
  CreateTopic("orders");
  TestClient client(address_);
  client.Call<kafka::MetadataResponse>(kafka::MetadataRequest(), 1);
  client.Send(FetchOf("orders", 0, 60'000), 11);
  client.Send(kafka::MetadataRequest(), 1);
  server_->Stop(60'000);
  // The fetch was under way, or not even read.
  const std::string frame = client.ReceiveFrame();
  if (!frame.empty()) {
    EXPECT_EQ(kafka::DecodeLength(frame), 2);
  }
  EXPECT_EQ(client.ReceiveFrame(), "");
}

TEST_F(KafkaServerTest, ARequestWithTheIdOfADeletedTopicDoesNotReachItsSuccessor) {
  CreateTopic("orders");
  AwaitCoordinator("billing");
  TestClient client(address_);
  const std::string batch = BatchOf({"one"});
  // The errors of Produce, OffsetCommit and OffsetFetch, and the fetched offset.
  const auto use = [&](const base::Uuid& id) {
    kafka::ProduceRequest produce = ProduceOf("", batch);
    produce.topics[0].topic_id = id;
    const auto produced = client.Call<kafka::ProduceResponse>(produce, 13);
    EXPECT_EQ((*produced)->topics.at(0).topic_id, id);
    const kafka::OffsetCommitRequest commit{
        .group = "billing", .topics = {{.partitions = {{.offset = 7}}, .topic_id = id}}};
    const auto committed = client.Call<kafka::OffsetCommitResponse>(commit, 10);
    EXPECT_EQ((*committed)->topics.at(0).topic_id, id);
    const kafka::OffsetFetchRequest fetch{
        .groups = {{.group = "billing", .topics = {{{.partitions = {0}, .topic_id = id}}}}}};
    const auto fetched = client.Call<kafka::OffsetFetchResponse>(fetch, 10);
    const auto& offset = (*fetched)->groups.at(0).topics.at(0).partitions.at(0);
    return std::vector<int64_t>{(*produced)->topics[0].partitions.at(0).error,
                                (*committed)->topics[0].partitions.at(0).error, offset.error,
                                offset.offset};
  };
  const base::Uuid first = node_->DescribeTopic("orders")->id;
  EXPECT_THAT(use(first), ElementsAre(0, 0, 0, 7));
  const auto all = client.Call<kafka::OffsetFetchResponse>(
      kafka::OffsetFetchRequest{.groups = {{.group = "billing"}}}, 10);
  EXPECT_EQ((*all)->groups.at(0).topics.at(0).topic_id, first);
  Recreate("orders");
  const int16_t unknown = Code(ErrorCode::kUnknownTopicId);
  EXPECT_THAT(use(first), ElementsAre(unknown, unknown, unknown, -1));
}

TEST_F(KafkaServerTest, AClientThatExpectsAnotherNodeIsToldToBootstrapAgain) {
  TestClient client(address_);
  const auto error_for = [&](std::optional<std::string_view> cluster, int32_t node) {
    const kafka::ApiVersionsRequest request{"java", "1", cluster, node};
    return static_cast<ErrorCode>((*client.Call<kafka::ApiVersionsResponse>(request, 5))->error);
  };
  const std::string ours = node_->cluster_id().ToString();
  EXPECT_EQ(error_for(std::nullopt, -1), ErrorCode::kNone);
  EXPECT_EQ(error_for(ours, 1), ErrorCode::kNone);
  EXPECT_EQ(error_for(ours, 2), ErrorCode::kRebootstrapRequired);
  EXPECT_EQ(error_for("other", 1), ErrorCode::kRebootstrapRequired);
  EXPECT_EQ(error_for(ours, -1), ErrorCode::kInvalidRequest);
}

TEST_F(KafkaServerTest, DescribesPartitionsPageByPage) {
  CreateTopic("a", 3);
  CreateTopic("b", 1);
  CreateTopic("c", 1);
  TestClient client(address_);
  kafka::DescribeTopicPartitionsRequest request{.topics = {{"c"}, {"b"}, {"a"}},
                                                .max_partitions = 2};
  std::vector<std::string> pages;
  std::string next;
  do {
    const auto page = client.Call<kafka::DescribeTopicPartitionsResponse>(request, 0);
    std::string& text = pages.emplace_back();
    for (const auto& topic : (*page)->topics) {
      for (const auto& one : topic.partitions) text += base::StrCat(*topic.name, one.partition);
    }
    request.cursor = (*page)->next_cursor;
    if (request.cursor) request.cursor->topic = next = request.cursor->topic;
  } while (request.cursor && pages.size() < 5);
  EXPECT_THAT(pages, ElementsAre("a0a1", "a2b0", "c0"));
  request.cursor = {.topic = "d"};
  EXPECT_EQ((*client.Call<kafka::DescribeTopicPartitionsResponse>(request, 0))->topics.at(0).error,
            Code(ErrorCode::kInvalidRequest));
}

TEST_F(KafkaServerTest, FindsATopicByAnIdWithAnEmptyName) {
  CreateTopic("orders");
  TestClient client(address_);
  const kafka::MetadataRequest request{.topics = {{{node_->DescribeTopic("orders")->id, ""}}}};
  EXPECT_EQ((*client.Call<kafka::MetadataResponse>(request, 12))->topics.at(0).name, "orders");
}

}  // namespace
}  // namespace cairn::kafka_rpc
