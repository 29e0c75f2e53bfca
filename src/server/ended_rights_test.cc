// Certificates that are revoked while connections use them. The connections end, in every protocol
// and between nodes, even when they are idle.
#include <map>
#include <memory>
#include <nlohmann/json.hpp>
#include <vector>

#include "consensus/peer/stranger_testing.h"
#include "monitoring/group_client_testing.h"
#include "server/cluster_testing.h"
#include "server/secure_client_testing.h"
#include "server/secure_testing.h"

namespace cairn::server {
namespace {

using testing::HasSubstr;

class EndedRightsTest : public SecureFixture {
 protected:
  void SetUp() override {
    Revoke({});
    WritePolicy("p, alice, orders, create, allow\np, alice, orders, consume, allow\n");
    StartServer();
  }
  ServerConfig Config() override {
    ServerConfig config = SecureFixture::Config();
    config.server_tls.revocations = config.peer_tls.revocations = File("crl.pem");
    config.audit.path = File("audit.jsonl");
    config.group_initial_delay_ms = 0;
    return config;
  }

  std::unique_ptr<SecureClient> OpenTls(const security::TlsFiles& files,
                                        std::vector<std::string> protocols,
                                        const std::string& first = "") {
    return std::make_unique<SecureClient>(
        loop_, server_->address(),
        security::TlsContext::Load(
            *fs_, files, {.role = security::TlsRole::kClient, .protocols = std::move(protocols)})
            .value(),
        first);
  }
  // A stream that waits for records, and its final status.
  struct Follower {
    explicit Follower(const std::shared_ptr<grpc::Channel>& channel)
        : stub(logapi::v1::Log::NewStub(channel)) {
      SetDeadline(context);
      logapi::v1::ConsumeRequest request;
      request.set_topic("orders");
      reader = stub->ConsumeStream(&context, request);
      reader->WaitForInitialMetadata();
    }
    grpc::Status End() {
      logapi::v1::ConsumeResponse response;
      while (reader->Read(&response)) {
      }
      return reader->Finish();
    }
    std::unique_ptr<logapi::v1::Log::Stub> stub;
    grpc::ClientContext context;
    std::unique_ptr<grpc::ClientReader<logapi::v1::ConsumeResponse>> reader;
  };

  // The lines of the audit log about refusals of `subject`, by action.
  std::map<std::string, nlohmann::json> RefusalsOf(const std::string& subject) {
    server_->Stop();
    std::ifstream file(File("audit.jsonl"));
    std::map<std::string, nlohmann::json> lines;
    for (std::string line; std::getline(file, line);) {
      auto json = nlohmann::json::parse(line);
      if (json["subject"] == subject && json["allowed"] == false) lines[json["action"]] = json;
    }
    return lines;
  }
};

// A node's certificate is good for clients, too.
TEST_F(EndedRightsTest, ConnectionsEndWhenTheirCertificateIsRevoked) {
  admin_ = cairn::v1::Admin::NewStub(ChannelOf("alice"));
  ASSERT_TRUE(CreateTopic("orders").ok());
  const security::TlsFiles files = Issue(NodeRequest("alice"));
  Follower follower(ChannelOf(files));
  // Silent connections time out, so they are opened last.
  const auto other = OpenTls(Issue(ClientRequest("alice")), {"http/1.1"});
  const auto http = OpenTls(files, {"http/1.1"});
  const auto http2 = OpenTls(files, {"h2"});
  const auto kafka = OpenTls(files, {});
  const auto peer = OpenTls(files, {}, std::string(1, consensus::kPeerFirstByte));

  Revoke({SerialOf(files)});
  server_->Reload(Config());
  // Idle connections end too, as soon as the list is read.
  ASSERT_TRUE(Await([&] {
    return Logged().find("connections ended with their certificate") != std::string::npos;
  }));
  EXPECT_THAT(Logged(), HasSubstr(R"("connections":5)"));
  for (const auto* one : {&http, &http2, &kafka, &peer}) {
    EXPECT_TRUE(Await([&] { return !(*one)->is_open(); }));
  }
  const grpc::Status ended = follower.End();
  EXPECT_EQ(ended.error_code(), grpc::UNAUTHENTICATED);
  EXPECT_THAT(ended.error_message(), HasSubstr("revoked"));
  EXPECT_TRUE(other->is_open()) << "of the same name, with another certificate";

  EXPECT_FALSE(ProduceOver(ChannelOf(files), "orders").ok());
  const auto refusals = RefusalsOf("alice");
  EXPECT_EQ(refusals.count("connect"), 1u);
  ASSERT_EQ(refusals.count("produce"), 1u) << "by name, though the certificate is not believed";
  EXPECT_THAT(refusals.at("produce")["rule"].get<std::string>(), HasSubstr("revoked"));
  EXPECT_THAT(Logged(), HasSubstr(R"("subject":"alice","topic":"orders")"));
}

// A member waits for the others of its group. Its right is checked again before it gets the answer.
TEST_F(EndedRightsTest, AMemberThatMayNoMoreIsNotLetIntoItsGroup) {
  constexpr int16_t kVersion = 2;  // joins at the first try
  const std::string alice = "p, alice, group:readers, consume, allow\n";
  const auto reload = [&](const std::string& rules) {
    const size_t before = Logged().size();
    WritePolicy(rules);
    server_->Reload(Config());
    return Await([&] { return Logged().find("policy reloaded", before) != std::string::npos; });
  };
  ASSERT_TRUE(reload(alice + "p, bob, group:readers, consume, allow\n"));
  kafka::JoinGroupRequest request;
  request.group = "readers";
  request.session_ms = request.rebalance_ms = 60'000;
  request.protocol_type = "consumer";
  request.protocols = {{.name = "range", .metadata = {"x"}}};
  std::string answer;
  const auto receive = [&](SecureClient& client, auto response) {
    answer = client.Receive([](const std::string& received) {
      if (received.size() < 4) return size_t{0};
      const size_t size = 4 + static_cast<size_t>(kafka::DecodeLength(received));
      return received.size() >= size ? size : 0;
    });
    std::string_view rest = answer;
    rest.remove_prefix(std::min<size_t>(rest.size(), 8));
    EXPECT_TRUE(kafka::Decode(rest, kVersion, response).ok());
    return response;
  };
  const auto join = [&](SecureClient& client) {
    client.Send(monitoring::KafkaFrame(request, kVersion, 1));
  };
  const auto joined = [&](SecureClient& client) {
    return receive(client, kafka::JoinGroupResponse());
  };
  const auto first = OpenTls(Issue(ClientRequest("alice")), {});
  const auto second = OpenTls(Issue(ClientRequest("bob")), {});
  kafka::FindCoordinatorRequest find;
  find.key = "readers";
  ASSERT_TRUE(Await([&] {  // the first request creates the topic of groups
    first->Send(monitoring::KafkaFrame(find, kVersion, 1));
    return receive(*first, kafka::FindCoordinatorResponse()).error == 0;
  }));
  std::string member;
  ASSERT_TRUE(Await([&] {
    join(*first);
    const kafka::JoinGroupResponse response = joined(*first);
    member = response.member;
    return response.error == 0;
  }));
  join(*second);
  ASSERT_TRUE(reload(alice));
  request.member = member;
  join(*first);
  EXPECT_EQ(joined(*first).error, 0);
  EXPECT_EQ(joined(*second).error, static_cast<int16_t>(kafka::ErrorCode::kGroupNotPermitted));
}

// Nodes with certificates of their own, and clients without.
class RevokedNodeTest : public ClusterFixture {
 protected:
  RevokedNodeTest()
      : authority_(
            security::MakeAuthority("cairn test CA", now_s_ - kDayS, now_s_ + kDayS).value()) {
    Write("ca.pem", authority_.certificate);
    Revoke({});
  }

