// TLS on the port: which clients each protocol lets in, and the effect of changed files.
#include <atomic>
#include <filesystem>
#include <functional>
#include <future>
#include <thread>
#include <vector>

#include "cairn/admin.h"
#include "cairn/client.h"
#include "cairn/group_consumer.h"
#include "cairn/producer.h"
#include "consensus/peer/stranger_testing.h"
#include "env/raw_client_testing.h"
#include "server/secure_testing.h"

namespace cairn::server {
namespace {

using testing::HasSubstr;
using testing::StartsWith;

constexpr char kEveryoneProduces[] = "p, alice, *, produce, allow\n";

class TlsTest : public SecureFixture {
 protected:
  TlsTest()
      : other_authority_(
            security::MakeAuthority("cairn other CA", now_s_ - kDayS, now_s_ + kDayS).value()) {}

  void SetUp() override {
    WritePolicy(kEveryoneProduces);
    StartServer();
  }

  // Whether each protocol of the port lets a client with these files in.
  bool GrpcLetsIn(const security::TlsFiles& files) { return ProduceOver(ChannelOf(files)).ok(); }
  bool HttpLetsIn(const security::TlsFiles& files) {
    const std::string answer = GetOver(files, "/livez");
    EXPECT_TRUE(answer.empty() || answer.starts_with("HTTP/1.1 200 OK")) << answer;
    return !answer.empty();
  }
  // A node that is let in is told that it is of another cluster.
  bool PeersLetIn(const security::TlsFiles& files) {
    return !Converse(files, {}, std::string(1, consensus::kPeerFirstByte),
                     consensus::StrangersHello())
                .empty();
  }

  security::TlsFiles WithoutCertificate() const { return {.authorities = File("ca.pem")}; }

