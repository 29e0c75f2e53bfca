// Users with passwords, in every protocol: which clients are let in, and which connections end with
// a password.
#include <ctime>
#include <fstream>
#include <nlohmann/json.hpp>

#include "absl/strings/escaping.h"
#include "cairn/admin.h"
#include "env/raw_client_testing.h"
#include "kafka/big_endian.h"
#include "kafka/messages.h"
#include "monitoring/group_client_testing.h"
#include "monitoring/scrape_testing.h"
#include "security/tls/certificate_authority.h"
#include "security/users/password.h"
#include "server/cluster_testing.h"
#include "server/server_testing.h"

namespace cairn::server {
namespace {

using testing::HasSubstr;
using namespace std::string_literals;

constexpr char kAdminPassword[] = "first: pässword";

std::string BasicOf(const std::string& user, const std::string& password) {
  return "Basic " + absl::Base64Escape(user + ":" + password);
}

// Gives a user a password, as `admin`.
absl::Status SetUserBy(Admin& admin, const std::string& name, const std::string& password) {
  std::vector<PasswordRecord> records;
  for (const security::ScramHash hash : security::kScramHashes) {
    const auto record = security::NewRecord(hash, password, env::SystemRandom());
    records.push_back({std::string(security::MechanismOf(hash)), record.iterations, record.salt,
                       record.stored_key, record.server_key});
  }
  const auto users = admin.ListUsers();
  if (!users.ok()) return users.status();
  std::vector<PasswordRecord> current;
  for (const UserInfo& user : users->users) {
    if (user.name == name) current = user.salts;
  }
  for (PasswordRecord& one : current) {
    EXPECT_EQ(one.stored_key + one.server_key, "");
    const security::ScramHash hash = *security::ParseScramHash(one.mechanism);
    const auto record =
        security::RecordOf(hash, security::SaltPassword(hash, password, one.salt, one.iterations),
                           one.salt, one.iterations);
    one.stored_key = record.stored_key;
    one.server_key = record.server_key;
  }
  return admin.SetUser(name, records, current);
}

template <typename Response, typename Request>
Response Ask(env::RawClient& client, const Request& request, int16_t version, std::string& bytes) {
  client.Send(monitoring::KafkaFrame(request, version, 1));
  bytes = client.Receive();
  Response response;
  const size_t header = 8 + (kafka::IsFlexible(Request::kApi, version) ? 1 : 0);
  if (bytes.size() < header) return response;
  EXPECT_TRUE(kafka::Decode(std::string_view(bytes).substr(header), version, response).ok());
  return response;
}
// The error of a login by PLAIN, on a connection that goes on.
int16_t LogIn(env::RawClient& client, const std::string& user, const std::string& password) {
  std::string bytes;
  const kafka::SaslHandshakeRequest handshake{.mechanism = "PLAIN"};
  EXPECT_EQ(Ask<kafka::SaslHandshakeResponse>(client, handshake, 1, bytes).error, 0);
  const std::string token = "\0"s + user + "\0"s + password;
  const kafka::SaslAuthenticateRequest login{.token = {token}};
  return Ask<kafka::SaslAuthenticateResponse>(client, login, 2, bytes).error;
}

// A stream that waits for records, of a client that shows a password.
struct UserFollower {
  UserFollower(const std::shared_ptr<grpc::Channel>& channel, const std::string& authorization,
               const std::string& topic = "")
      : stub(logapi::v1::Log::NewStub(channel)) {
    context.AddMetadata("authorization", authorization);
    logapi::v1::ConsumeRequest request;
    request.set_topic(topic);
    reader = stub->ConsumeStream(&context, request);
    reader->WaitForInitialMetadata();
  }
  absl::Status End() {
    logapi::v1::ConsumeResponse response;
    while (reader->Read(&response)) {
    }
    return api::FromGrpcStatus(reader->Finish());
  }
  std::unique_ptr<logapi::v1::Log::Stub> stub;
  grpc::ClientContext context;
  std::unique_ptr<grpc::ClientReader<logapi::v1::ConsumeResponse>> reader;
};

class UsersTest : public ServerFixture {
 protected:
  void SetUp() override {
    WriteAdminPassword(kAdminPassword);
    StartServer();
  }
  ServerConfig Config() override {
    ServerConfig config = ServerFixture::Config();
    config.passwords = true;
    config.admin_password_file = directory_.path() + "/password";
    config.audit.path = directory_.path() + "/audit.jsonl";
    config.audit.which = security::AuditedDecisions::kAll;
    return config;
  }
  void WriteAdminPassword(const std::string& password) const {
    std::ofstream(directory_.path() + "/password", std::ios::binary) << password << "\n";
  }

