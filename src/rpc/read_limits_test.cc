// Reads over gRPC, plain HTTP, the console and Kafka's protocol, under a quota and without memory.
#include <future>
#include <memory>
#include <string>
#include <vector>

#include "base/strings.h"
#include "env/raw_client_testing.h"
#include "kafka/messages.h"
#include "monitoring/group_client_testing.h"
#include "monitoring/scrape_testing.h"
#include "server/server_testing.h"

namespace cairn::server {
namespace {

class ReadLimitsTest : public ServerFixture {
 protected:
  static constexpr size_t kValueBytes = 200'000;

  struct Reader {
    grpc::ClientContext context;
    std::unique_ptr<grpc::ClientReader<logapi::v1::ConsumeResponse>> rpc;
  };

  ServerConfig Config() override {
    ServerConfig config = ServerFixture::Config();
    config.memory_limit_bytes = 64 << 20;
    config.tail_cache_bytes = 0;
    return config;
  }

  void Fill(int records) {
    for (int i = 0; i < records; ++i) ASSERT_TRUE(ProduceValue(std::string(kValueBytes, 'x')).ok());
  }
  std::unique_ptr<Reader> Open(logapi::v1::Log::Stub& stub) {
    auto reader = std::make_unique<Reader>();
    SetDeadline(reader->context);
    logapi::v1::ConsumeRequest request;
    request.set_as_batches(true);
    request.set_stop_at_end(true);
    reader->rpc = stub.ConsumeStream(&reader->context, request);
    return reader;
  }
  static int CountBatches(Reader& reader) {
    int batches = 0;
    for (logapi::v1::ConsumeResponse one; reader.rpc->Read(&one);) batches += one.batches_size();
    return batches;
  }

  void LimitReads(double bytes_per_second) {
    grpc::ClientContext context;
    cairn::v1::SetQuotaRequest request;
    request.mutable_entity()->set_user("");
    (*request.mutable_limits())["consumer_byte_rate"] = bytes_per_second;
    cairn::v1::SetQuotaResponse response;
    ASSERT_TRUE(admin_->SetQuota(&context, request, &response).ok());
    ASSERT_TRUE(Await([&] { return server_->node().tenants().client_quotas().has_rates(); }));
  }
  std::string HttpStatus(std::string_view request_line) {
    env::RawClient client(server_->address());
    client.Send(base::StrCat(request_line, " HTTP/1.1\r\nHost: ", server_->address(),
                             "\r\nContent-Type: application/json\r\nContent-Length: 2\r\n\r\n{}"));
    return client.Receive().substr(9, 3);
  }
  // The length of the response, on a new connection.
  int64_t KafkaFetch() {
    kafka::FetchRequest request;
    request.topics.push_back({.name = "default", .partitions = {{.max_bytes = 1 << 20}}});
    env::RawClient client(server_->address());
    client.Send(monitoring::KafkaFrame(request, 11, 1));
    return kafka::DecodeLength(client.Receive());
  }
  base::MemoryPool& memory() { return server_->node().response_memory(); }
};

TEST_F(ReadLimitsTest, AUserInDebtGetsNoRecordsByAnyProtocol) {
  Fill(2);
  LimitReads(10);
  EXPECT_GT(KafkaFetch(), int64_t{kValueBytes}) << "one batch always passes";
  const auto stream = Open(*log_);
  auto streamed = std::async([&] { return CountBatches(*stream); });
  auto searched = std::async([&] { return HttpStatus("GET /search.json?topic=default"); });
  EXPECT_LT(KafkaFetch(), 200);
  EXPECT_EQ(HttpStatus("POST /log.v1.Log/Consume"), "429");
  EXPECT_EQ(HttpStatus("GET /records.json?topic=default&offset=0"), "429");
  EXPECT_EQ(searched.get(), "429");
  // The stream has outlasted the longest pause before its start.
  ASSERT_TRUE(Await([&] { return server_->open_streams() == 1; }));
  server_->Stop();
  EXPECT_EQ(streamed.get(), 0);
}

TEST_F(ReadLimitsTest, ReadsWaitForMemoryAndCanBeCancelledMeanwhile) {
  Fill(3);
  base::MemoryPool::Share others = memory().Overdraw(memory().limit_bytes());
  const auto patient = Open(*log_);
  const auto impatient = Open(*log_);
  auto unary = std::async([&] { return Consume({}); });
  const auto metric = [&](const std::string& name) {
    return monitoring::ScrapeOf(server_->address())[name + "{pool=\"responses\"}"];
  };
  ASSERT_TRUE(Await([&] { return metric("cairn_memory_pool_waiting") == 3; }));
  EXPECT_EQ(metric("cairn_memory_pool_used_bytes"), static_cast<double>(others.size_bytes()));
  EXPECT_EQ(metric("cairn_memory_pool_limit_bytes"),
            static_cast<double>(others.size_bytes() + memory().reserve().limit_bytes()));
  impatient->context.TryCancel();
  ASSERT_TRUE(Await([&] { return server_->open_streams() == 1; }));
  others.Release();
  EXPECT_EQ(CountBatches(*patient), 3);
  EXPECT_EQ(unary.get().value().record().value().size(), kValueBytes);
  EXPECT_TRUE(Await([&] { return memory().used_bytes() == 0; }));
}

TEST_F(ReadLimitsTest, StreamsThatAreNotReadCannotKeepOthersFromMemory) {
  constexpr int kRecords = 100;
  Fill(kRecords);
  grpc::ChannelArguments arguments;
  arguments.SetInt(GRPC_ARG_HTTP2_BDP_PROBE, 0);  // the windows stay small
  const auto other = logapi::v1::Log::NewStub(
      grpc::CreateCustomChannel(server_->address(), grpc::InsecureChannelCredentials(), arguments));
  std::vector<std::unique_ptr<Reader>> stalled(80);
  for (auto& one : stalled) one = Open(*other);
  ASSERT_TRUE(Await([&] { return memory().short_of_bytes(); }));
  EXPECT_LT(memory().used_bytes(), 2 * memory().limit_bytes());
  EXPECT_EQ(CountBatches(*Open(*log_)), kRecords);
  for (auto& one : stalled) one->context.TryCancel();
  EXPECT_TRUE(Await([&] { return memory().used_bytes() == 0; }));
}

TEST_F(ReadLimitsTest, SmallBatchesPassInEveryProtocolWhileThePoolIsOverdrawn) {
  for (int i = 0; i < 3; ++i) ASSERT_TRUE(ProduceValue(std::string(50'000, 'x')).ok());
  const base::MemoryPool::Share others = memory().Overdraw(2 * memory().limit_bytes());
  EXPECT_EQ(CountBatches(*Open(*log_)), 3);
  EXPECT_EQ(HttpStatus("POST /log.v1.Log/Consume"), "200");
  EXPECT_GT(KafkaFetch(), 50'000);
  EXPECT_TRUE(Await([&] { return memory().reserve().used_bytes() == 0; }));
}

}  // namespace
}  // namespace cairn::server