  const security::PemPair other_authority_;
};

TEST_F(TlsTest, LetsInWhoShowsACertificateOfTheAuthority) {
  const security::TlsFiles alice = Issue(ClientRequest("alice"));
  EXPECT_TRUE(GrpcLetsIn(alice));
  EXPECT_TRUE(HttpLetsIn(alice));
  EXPECT_TRUE(PeersLetIn(Issue(NodeRequest("node-2"))));
}

// The server's files name the root alone.
TEST_F(TlsTest, LetsInWhoShowsTheIntermediateAuthorityToo) {
  security::CertificateRequest request = ClientRequest("intermediate");
  request.client = false;
  request.authority = true;
  const security::PemPair intermediate = security::IssueCertificate(authority_, request).value();
  const auto issue_with_chain = [&](const security::CertificateRequest& of) {
    security::TlsFiles files = Issue(of, intermediate);
    std::ofstream(files.certificate, std::ios::app) << intermediate.certificate;
    return files;
  };
  const security::TlsFiles alice = issue_with_chain(ClientRequest("alice"));
  EXPECT_TRUE(GrpcLetsIn(alice));
  EXPECT_TRUE(HttpLetsIn(alice));
  EXPECT_TRUE(PeersLetIn(issue_with_chain(NodeRequest("node-2"))));
  const auto mallory = ChannelOf(issue_with_chain(ClientRequest("mallory")));
  EXPECT_EQ(ProduceOver(mallory).code(), absl::StatusCode::kPermissionDenied)
      << "the name is that of the client's own certificate";
  EXPECT_FALSE(GrpcLetsIn(Issue(ClientRequest("alice"), intermediate))) << "without the chain";
}

// cert-manager's CA issuer puts such a certificate into ca.crt.
TEST_F(TlsTest, TrustsAnIntermediateAuthorityWithoutItsRootAndNoOtherOfThatRoot) {
  security::CertificateRequest request = ClientRequest("intermediate");
  request.client = false;
  request.authority = true;
  const security::PemPair intermediate = security::IssueCertificate(authority_, request).value();
  server_.reset();
  Write("ca.pem", intermediate.certificate);
  node_ = Issue(NodeRequest("node-1"), intermediate);
  StartServer();

  const security::TlsFiles alice = Issue(ClientRequest("alice"), intermediate);
  EXPECT_TRUE(HttpLetsIn(alice));
  EXPECT_TRUE(PeersLetIn(Issue(NodeRequest("node-2"), intermediate)));
  EXPECT_FALSE(HttpLetsIn(Issue(ClientRequest("alice"), authority_)));

  const auto client = Client::Create(
      {.address = server_->address(),
       .tls = {
           .ca_file = alice.authorities, .cert_file = alice.certificate, .key_file = alice.key}});
  ASSERT_TRUE(client.ok()) << client.status();
  EXPECT_EQ(Admin(*client).ListTopics().status(), absl::OkStatus());
}

TEST_F(TlsTest, NoBadCertificateIsLetInByAnyProtocol) {
  security::CertificateRequest expired = NodeRequest("alice");
  expired.not_after_s = now_s_ - 60;
  security::CertificateRequest early = NodeRequest("alice");
  early.not_before_s = now_s_ + 3600;
  security::CertificateRequest server_only = NodeRequest("alice");
  server_only.client = false;
  const security::PemPair self =
      security::MakeAuthority("alice", now_s_ - kDayS, now_s_ + kDayS).value();
  Write("self.pem", self.certificate);
  Write("self-key.pem", self.key);

  const std::vector<std::pair<std::string, security::TlsFiles>> bad = {
      {"none", WithoutCertificate()},
      {"self-signed",
       {.certificate = File("self.pem"),
        .key = File("self-key.pem"),
        .authorities = File("ca.pem")}},
      {"of another authority", Issue(NodeRequest("alice"), other_authority_)},
      {"expired", Issue(expired)},
      {"not valid yet", Issue(early)},
      {"for servers only", Issue(server_only)},
  };
  for (const auto& [kind, files] : bad) {
    EXPECT_FALSE(GrpcLetsIn(files)) << kind;
    EXPECT_FALSE(HttpLetsIn(files)) << kind;
    EXPECT_FALSE(PeersLetIn(files)) << kind;
  }
  EXPECT_FALSE(PeersLetIn(Issue(ClientRequest("alice")))) << "a client's";
  EXPECT_THAT(Logged(), HasSubstr("a client tried to speak as a node"));
}

class ProbeTest : public TlsTest {
 protected:
  ServerConfig Config() override {
    ServerConfig config = TlsTest::Config();
    config.health_without_certificate = true;
    return config;
  }
};

TEST_F(ProbeTest, ProbesWithoutACertificateLearnHealthAndNothingElse) {
  const security::TlsFiles nobody = WithoutCertificate();
  EXPECT_THAT(GetOver(nobody, "/livez"), StartsWith("HTTP/1.1 200 OK"));
  EXPECT_THAT(GetOver(nobody, "/readyz"), StartsWith("HTTP/1.1 200 OK"));
  EXPECT_THAT(GetOver(nobody, "/metrics"), StartsWith("HTTP/1.1 401 "));
  EXPECT_FALSE(GrpcLetsIn(nobody));
  EXPECT_FALSE(PeersLetIn(nobody));
  // A client with an untrusted certificate is refused, not treated as anonymous.
  EXPECT_FALSE(HttpLetsIn(Issue(ClientRequest("alice"), other_authority_)));
}

class ProbeWithoutPolicyTest : public ProbeTest {
 protected:
  ServerConfig Config() override {
    ServerConfig config = ProbeTest::Config();
    config.acl_model_file = "";
    config.acl_policy_file = "";
    return config;
  }
};

TEST_F(ProbeWithoutPolicyTest, WhoShowsNoNameLearnsNoMetrics) {
  EXPECT_THAT(GetOver(WithoutCertificate(), "/metrics"), StartsWith("HTTP/1.1 401 "));
  EXPECT_THAT(GetOver(Issue(ClientRequest("alice")), "/metrics"), StartsWith("HTTP/1.1 200 OK"));
}

TEST_F(TlsTest, ClearTextIsNotServedButTold) {
  env::RawClient http(server_->address());
  http.Send("GET /livez HTTP/1.1\r\n\r\n");
  EXPECT_THAT(http.ReceiveAll(),
              testing::AllOf(StartsWith("HTTP/1.1 400 "), HasSubstr("requires TLS")));
  env::RawClient kafka(server_->address());
  kafka.Send(std::string("\0\0\0\x0a\0\x12\0\x03", 8));
  EXPECT_EQ(kafka.ReceiveAll(), "");
  const absl::Status refused =
      ProduceOver(grpc::CreateChannel(server_->address(), grpc::InsecureChannelCredentials()));
  EXPECT_EQ(refused.code(), absl::StatusCode::kUnavailable);
  EXPECT_THAT(refused.message(), HasSubstr("requires TLS"));
}

TEST_F(TlsTest, AHelloWithoutOurProtocolsIsNotServed) {
  EXPECT_EQ(Converse(Issue(ClientRequest("alice")), {"imap"}, "", "x"), "");
  // Kafka's clients offer no protocol.
  EXPECT_EQ(Converse(Issue(ClientRequest("alice")), {}, "", "x"), "");
}

// As wget does, and programs with an older TLS library.
TEST_F(TlsTest, WhoOffersNoProtocolMaySpeakHttp) {
  const std::string call =
      R"({"topic":"default","record":{"value":")" + std::string(20'000, 'a') + "\"}}";
  const std::string answers =
      Converse(Issue(ClientRequest("alice")), {}, "",
               "GET /livez HTTP/1.1\r\nHost: a\r\n\r\n"
               "POST /log.v1.Log/Produce HTTP/1.1\r\nHost: a\r\nContent-Type: application/json\r\n"
               "Connection: close\r\nContent-Length: " +
                   std::to_string(call.size()) + "\r\n\r\n" + call);
  EXPECT_THAT(answers, StartsWith("HTTP/1.1 200 OK"));
  EXPECT_THAT(answers, testing::HasSubstr("alice not permitted to produce to default"));
}

TEST_F(TlsTest, WhoOffersHttp2AndHttp1GetsHttp2) {
  const std::string settings("\0\0\0\4\0\0\0\0\0", 9);
  const std::string goaway("\0\0\x08\7\0\0\0\0\0\0\0\0\0\0\0\0\0", 17);
  const std::string answer = Converse(Issue(ClientRequest("alice")), {"h2", "http/1.1"}, "",
                                      "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + settings + goaway);
  ASSERT_GT(answer.size(), settings.size());
  EXPECT_EQ(answer[3], settings[3]) << "the first frame of a server are its settings";
}

class CrowdedTlsTest : public TlsTest {
 protected:
  ServerConfig Config() override {
    ServerConfig config = TlsTest::Config();
    config.max_connections_per_address = 1;
    return config;
  }
};

TEST_F(CrowdedTlsTest, WhoFindsNoRoomIsToldWhy) {
  const auto first = ChannelOf("alice");
  ASSERT_TRUE(ProduceOver(first).ok());
  const absl::Status refused = ProduceOver(ChannelOf("alice"));
  EXPECT_EQ(refused.code(), absl::StatusCode::kResourceExhausted);
  EXPECT_THAT(refused.message(), HasSubstr("too many connections from this address"));
}

class RevocationTest : public TlsTest {
 protected:
  ServerConfig Config() override {
    ServerConfig config = SecureFixture::Config();
    config.server_tls.revocations = config.peer_tls.revocations = File("crl.pem");
    return config;
  }
  void SetUp() override {
    Revoke({});
    TlsTest::SetUp();
  }
};

TEST_F(RevocationTest, WhoIsRevokedIsLetInNoMoreAndItsOpenConnectionIsNotBelieved) {
  const security::TlsFiles alice = Issue(ClientRequest("alice"));
  const security::TlsFiles node = Issue(NodeRequest("node-2"));
  const auto open = ChannelOf(alice);
  ASSERT_TRUE(ProduceOver(open).ok());
  ASSERT_TRUE(HttpLetsIn(alice));
  ASSERT_TRUE(PeersLetIn(node));

  Revoke({SerialOf(alice), SerialOf(node)});
  server_->Reload(Config());
  ASSERT_TRUE(Await([&] { return Logged().find("certificates reloaded") != std::string::npos; }));
  EXPECT_EQ(ProduceOver(open).code(), absl::StatusCode::kUnauthenticated);
  EXPECT_FALSE(GrpcLetsIn(alice));
  EXPECT_FALSE(HttpLetsIn(alice));
  EXPECT_FALSE(PeersLetIn(node));
}

// One authority has an expired list, the other has none.
class OldListTest : public RevocationTest {
 protected:
  void SetUp() override {
    logger_->SetLevels(monitoring::LogLevel::kDebug);
    Write("ca.pem", authority_.certificate + other_authority_.certificate);
    Replace("crl.pem", security::MakeRevocationList(authority_, {}, now_s_ - 2 * kDayS, 1).value());
    TlsTest::SetUp();
  }
};

TEST_F(OldListTest, WhoIsLockedOutHearsWhichListIsMissing) {
  constexpr char kExpired[] = "the revocation list of the CA \"cairn test CA\" has expired";
  constexpr char kMissing[] = "there is no revocation list for its CA \"cairn other CA\"";
  const security::TlsFiles alice = Issue(ClientRequest("alice"));
  EXPECT_THAT(ProduceOver(ChannelOf(alice)).message(), HasSubstr(kExpired));
  const security::TlsFiles others = Issue(ClientRequest("alice"), other_authority_);
  EXPECT_THAT(ProduceOver(ChannelOf(others)).message(), HasSubstr(kMissing));
  // For HTTP and nodes, the log names the reason: their handshakes cannot carry it.
  EXPECT_FALSE(HttpLetsIn(alice));
  EXPECT_FALSE(PeersLetIn(Issue(NodeRequest("node-2"), other_authority_)));
  EXPECT_TRUE(Await([&] { return Logged().find("has expired; renew") != std::string::npos; }));
  EXPECT_TRUE(
      Await([&] { return Logged().find("no revocation list for its CA") != std::string::npos; }));
}

class RevocationProbeTest : public RevocationTest {
 protected:
  ServerConfig Config() override {
    ServerConfig config = RevocationTest::Config();
    config.health_without_certificate = true;
    return config;
  }
  std::string Ready() { return GetOver(Issue(ClientRequest("alice")), "/readyz?verbose"); }
  void UseListFor(int64_t days) {
    Replace("crl.pem", security::MakeRevocationList(authority_, {}, now_s_ - 60, days).value());
    server_->Reload(Config());
  }
};

TEST_F(RevocationProbeTest, AListIsWarnedOfFourteenDaysBeforeItsEnd) {
  UseListFor(15);
  EXPECT_TRUE(Await([&] { return Ready().find("[+]revocations ok") != std::string::npos; }));
  UseListFor(14);
  EXPECT_TRUE(Await([&] { return Ready().find("[!]revocations") != std::string::npos; }));
  EXPECT_THAT(Ready(), StartsWith("HTTP/1.1 200 OK"));
  EXPECT_THAT(Ready(), HasSubstr("the CA \"cairn test CA\", used for nodes, expires in 13 days"));
  EXPECT_THAT(Logged(), HasSubstr("a revocation list is needed"));
}

class PeerNamesTest : public TlsTest {
 protected:
  ServerConfig Config() override {
    ServerConfig config = SecureFixture::Config();
    config.peer_names = {"node-*"};
    return config;
  }
};

TEST_F(PeerNamesTest, ANodeOfAnotherNameIsNotLetIn) {
  EXPECT_TRUE(PeersLetIn(Issue(NodeRequest("node-2"))));
  security::CertificateRequest other = NodeRequest("backup");
  other.hosts = {"127.0.0.1"};
  EXPECT_FALSE(PeersLetIn(Issue(other)));
}

class ReloadTest : public TlsTest {
 protected:
  // The authority of new certificates; the server's files are rewritten in place.
  void UseAuthority(const security::PemPair& authority) {
    const security::PemPair node =
        security::IssueCertificate(authority, NodeRequest("node-1")).value();
    Replace("ca.pem", authority.certificate);
    Replace("cert-1.pem", node.certificate);
    Replace("cert-1-key.pem", node.key);
  }
  size_t Count(const std::string& text) const {
    const std::string logged = Logged();
    size_t count = 0;
    for (size_t at = 0; (at = logged.find(text, at)) != std::string::npos; ++at) ++count;
    return count;
  }
};

TEST_F(ReloadTest, AMismatchedPairChangesNothingAndIsSaid) {
  const security::PemPair next = security::IssueCertificate(authority_, NodeRequest("new")).value();
  Replace("cert-1.pem", next.certificate);  // the key comes later
  server_->Reload(Config());
  ASSERT_TRUE(Await([&] { return Count("certificates refused, the last good one") == 1; }));
  EXPECT_THAT(Logged(), HasSubstr("is not the key of the certificate in"));
  EXPECT_TRUE(GrpcLetsIn(Issue(ClientRequest("alice"))));
  EXPECT_TRUE(HttpLetsIn(Issue(ClientRequest("alice"))));
  Replace("cert-1-key.pem", next.key);
  // The server reloads without a signal.
  EXPECT_TRUE(Await([&] { return Count("certificates reloaded") == 1; }));
  EXPECT_TRUE(GrpcLetsIn(Issue(ClientRequest("alice"))));
}

TEST_F(ReloadTest, ANewAuthorityEndsTheOldOnesCertificates) {
  const security::TlsFiles old = Issue(ClientRequest("alice"));
  const auto open = ChannelOf(old);
  ASSERT_TRUE(ProduceOver(open).ok());
  UseAuthority(other_authority_);
  server_->Reload(Config());
  ASSERT_TRUE(Await([&] { return Count("certificates reloaded") == 1; }));
  EXPECT_FALSE(GrpcLetsIn(old));
  EXPECT_FALSE(ProduceOver(open).ok());
  EXPECT_TRUE(GrpcLetsIn(Issue(ClientRequest("alice"), other_authority_)));
}

TEST_F(ReloadTest, ARunningClientFollowsItsFilesThroughARotationOfTheAuthority) {
  WritePolicy(
      "p, alice, default, produce, allow\np, alice, default, consume, allow\n"
      "p, alice, group:g, consume, allow\n");
  server_->Reload(Config());
  ASSERT_TRUE(Await([&] { return Count("policy reloaded") == 1; }));
  const security::TlsFiles files = Issue(ClientRequest("alice"));
  const auto client = Client::Create({.address = server_->address(),
                                      .tls = {files.authorities, files.certificate, files.key}})
                          .value();
  const auto producer = Producer::Create(client, {.topic = "default"}).value();
  const auto consumer =
      GroupConsumer::Create(client, {.group = "g", .topics = {"default"}}).value();
  const auto passes = [&](const std::string& value) {
    ASSERT_EQ(producer->Produce({.value = value}), absl::OkStatus());
    ASSERT_EQ(producer->Flush(), absl::OkStatus());
    ASSERT_TRUE(Await([&] {
      GroupRecord record;
      const bool has_record = consumer->Next(record, 100) == GroupConsumer::Result::kRecord;
      return !consumer->status().ok() || (has_record && record.value == value);
    }));
    ASSERT_EQ(consumer->status(), absl::OkStatus());
  };
  passes("before");

  const security::TlsFiles renewed = Issue(ClientRequest("alice"), other_authority_);
  std::filesystem::rename(renewed.certificate, files.certificate);
  passes("with the certificate of another key");
  std::filesystem::rename(renewed.key, files.key);
  UseAuthority(other_authority_);
  server_->Reload(Config());
  ASSERT_TRUE(Await([&] { return Count("connections ended with their certificate") > 0; }));
  passes("after");
}

// Certificates and policy change all the time. Allowed calls must pass, and forbidden calls must
// fail.
TEST_F(ReloadTest, ChangesUnderLoadFailNoCallThatShouldPassAndPassNoneThatShouldFail) {
  constexpr int kChanges = 100;
  std::atomic<bool> over{false};
  std::atomic<int> passed{0};
  std::atomic<int> wrong{0};
  const auto alice = ChannelOf("alice");
  const auto mallory = ChannelOf("mallory");
  std::vector<std::thread> clients;
  clients.emplace_back([&] {
    while (!over) ++(ProduceOver(alice).ok() ? passed : wrong);
  });
  clients.emplace_back([&] {
    while (!over) {
      const absl::Status status = ProduceOver(mallory);
      if (status.code() != absl::StatusCode::kPermissionDenied) ++wrong;
    }
  });
  // And new connections, which each shake hands anew.
  const security::TlsFiles files = Issue(ClientRequest("alice"));
  clients.emplace_back([&] {
    while (!over) ++(GrpcLetsIn(files) ? passed : wrong);
  });
  for (int i = 0; i < kChanges; ++i) {
    const size_t before = Count("reloaded");
    if (i % 2 == 0) {
      WritePolicy(kEveryoneProduces + ("p, user-" + std::to_string(i) + ", *, produce, allow\n"));
    } else {
      UseAuthority(authority_);
    }
    server_->Reload(Config());
    ASSERT_TRUE(Await([&] { return Count("reloaded") > before; }));
  }
  over = true;
  for (std::thread& client : clients) client.join();
  EXPECT_EQ(wrong, 0);
  EXPECT_GT(passed, kChanges);
}

TEST_F(ReloadTest, ABrokenPolicyChangesNothingForAnybody) {
  const auto alice = ChannelOf("alice");
  const auto mallory = ChannelOf("mallory");
  for (const std::string broken : {"p", "p, alice", "x, alice, *, produce, allow", "p, \"alice"}) {
    const size_t before = Count("policy refused");
    Replace("policy.csv", broken);
    server_->Reload(Config());
    ASSERT_TRUE(Await([&] { return Count("policy refused") > before; })) << broken;
    EXPECT_TRUE(ProduceOver(alice).ok()) << broken;
    EXPECT_EQ(ProduceOver(mallory).code(), absl::StatusCode::kPermissionDenied) << broken;
  }
}

class ExpiryTest : public SecureFixture {
 protected:
  ServerConfig Config() override {
    security::CertificateRequest soon = NodeRequest("node-1");
    soon.not_before_s = now_s_ - 336 * kDayS;
    soon.not_after_s = now_s_ + 29 * kDayS;
    ServerConfig config = SecureFixture::Config();
    config.server_tls = Issue(soon);
    return config;
  }
};

TEST_F(ExpiryTest, WarnsOfACertificateThatExpiresSoon) {
  EXPECT_THAT(Logged(), HasSubstr("certificate expires soon"));
  EXPECT_THAT(Logged(), HasSubstr("\"days\":28"));
}

}  // namespace
}  // namespace cairn::server
