// Every operation of every protocol, asked by each kind of caller under a policy, as
// access_table.txt says.
#include <algorithm>
#include <map>
#include <memory>
#include <regex>
#include <utility>

#include "base/strings.h"
#include "server/every_protocol_testing.h"

namespace cairn::server {
namespace {

using google::protobuf::DescriptorPool;
using google::protobuf::MethodDescriptor;
using testing::HasSubstr;

constexpr const char* kActions[] = {"produce", "consume",  "create", "delete",
                                    "alter",   "describe", "cluster"};
constexpr const char* kGrpcServices[] = {"log.v1.Log",
                                         "cairn.v1.Admin",
                                         "cairn.v1.Groups",
                                         "cairn.v1.Mirrors",
                                         "cairn.v1.Queues",
                                         "cairn.v1.Transactions",
                                         "grpc.health.v1.Health",
                                         "grpc.reflection.v1.ServerReflection",
                                         "grpc.reflection.v1alpha.ServerReflection"};

class AccessTableTest : public EveryProtocolFixture {
 protected:
  void SetUp() override {
    Revoke({});
    UseRightsOn("orders");
    StartServer();
  }
  ServerConfig Config() override {
    ServerConfig config = EveryProtocolFixture::Config();
    config.server_tls.revocations = config.peer_tls.revocations = File("crl.pem");
    config.no_kafka_auto_create = true;  // an existing topic would be followed for ever
    return config;
  }

  // The subject may-ACTION may do that action to one topic and group, and to "*". The subject
  // may-everything may do all actions.
  void UseRightsOn(const std::string& object) {
    if (std::exchange(rights_on_, object) == object) return;
    std::string rules;
    for (const std::string action : kActions) {
      for (const std::string& subject : {"may-" + action, std::string("may-everything")}) {
        for (const std::string& on :
             {object, "group:" + object, "transaction:" + object, std::string("*")}) {
          rules += base::StrCat("p, ", subject, ", ", on, ", ", action, ", allow\n");
        }
      }
    }
    WritePolicy(rules);
    if (server_ == nullptr) return;
    const size_t before = Logged().size();
    server_->Reload(Config());
    ASSERT_TRUE(Await([&] {
      return Logged().find("policy reloaded", before) != std::string::npos;
    })) << object;
  }

  // Asks for everything on the connections of `caller`, whose action is on `own`.
  void ExpectTheTable(EveryProtocol& caller, const std::string& action, const std::string& own) {
    for (const auto& [operation, rows] : ClientOperations()) {
      for (const std::string object : {"orders", "secrets"}) {
        const bool may = std::ranges::all_of(rows, [&](const AccessRow& row) {
          if (action != "everything") return row.Allows(action, object == own);
          return std::ranges::any_of(
              kActions, [&](const char* one) { return row.Allows(one, object == own); });
        });
        const Verdict expected = may ? Verdict::kPassed : Verdict::kNotPermitted;
        const std::string what = base::StrCat("may-", action, " ", operation, " ", object);
        EXPECT_EQ(caller.Ask(rows.front(), object), expected) << what;
        ++asked_;
        const MethodDescriptor* method = EveryProtocol::MethodOf(rows.front());
        if (method == nullptr || method->client_streaming() || method->server_streaming() ||
            rows.front().is_of("grpc.")) {
          continue;
        }
        EXPECT_EQ(caller.AskConnect(rows.front(), object), expected) << what << " by HTTP";
      }
    }
  }