  std::shared_ptr<Client> ClientOf(const std::string& user, const std::string& password) {
    return Client::Create({.address = server_->address(), .user = user, .password = password})
        .value();
  }
  absl::Status SetUser(const std::string& name, const std::string& password) {
    Admin admin(ClientOf("admin", kAdminPassword));
    return SetUserBy(admin, name, password);
  }

  std::string Get(const std::string& path, const std::string& authorization = "") {
    env::RawClient client(server_->address());
    const std::string header =
        authorization.empty() ? "" : "Authorization: " + authorization + "\r\n";
    client.Send("GET " + path + " HTTP/1.1\r\nHost: localhost\r\n" + header +
                "Connection: close\r\n\r\n");
    return client.ReceiveAll();
  }
};

TEST_F(UsersTest, NobodyIsLetInWithoutAPassword) {
  EXPECT_EQ(Reason(ProduceValue("x").status()), "NO_IDENTITY");
  const std::string page = Get("/");
  EXPECT_THAT(page, HasSubstr("401 Unauthorized"));
  EXPECT_THAT(page, HasSubstr("WWW-Authenticate: Basic realm=\"cairn\""));
  EXPECT_THAT(Get("/livez"), HasSubstr("200 OK")) << "probes have no password";
  EXPECT_THAT(Get("/metrics"), HasSubstr("401 Unauthorized"));
  env::RawClient kafka(server_->address());
  kafka.Send(monitoring::KafkaFrame(kafka::MetadataRequest(), 8, 1));
  EXPECT_EQ(kafka.ReceiveAll(), "");
}

TEST_F(UsersTest, TheFirstUserOfTheFileLogsInByEachProtocol) {
  Admin admin(ClientOf("admin", kAdminPassword));
  EXPECT_TRUE(admin.CreateTopic({.name = "orders"}).ok());
  const std::string shown = BasicOf("admin", kAdminPassword);
  EXPECT_THAT(Get("/status.json", shown), HasSubstr("200 OK"));
  EXPECT_THAT(Get("/status.json", shown), HasSubstr("orders"));
  env::RawClient kafka(server_->address());
  EXPECT_EQ(LogIn(kafka, "admin", kAdminPassword), 0);
  std::string bytes;
  EXPECT_EQ(Ask<kafka::MetadataResponse>(kafka, kafka::MetadataRequest(), 8, bytes).topics.size(),
            2u);
}

// Behind a SaslHandshake of version 0, tokens come without requests around them: a length and the
// bytes, which may be fewer than any request has.
TEST_F(UsersTest, ATokenMayComeWithoutARequest) {
  const auto with_length = [](std::string_view token) {
    std::string bytes;
    kafka::AppendBigEndian(bytes, static_cast<int32_t>(token.size()));
    return bytes.append(token);
  };
  std::string bytes;
  const kafka::SaslHandshakeRequest handshake{.mechanism = "PLAIN"};
  env::RawClient client(server_->address());
  ASSERT_EQ(Ask<kafka::SaslHandshakeResponse>(client, handshake, 0, bytes).error, 0);
  client.Send(with_length("\0admin\0"s + kAdminPassword));
  EXPECT_EQ(client.Receive(), with_length(""));
  EXPECT_EQ(Ask<kafka::MetadataResponse>(client, kafka::MetadataRequest(), 8, bytes).topics.size(),
            1u);
  env::RawClient wrong(server_->address());
  ASSERT_EQ(Ask<kafka::SaslHandshakeResponse>(wrong, handshake, 0, bytes).error, 0);
  wrong.Send(with_length("\0a\0b"s));
  EXPECT_EQ(wrong.ReceiveAll(), "");
}

TEST_F(UsersTest, WrongPasswordsAreRefusedCountedAndAudited) {
  EXPECT_EQ(Reason(Admin(ClientOf("admin", "wrong")).ListTopics().status()), "NO_IDENTITY");
  EXPECT_THAT(Get("/", BasicOf("admin", "wrong")), HasSubstr("401 Unauthorized"));
  EXPECT_THAT(Get("/", "Bearer token"), HasSubstr("401 Unauthorized"));
  env::RawClient kafka(server_->address());
  EXPECT_EQ(LogIn(kafka, "nobody", "wrong"), 58);
  EXPECT_EQ(kafka.ReceiveAll(), "") << "the connection ends";
  const monitoring::Scrape metrics(Get("/metrics", BasicOf("admin", kAdminPassword)));
  EXPECT_GE(metrics["cairn_logins_total{protocol=\"grpc\",result=\"wrong\"}"], 1);
  EXPECT_EQ(metrics["cairn_logins_total{protocol=\"http\",result=\"wrong\"}"], 1);
  EXPECT_EQ(metrics["cairn_logins_total{protocol=\"kafka\",result=\"wrong\"}"], 1);
  server_->Stop();
  std::ifstream audit(directory_.path() + "/audit.jsonl");
  std::map<std::string, bool> connected;  // by subject
  for (std::string line; std::getline(audit, line);) {
    const auto record = nlohmann::json::parse(line);
    if (record["action"] == "connect") connected[record["subject"]] = record["allowed"];
    EXPECT_EQ(line.find("token"), std::string::npos);
  }
  EXPECT_EQ(connected, (std::map<std::string, bool>{{"admin", true}, {"nobody", false}}));
}

TEST_F(UsersTest, ANewPasswordEndsStreamsAndConnectionsOfTheOldOne) {
  ASSERT_TRUE(SetUser("alice", "old").ok());
  ASSERT_TRUE(SetUser("bob", "same").ok());
  UserFollower follower(channel_, BasicOf("alice", "old"));
  env::RawClient alice(server_->address());
  env::RawClient bob(server_->address());
  ASSERT_EQ(LogIn(alice, "alice", "old"), 0);
  ASSERT_EQ(LogIn(bob, "bob", "same"), 0);

  ASSERT_TRUE(SetUser("bob", "same").ok()) << "setting the same password again closes nothing";
  ASSERT_TRUE(SetUser("alice", "new").ok());
  EXPECT_EQ(Reason(follower.End()), "NO_IDENTITY");
  EXPECT_EQ(alice.ReceiveAll(), "") << "idle connections end, too";
  EXPECT_FALSE(Admin(ClientOf("alice", "old")).ListTopics().ok());
  EXPECT_TRUE(Admin(ClientOf("alice", "new")).ListTopics().ok());

  Admin admin(ClientOf("admin", kAdminPassword));
  std::string bytes;
  EXPECT_EQ(Ask<kafka::MetadataResponse>(bob, kafka::MetadataRequest(), 8, bytes).topics.size(), 1u)
      << "others go on";
  ASSERT_TRUE(admin.DeleteUser("bob").ok());
  EXPECT_EQ(bob.ReceiveAll(), "");
  EXPECT_EQ(Reason(admin.DeleteUser("bob")), "UNKNOWN_USER");
  ASSERT_EQ(admin.ListUsers()->users.size(), 1u);
  EXPECT_EQ(admin.ListUsers()->users[0].name, "alice");
}

TEST_F(UsersTest, TheFileIsReadAgainWhenItChanges) {
  WriteAdminPassword("second");
  EXPECT_TRUE(Await([&] { return Admin(ClientOf("admin", "second")).ListTopics().ok(); }));
  EXPECT_FALSE(Admin(ClientOf("admin", kAdminPassword)).ListTopics().ok());
}

TEST_F(UsersTest, NoPasswordAndNoRecordOfOneIsShown) {
  ASSERT_TRUE(SetUser("alice", "very secret").ok());
  Admin admin(ClientOf("admin", kAdminPassword));
  ASSERT_FALSE(Admin(ClientOf("alice", "a wrong secret")).ListTopics().ok());
  const std::string output = admin.GetDiagnostics(0).value() + log_lines_.str();
  for (const std::string secret : {"very secret", "a wrong secret", "first: p", "stored_key"}) {
    EXPECT_EQ(output.find(secret), std::string::npos) << secret;
  }
}

class UsersOfAClusterTest : public ClusterFixture {
 protected:
  void Adjust(ServerConfig& config) override {
    const std::string file = directory_.path() + "/password";
    std::ofstream(file, std::ios::binary) << kAdminPassword;
    config.passwords = true;
    config.admin_password_file = file;

    config.peer_tls = {.certificate = Write("node.pem", node_.certificate),
                       .key = Write("node-key.pem", node_.key),
                       .authorities = Write("ca.pem", authority_.certificate),
                       .revocations = {}};
  }

