// Rights that change while clients are connected, lists, and the log of decisions.
#include <nlohmann/json.hpp>
#include <vector>

#include "server/secure_testing.h"

namespace cairn::server {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;

class AccessTest : public SecureFixture {
 protected:
  std::vector<std::string> TopicsOf(const std::string& subject) {
    grpc::ClientContext context;
    SetDeadline(context);
    cairn::v1::ListTopicsResponse response;
    const auto status =
        cairn::v1::Admin::NewStub(ChannelOf(subject))->ListTopics(&context, {}, &response);
    EXPECT_TRUE(status.ok()) << status.error_message();
    std::vector<std::string> names;
    for (const auto& topic : response.topics()) names.push_back(topic.name());
    return names;
  }
  void CreateAs(const std::string& subject, const std::string& topic) {
    admin_ = cairn::v1::Admin::NewStub(ChannelOf(subject));
    const absl::Status created = CreateTopic(topic);
    ASSERT_TRUE(created.ok()) << created;
  }
  void ReloadPolicy(const std::string& rules) {
    const std::string before = Logged();
    WritePolicy(rules);
    server_->Reload(Config());
    ASSERT_TRUE(Await([&] { return Logged().size() > before.size(); }));
  }
};

TEST_F(AccessTest, ListsShowWhatTheCallerMaySee) {
  ReloadPolicy(
      "p, root, a, create, allow\np, root, b, create, allow\np, alice, a, consume, allow\n"
      "p, bob, a, consume, allow\np, bob, a, describe, deny\n");
  CreateAs("root", "a");
  CreateAs("root", "b");
  EXPECT_THAT(TopicsOf("alice"), ElementsAre("a"));
  EXPECT_THAT(TopicsOf("bob"), IsEmpty());
}

TEST_F(AccessTest, StreamsEndWhenTheirCallerMayNoMore) {
  const std::string allowed =
      "p, root, a, create, allow\np, alice, a, consume, allow\n"
      "p, alice, a, produce, allow\n";
  ReloadPolicy(allowed);
  CreateAs("root", "a");
  const auto channel = ChannelOf("alice");
  const auto stub = logapi::v1::Log::NewStub(channel);

  grpc::ClientContext read_context;
  SetDeadline(read_context);
  logapi::v1::ConsumeRequest read;
  read.set_topic("a");
  const auto reader = stub->ConsumeStream(&read_context, read);
  grpc::ClientContext write_context;
  SetDeadline(write_context);
  const auto writer = stub->ProduceStream(&write_context);
  logapi::v1::ProduceRequest write;
  write.set_topic("a");
  write.mutable_record()->set_value("x");
  ASSERT_TRUE(writer->Write(write));
  logapi::v1::ProduceResponse written;
  ASSERT_TRUE(writer->Read(&written));
  logapi::v1::ConsumeResponse got;
  ASSERT_TRUE(reader->Read(&got));

  // A new policy that still allows it disturbs nobody.
  ReloadPolicy(allowed + "p, bob, a, consume, allow\n");
  ASSERT_TRUE(writer->Write(write));
  ASSERT_TRUE(writer->Read(&written));
  ASSERT_TRUE(reader->Read(&got));

  // The reader waits at the end of the log; the writer is quiet.
  ReloadPolicy("p, root, a, create, allow\n");
  EXPECT_FALSE(reader->Read(&got));
  EXPECT_EQ(reader->Finish().error_code(), grpc::PERMISSION_DENIED);
  writer->Write(write);
  EXPECT_FALSE(writer->Read(&written));
  EXPECT_EQ(writer->Finish().error_code(), grpc::PERMISSION_DENIED);
  EXPECT_TRUE(Await([&] { return server_->open_streams() == 0; }));
}

TEST_F(AccessTest, ABrokenPolicyIsRefusedWholeAndSaidOnce) {
  ReloadPolicy("p, root, a, create, allow\n");
  CreateAs("root", "a");
  ReloadPolicy("p, root, a, create, allow\nnonsense, 1\n");
  EXPECT_THAT(Logged(), HasSubstr("policy refused, the last good one stays"));
  EXPECT_THAT(Logged(), HasSubstr("policy.csv:3"));
  EXPECT_EQ(ProduceOver(ChannelOf("root"), "a").code(), absl::StatusCode::kPermissionDenied);
  admin_ = cairn::v1::Admin::NewStub(ChannelOf("root"));
  EXPECT_EQ(Reason(CreateTopic("a")), "TOPIC_EXISTS");
}

class AuditTest : public AccessTest {
 protected:
  ServerConfig Config() override {
    ServerConfig config = AccessTest::Config();
    config.audit.path = File("audit.jsonl");
    return config;
  }
};

TEST_F(AuditTest, ChangesAndDenialsAreWrittenDownOneForEachDecision) {
  ReloadPolicy("p, root, a, create, allow\np, root, a, describe, allow\n");
  CreateAs("root", "a");
  const auto mallory = ChannelOf("mallory");
  EXPECT_FALSE(ProduceOver(mallory, "a").ok());
  EXPECT_FALSE(ProduceOver(mallory).ok());
  server_->Stop();
  std::ifstream file(File("audit.jsonl"));
  std::vector<nlohmann::json> lines;
  for (std::string line; std::getline(file, line);) lines.push_back(nlohmann::json::parse(line));
  ASSERT_EQ(lines.size(), 3u);
  EXPECT_EQ(lines[0]["subject"], "root");
  EXPECT_EQ(lines[0]["action"], "create");
  EXPECT_EQ(lines[0]["allowed"], true);
  lines.erase(lines.begin());
  EXPECT_EQ(lines[0]["subject"], "mallory");
  EXPECT_EQ(lines[0]["action"], "produce");
  EXPECT_EQ(lines[0]["object"], "a");
  EXPECT_EQ(lines[0]["allowed"], false);
  EXPECT_THAT(lines[0]["address"].get<std::string>(), HasSubstr("127.0.0.1:"));
  EXPECT_EQ(lines[1]["object"], "default");
}

}  // namespace
}  // namespace cairn::server