  std::string rights_on_;
  int asked_ = 0;
};

TEST_F(AccessTableTest, HasEveryOperation) {
  std::set<std::string> known;
  for (const AccessRow& row : ReadAccessTable()) known.insert(row.operation);
  const auto expect = [&](const std::string& operation) {
    EXPECT_TRUE(known.contains(operation)) << operation << " is missing in access_table.txt";
  };
  for (const char* name : kGrpcServices) {
    const auto* service = DescriptorPool::generated_pool()->FindServiceByName(name);
    for (int i = 0; i < service->method_count(); ++i) expect(service->method(i)->full_name());
  }
  for (const auto& [name, call] : KafkaCalls()) expect("kafka." + name);
  // The answer for an unknown path lists all paths.
  const std::string answer = GetOver(Issue(ClientRequest("may-everything")), "/nothing");
  static const std::regex kPath("/[-a-z./]*");
  std::string body = answer.substr(answer.find("\r\n\r\n"));
  int paths = 0;
  for (std::smatch path; std::regex_search(body, path, kPath); body = path.suffix()) {
    const std::string name = path.str().starts_with("/console/") ? "/console/" : path.str();
    if (name == "/nothing") continue;
    ++paths;
    EXPECT_TRUE(std::ranges::any_of(known,
                                    [&](const std::string& one) {
                                      return one == "http." + name ||
                                             one.starts_with("http." + name + "?");
                                    }))
        << name << " is missing in access_table.txt";
  }
  EXPECT_GT(paths, 6);
}

// On new connections, and on the same ones when the rights have moved to another object.
TEST_F(AccessTableTest, EachSubjectMayWhatTheTableSaysAndNothingElse) {
  std::vector<std::string> actions(std::begin(kActions), std::end(kActions));
  actions.insert(actions.end(), {"everything", ""});
  for (const std::string& action : actions) {
    const auto caller = Open("may-" + action);
    for (const std::string own : {"orders", "secrets"}) {
      UseRightsOn(own);
      ExpectTheTable(*caller, action, own);
    }
  }
  EXPECT_GT(asked_, 2500);
}

// One operation in several protocols: the same subject, action, object and rule.
TEST_F(AccessTableTest, EveryProtocolWritesTheSameLinesInTheAuditLog) {
  const auto clients = ClientOperations();
  const auto stranger = Open("may-");
  const auto friendly = Open("may-everything");
  auto operations = SharedOperations();
  operations.push_back({"cairn.v1.Admin.AlterTopic", "kafka.CreatePartitions"});
  operations.push_back({"cairn.v1.Admin.DescribeTopic", "kafka.DescribeConfigs"});
  operations.push_back({"cairn.v1.Admin.ListQuotas", "kafka.DescribeClientQuotas"});
  size_t seen = 0;
  ExpectEqualAuditLines(operations, *friendly, *stranger, seen);
  EXPECT_EQ(friendly->Ask(clients.at("cairn.v1.Admin.DrainNode").front(), ""), Verdict::kPassed);
  EXPECT_THAT(*NextAuditLines(seen, 1).begin(), HasSubstr("\"operation\":\"DrainNode\""));
}

// Certificates that are no longer valid, and callers without a certificate.
TEST_F(AccessTableTest, WhoIsNotBelievedMayWhatAnyoneMay) {
  const security::TlsFiles revoked = Issue(ClientRequest("may-everything"));
  security::CertificateRequest request = ClientRequest("may-everything");
  request.not_after_s = now_s_ - 60;
  const std::map<std::string, std::unique_ptr<EveryProtocol>> callers = [&] {
    std::map<std::string, std::unique_ptr<EveryProtocol>> opened;
    opened["open when it was revoked"] = Open(revoked);
    EXPECT_EQ(opened.begin()->second->Ask({.operation = "http./livez"}, ""), Verdict::kPassed);
    Revoke({SerialOf(revoked)});
    server_->Reload(Config());
    EXPECT_TRUE(Await([&] { return !opened.begin()->second->connections().http->is_open(); }));
    opened["revoked"] = Open(revoked);
    opened["expired"] = Open(Issue(request));
    opened["without a certificate"] = Open(security::TlsFiles{.authorities = File("ca.pem")});
    return opened;
  }();
  for (const auto& [kind, caller] : callers) {
    for (const auto& [operation, rows] : ClientOperations()) {
      // gRPC lets a revoked client connect, to tell it the reason.
      const bool health = rows.front().callers == "anyone" && rows.front().is_of("grpc.") &&
                          kind.contains("revoked");
      EXPECT_EQ(caller->Ask(rows.front(), "orders"), health ? Verdict::kPassed : Verdict::kNotKnown)
          << kind << ": " << operation;
    }
  }
}

TEST_F(AccessTableTest, ACertificateWithoutANameIsNobody) {
  security::CertificateRequest request = ClientRequest("x");
  request.common_name = " ";  // a careless authority may sign this
  const absl::Status status = ProduceOver(ChannelOf(Issue(request)), "orders");
  EXPECT_FALSE(status.ok());
}

}  // namespace
}  // namespace cairn::server
