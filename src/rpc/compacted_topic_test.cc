// A compacted topic, as each kind of client reads it.
#include <gtest/gtest.h>

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "cairn/client.h"
#include "cairn/consumer.h"
#include "monitoring/scrape_testing.h"
#include "server/server_testing.h"

namespace cairn::server {
namespace {

class CompactedTopicTest : public ServerFixture {
 protected:
  ServerConfig Config() override {
    ServerConfig config = ServerFixture::Config();
    config.retention_interval_ms = 50;  // it closes files, too
    return config;
  }

  void SetUp() override {
    ServerFixture::SetUp();
    cairn::v1::TopicSettings settings;
    settings.set_cleanup_policy(cairn::v1::CLEANUP_POLICY_COMPACT);
    settings.set_segment_ms(100);
    ASSERT_TRUE(CreateTopic("table", 1, settings).ok());
    for (int i = 0; i < 10; ++i) {
      Put("a", std::to_string(i));
      Put("b", i == 9 ? std::nullopt : std::optional(std::to_string(i)));
    }
    ASSERT_TRUE(Await([&] {
      return monitoring::ScrapeOf(server_->address())["cairn_compaction_removed_records_total"] >=
             18;
    }));
    const auto metrics = monitoring::ScrapeOf(server_->address());
    EXPECT_GT(metrics["cairn_compaction_passes_total"], 0);
    EXPECT_GT(metrics["cairn_compaction_bytes_total{direction=\"read\"}"], 0);
    ASSERT_TRUE(metrics.Has("cairn_compaction_waiting_seconds"));
    EXPECT_LT(metrics["cairn_compaction_waiting_seconds"], 60);
    Put("c", "new");
  }

  void Put(const std::string& key, const std::optional<std::string>& value) {
    logapi::v1::ProduceRequest request;
    request.set_topic("table");
    request.mutable_record()->set_key(key);
    if (value) request.mutable_record()->set_value(*value);
    const auto stored = Produce(request);
    ASSERT_TRUE(stored.ok()) << stored.status();
  }

  // Offset and value of each record, and how the stream ended.
  std::pair<std::vector<std::pair<uint64_t, std::string>>, absl::Status> Read(
      logapi::v1::ConsumeRequest request) {
    request.set_topic("table");
    request.set_stop_at_end(true);
    grpc::ClientContext context;
    SetDeadline(context);
    const auto stream = log_->ConsumeStream(&context, request);
    logapi::v1::ConsumeResponse response;
    std::vector<std::pair<uint64_t, std::string>> records;
    while (stream->Read(&response)) {
      for (const auto& record : response.records()) {
        records.emplace_back(record.offset(), record.value());
      }
      if (response.has_record()) {
        records.emplace_back(response.record().offset(), response.record().value());
      }
      for (const auto& batch : response.batches()) {
        records.emplace_back(batch.base_offset(),
                             std::to_string(batch.removed_before()) + " gone before");
      }
    }
    return {records, api::FromGrpcStatus(stream->Finish())};
  }
};

TEST_F(CompactedTopicTest, ReadersOfRecordsMeetTheLastOfEachKey) {
  const std::vector<std::pair<uint64_t, std::string>> expected = {{18, "9"}, {19, ""}, {20, "new"}};
  logapi::v1::ConsumeRequest request;
  EXPECT_EQ(Read(request).first, expected);
  request.set_max_records(10);
  EXPECT_EQ(Read(request).first, expected);
  request.set_offset(7);
  EXPECT_EQ(Read(request).first, expected);
}

TEST_F(CompactedTopicTest, ReadersOfBatchesSayThatTheyKnowGaps) {
  logapi::v1::ConsumeRequest request;
  request.set_as_batches(true);
  const auto [none, refused] = Read(request);
  EXPECT_TRUE(none.empty());
  EXPECT_EQ(Reason(refused), "SPARSE_LOG") << refused;
  EXPECT_EQ(Metadata(refused, "offset"), "0");
  request.set_sparse(true);
  const auto [batches, read] = Read(request);
  EXPECT_TRUE(read.ok()) << read;
  EXPECT_EQ(batches, (std::vector<std::pair<uint64_t, std::string>>{
                         {18, "18 gone before"}, {19, "0 gone before"}, {20, "0 gone before"}}));
}

// Writes as `cairn restore` writes the records of a backup.
TEST_F(CompactedTopicTest, TakesABatchWithGaps) {
  logapi::v1::ProduceRequest request;
  request.set_topic("table");
  request.mutable_batch()->set_record_count(7);
  request.mutable_batch()->set_removed_records(7);
  const auto stored = Produce(request);
  ASSERT_TRUE(stored.ok()) << stored.status();
  EXPECT_EQ(stored->offset(), 21);
  Put("d", "behind");
  logapi::v1::ConsumeRequest behind;
  behind.set_offset(21);
  EXPECT_EQ(Read(behind).first, (std::vector<std::pair<uint64_t, std::string>>{{28, "behind"}}));
  request.set_topic("");
  EXPECT_EQ(Reason(Produce(request).status()), "MALFORMED_BATCH");
}

TEST_F(CompactedTopicTest, TheLibraryReadsOnBehindGaps) {
  const auto client = Client::Create({.address = server_->address()});
  ASSERT_TRUE(client.ok()) << client.status();
  for (const int64_t from : {0, 5, 18}) {
    const auto consumer =
        Consumer::Create(*client, {.topic = "table",
                                   .start = StartAt::Offset(static_cast<uint64_t>(from)),
                                   .stop_at_end = true});
    ASSERT_TRUE(consumer.ok()) << consumer.status();
    std::vector<uint64_t> offsets;
    ConsumedRecord record;
    while ((*consumer)->Next(record) == Consumer::Result::kRecord) offsets.push_back(record.offset);
    EXPECT_TRUE((*consumer)->status().ok()) << (*consumer)->status();
    EXPECT_EQ(offsets, (std::vector<uint64_t>{18, 19, 20}));
  }
}

}  // namespace
}  // namespace cairn::server