  void Adjust(ServerConfig& config) override {
    const std::string base = "certificate-" + config.node_name;
    if (!serials_.contains(config.node_name)) {
      const security::PemPair pair =
          security::IssueCertificate(authority_, {.common_name = config.node_name,
                                                  .hosts = {"127.0.0.1"},
                                                  .server = true,
                                                  .not_before_s = now_s_ - 60,
                                                  .not_after_s = now_s_ + kDayS})
              .value();
      Write(base + ".pem", pair.certificate);
      Write(base + "-key.pem", pair.key);
      serials_[config.node_name] =
          security::TlsContext::Load(
              *fs_, {.certificate = File(base + ".pem"), .key = File(base + "-key.pem")},
              {.role = security::TlsRole::kClient})
              .value()
              ->certificate()
              .serial;
    }
    config.peer_tls = {.certificate = File(base + ".pem"),
                       .key = File(base + "-key.pem"),
                       .authorities = File("ca.pem"),
                       .revocations = File("crl.pem")};
  }

  void Revoke(const std::vector<std::string>& serials) const {
    Write("crl.pem", security::MakeRevocationList(authority_, serials, now_s_).value());
  }
  std::string File(const std::string& name) const { return directory_.path() + "/" + name; }
  void Write(const std::string& name, const std::string& content) const {
    std::ofstream(File(name), std::ios::binary) << content;
  }
  // The output of `cairn cluster why`.
  std::string Why() {
    const auto waits = admin_->ExplainCluster();
    std::string text;
    if (waits.ok()) {
      for (const auto& wait : *waits) text += wait.about + " " + wait.why + "\n";
    }
    return text;
  }

  const int64_t now_s_ = std::time(nullptr);
  const std::unique_ptr<env::FileSystem> fs_ = env::NewPosixFileSystem();
  const security::PemPair authority_;
  std::map<std::string, std::string> serials_;  // by node
};

TEST_F(RevokedNodeTest, GetsNoMoreRecordsAndIsNamed) {
  CreateTopic("orders");
  ASSERT_TRUE(ProduceAt(0, "orders").ok());
  const auto end_at = [&](int index) {
    return NodeAt(index).FindPartition("orders", PartitionId(0)).value()->high_watermark().value();
  };
  ASSERT_TRUE(Await([&] { return end_at(2) == 1; }));
  Revoke({serials_.at("node-3")});
  std::string why;
  EXPECT_TRUE(Await([&] {
    why = Why();
    return why.contains("node-3") && why.contains("revoked");
  })) << why;
  // The revoked node may report its own certificate before the others have read the list.
  const auto rejects_third = [&](int index) {
    return NodeAt(index).peers().transport().Trouble(NodeAt(2).id()).find("revoked") !=
           std::string::npos;
  };
  ASSERT_TRUE(Await([&] { return rejects_third(0) && rejects_third(1); }));
  ASSERT_TRUE(Await([&] { return ProduceAt(0, "orders", "later").ok(); }));
  ASSERT_TRUE(Await([&] { return end_at(1) == 2; }));
  EXPECT_EQ(end_at(2), 1u);
}

}  // namespace
}  // namespace cairn::server
