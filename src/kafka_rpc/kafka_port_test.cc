// Kafka's clients on the server's port are served and counted, or refused, as configured.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <sstream>
#include <string>

#include "env/raw_client_testing.h"
#include "env/temporary_directory_testing.h"
#include "monitoring/group_client_testing.h"
#include "monitoring/scrape_testing.h"
#include "server/server.h"

namespace cairn::server {
namespace {

// ApiVersions, version 0, correlation 1, without a client id.
const std::string kVersions("\0\0\0\x0a\0\x12\0\0\0\0\0\1\xff\xff", 14);

class KafkaPortTest : public testing::Test {
 protected:
  void Start(bool no_kafka) {
    ServerConfig config;
    config.data_dir = directory_.path() + "/data";
    config.rpc_port = 0;
    config.bind_addr = "127.0.0.1:0";
    config.no_kafka = no_kafka;
    auto server = Server::Start(config, *logger_);
    ASSERT_TRUE(server.ok()) << server.status();
    server_ = *std::move(server);
  }

  monitoring::Scrape Metrics() {
    env::RawClient client(server_->address());
    client.Send("GET /metrics HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n");
    return monitoring::Scrape(client.ReceiveAll());
  }

  env::TemporaryDirectory directory_;
  std::ostringstream log_;
  std::unique_ptr<monitoring::Logger> logger_ =
      monitoring::Logger::ToStream(log_, monitoring::LogLevel::kInfo, monitoring::LogFormat::kJson);
  std::unique_ptr<Server> server_;
};

TEST_F(KafkaPortTest, CountsRequestsAndWhatIsNotServed) {
  Start(false);
  env::RawClient client(server_->address());
  client.Send(kVersions);
  EXPECT_EQ(client.Receive().substr(4, 4), std::string("\0\0\0\1", 4));
  std::string unknown = kVersions;
  unknown[5] = '\x47';  // 71: telemetry
  client.Send(unknown);
  EXPECT_EQ(client.ReceiveAll(), "");

  const monitoring::Scrape scrape = Metrics();
  EXPECT_EQ(scrape["cairn_kafka_requests_total{api=\"ApiVersions\"}"], 1);
  EXPECT_EQ(scrape["cairn_kafka_request_seconds_count{api=\"ApiVersions\"}"], 1);
  EXPECT_EQ(scrape["cairn_kafka_unsupported_total{api=\"71\"}"], 1);
  EXPECT_EQ(scrape["cairn_connections_accepted_total{protocol=\"kafka\"}"], 1);
}

// Most clients show their users only the error code.
TEST_F(KafkaPortTest, CountsAndLogsWhatItRefuses) {
  Start(false);
  kafka::CreateTopicsRequest request;
  request.topics.push_back({.name = "orders", .configs = {{"retention.ms", "a week"}}});
  env::RawClient client(server_->address());
  client.Send(monitoring::KafkaFrame(request, 7, 1));
  EXPECT_FALSE(client.Receive().empty());
  EXPECT_EQ(Metrics()["cairn_kafka_refused_total{api=\"CreateTopics\",code=\"40\"}"], 1);
  logger_->Flush();
  EXPECT_THAT(log_.str(),
              testing::HasSubstr("retention.ms must be a whole number, not \\\"a week"));
}

TEST_F(KafkaPortTest, IsClosedToThemWhenTheOperatorWantsIt) {
  Start(true);
  env::RawClient client(server_->address());
  client.Send(kVersions);
  EXPECT_EQ(client.ReceiveAll(), "");
}

}  // namespace
}  // namespace cairn::server