 private:
  // Running nodes watch their files.
  std::string Write(const std::string& name, const std::string& text) const {
    const std::string path = directory_.path() + "/" + name;
    if (!std::ifstream(path)) std::ofstream(path, std::ios::binary) << text;
    return path;
  }

  const int64_t now_s_ = std::time(nullptr);
  const security::PemPair authority_ =
      security::MakeAuthority("nodes", now_s_ - 3600, now_s_ + 86'400).value();
  const security::PemPair node_ =
      security::IssueCertificate(authority_, {.common_name = "node",
                                              .hosts = {"127.0.0.1"},
                                              .server = true,
                                              .not_before_s = now_s_ - 3600,
                                              .not_after_s = now_s_ + 86'400})
          .value();
};

TEST_F(UsersOfAClusterTest, AUserWhoIsDeletedAtOneNodeLosesItsConnectionsAtAll) {
  admin_ = std::make_unique<Admin>(
      Client::Create({.address = Address(0), .user = "admin", .password = kAdminPassword}).value());
  CreateTopic("orders");
  ASSERT_TRUE(SetUserBy(*admin_, "alice", "secret").ok());
  std::vector<std::unique_ptr<env::RawClient>> kafka;
  std::vector<std::unique_ptr<UserFollower>> followers;
  for (int i = 0; i < kNodes; ++i) {
    ASSERT_TRUE(
        Await([&] { return NodeAt(i).metadata()->metadata.users.users.contains("alice"); }));
    kafka.push_back(std::make_unique<env::RawClient>(Address(i)));
    ASSERT_EQ(LogIn(*kafka.back(), "alice", "secret"), 0) << i;
    followers.push_back(std::make_unique<UserFollower>(
        grpc::CreateChannel(Address(i), grpc::InsecureChannelCredentials()),
        BasicOf("alice", "secret"), "orders"));
  }
  ASSERT_TRUE(admin_->DeleteUser("alice").ok());
  for (int i = 0; i < kNodes; ++i) {
    EXPECT_EQ(kafka[static_cast<size_t>(i)]->ReceiveAll(), "") << i;
    const absl::Status ended = followers[static_cast<size_t>(i)]->End();
    EXPECT_TRUE(absl::IsUnauthenticated(ended)) << i << " " << ended;
  }
}

}  // namespace
}  // namespace cairn::server
