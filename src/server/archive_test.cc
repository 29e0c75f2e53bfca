// A server with --archive-url, as an operator sees it.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <string>
#include <vector>

#include "monitoring/scrape_testing.h"
#include "server/server_testing.h"

namespace cairn::server {
namespace {

class ServerArchiveTest : public ServerFixture {
 protected:
  ServerConfig Config() override {
    ServerConfig config = ServerFixture::Config();
    config.archive.url = url_;
    config.archive_delay_ms = 2'500;  // so that records are seen to wait
    return config;
  }
  double Value(const std::string& metric) {
    return monitoring::ScrapeOf(server_->address())[metric];
  }
  // The output of `cairn cluster why`.
  std::string Why() {
    grpc::ClientContext context;
    SetDeadline(context);
    cairn::v1::ExplainClusterResponse response;
    admin_->ExplainCluster(&context, cairn::v1::ExplainClusterRequest(), &response);
    std::string lines;
    for (const auto& wait : response.waits()) lines += wait.about() + ": " + wait.why() + "\n";
    return lines;
  }

  std::string url_ = "file://" + directory_.path() + "/archive";
};

TEST_F(ServerArchiveTest, RecordsWaitAndAreArchived) {
  int records = 0;
  // A slow scrape can miss the time in which one record waits.
  EXPECT_TRUE(Await([&] {
    EXPECT_TRUE(ProduceValue("x").ok());
    ++records;
    return Value("cairn_archive_lag_seconds") > 0;
  }));
  const std::string end = R"(cairn_partition_archive_end{topic="default",partition="0"})";
  EXPECT_TRUE(Await([&] { return Value(end) == records; }));
  EXPECT_TRUE(Await([&] { return Value("cairn_archive_written_bytes_total") > 0; }));
  EXPECT_TRUE(Await([&] { return Value("cairn_archive_lag_seconds") == 0; }));
  EXPECT_EQ(Value("cairn_archive_pending_bytes"), 0);
  EXPECT_EQ(Value("cairn_archive_conflicts"), 0);
  EXPECT_EQ(Value("cairn_archive_usable"), 1);
  const std::string bytes = R"(cairn_partition_archive_bytes{topic="default",partition="0"})";
  EXPECT_TRUE(Await([&] { return Value(bytes) > 0; }));
  EXPECT_EQ(Value(R"(cairn_partition_archive_start{topic="default",partition="0"})"), 0);
  EXPECT_GT(Value("cairn_archive_requests_total{operation=\"put\",outcome=\"OK\"}"), 0);
  EXPECT_GT(Value("cairn_archive_request_duration_seconds_count{operation=\"put\"}"), 0);
}

// As when the keys of a bucket expire.
TEST_F(ServerArchiveTest, AStoreThatTakesNothingMoreIsReportedAtOnce) {
  ASSERT_TRUE(ProduceValue("x").ok());
  EXPECT_TRUE(Await([&] { return Value("cairn_archive_written_bytes_total") > 0; }));
  const std::string place = directory_.path() + "/archive";
  std::filesystem::rename(place, place + "-away");
  std::ofstream(place) << "no directory";
  ASSERT_TRUE(ProduceValue("y").ok());
  EXPECT_TRUE(Await([&] { return Value("cairn_archive_usable") == 0; }));
  EXPECT_TRUE(Await([&] { return Why().find("duty \"archiving\"") != std::string::npos; }))
      << Why();
  // When the store works again, the rest is written.
  std::filesystem::remove(place);
  std::filesystem::rename(place + "-away", place);
  EXPECT_TRUE(Await([&] { return Value("cairn_archive_usable") == 1; }));
  EXPECT_TRUE(Await([&] { return Value("cairn_archive_pending_bytes") == 0; }));
}

// The files of the topic's one partition in the archive, oldest first.
std::vector<std::filesystem::path> ObjectsOf(const std::string& archive, const std::string& topic) {
  std::vector<std::filesystem::path> objects;
  for (const auto& file : std::filesystem::recursive_directory_iterator(archive)) {
    const std::string path = file.path().string();
    if (file.is_regular_file() && path.find("/topics/" + topic + "~") != std::string::npos) {
      objects.push_back(file.path());
    }
  }
  std::sort(objects.begin(), objects.end());
  return objects;
}

class ArchiveOfTwoObjectsTest : public ServerArchiveTest {
 protected:
  void SetUp() override {
    ServerArchiveTest::SetUp();
    for (int records = 1; records <= 2; ++records) {
      ASSERT_TRUE(ProduceValue("x").ok());
      ASSERT_TRUE(Await([&] {
        return Value(R"(cairn_partition_archive_end{topic="default",partition="0"})") == records;
      }));
    }
    AwaitStart();
    ASSERT_EQ(Objects().size(), 2u);
  }
  // The node looks where the archive begins, and notes it there.
  void AwaitStart() {
    const std::string start = R"(cairn_partition_archive_start{topic="default",partition="0"})";
    ASSERT_TRUE(Await([&] { return monitoring::ScrapeOf(server_->address()).Has(start); }));
  }
  std::vector<std::filesystem::path> Objects() {
    return ObjectsOf(directory_.path() + "/archive", "default");
  }
};

// A rule of the bucket that removes old objects has this effect.
TEST_F(ArchiveOfTwoObjectsTest, ABeginningThatSomebodyElseRemovedIsReported) {
  EXPECT_EQ(Value("cairn_archive_incomplete"), 0);
  server_->Stop();
  server_.reset();
  std::filesystem::remove(Objects().front());
  StartServer();
  EXPECT_TRUE(Await([&] { return Value("cairn_archive_incomplete") == 1; }));
  EXPECT_TRUE(Await([&] { return Why().find("duty \"archiving\"") != std::string::npos; }))
      << Why();
}

TEST_F(ArchiveOfTwoObjectsTest, AStoreThatRemovesNothingIsReported) {
  server_->Stop();
  server_.reset();
  StartServer();
  AwaitStart();
  EXPECT_EQ(Value("cairn_archive_removal_fails"), 0);
  // A folder that is not empty cannot be removed like an object.
  const auto oldest = Objects().front();
  std::filesystem::remove(oldest);
  std::filesystem::create_directories(oldest / "in the way");
  grpc::ClientContext context;
  SetDeadline(context);
  cairn::v1::AlterTopicRequest request;
  request.set_name("default");
  request.mutable_settings()->set_retention_bytes(0);
  cairn::v1::AlterTopicResponse response;
  ASSERT_TRUE(admin_->AlterTopic(&context, request, &response).ok());
  EXPECT_TRUE(Await([&] { return Value("cairn_archive_removal_fails") == 1; }));
}

TEST_F(ServerArchiveTest, AStoreThatNobodyCanMeanKeepsTheServerFromStarting) {
  server_->Stop();
  server_.reset();
  url_ = "ftp://somewhere";
  const auto server = Server::Start(Config(), *logger_);
  EXPECT_THAT(server.status().message(), testing::HasSubstr("s3://BUCKET/PREFIX or file:///DIR"));
}

}  // namespace
}  // namespace cairn::server
