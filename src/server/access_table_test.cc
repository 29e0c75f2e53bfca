// Every operation of every protocol, asked by each kind of caller, as access_table.txt says.
#include <google/protobuf/descriptor.h>
#include <google/protobuf/dynamic_message.h>

#include <algorithm>
#include <array>
#include <map>
#include <memory>
#include <nlohmann/json.hpp>
#include <regex>
#include <utility>

#include "base/strings.h"
#include "kafka/exchanges.h"
#include "kafka_rpc/served.h"
#include "monitoring/group_client_testing.h"
#include "server/access_table_testing.h"
#include "server/health_testing.h"
#include "server/secure_client_testing.h"
#include "server/secure_testing.h"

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
                                         "cairn.v1.Transactions",
                                         "grpc.health.v1.Health",
                                         "grpc.reflection.v1.ServerReflection",
                                         "grpc.reflection.v1alpha.ServerReflection"};

// ---- requests that name an object wherever they can ----

// A gRPC request with only the field that names the object. Rights are checked before any other
// field.
std::string GrpcRequest(const MethodDescriptor& method, const AccessRow& row,
                        const std::string& object) {
  google::protobuf::DynamicMessageFactory factory;
  const std::unique_ptr<google::protobuf::Message> request(
      factory.GetPrototype(method.input_type())->New());
  google::protobuf::Message* message = request.get();
  const std::vector<std::string> path = absl::StrSplit(row.field, '.', absl::SkipEmpty());
  for (const std::string& name : path) {
    const auto* field = message->GetDescriptor()->FindFieldByName(name);
    EXPECT_NE(field, nullptr) << row.operation;
    if (field->message_type() != nullptr) {
      message = message->GetReflection()->MutableMessage(message, field);
    } else {
      message->GetReflection()->SetString(message, field, object);
    }
  }
  return request->SerializeAsString();
}

// Sets every topic and group name in a Kafka message to the object's name, and gives every list an
// element.
class KafkaFiller {
 public:
  explicit KafkaFiller(std::string_view object) : object_(object) {}

  template <typename T>
  void operator()(std::string_view name, T& field, kafka::FieldRule /*rule*/ = {}) {
    constexpr int8_t kTopicKind = 2;
    if constexpr (std::is_same_v<T, std::string_view>) {
      if (name != "member") field = object_;
    } else if constexpr (std::is_same_v<T, std::optional<std::string_view>>) {
      if (name == "name") field = object_;
    } else if constexpr (std::is_same_v<T, int8_t>) {
      if (name == "kind") field = kTopicKind;
    } else if constexpr (kafka::kIsTagged<T>) {
      return;
    } else if constexpr (kafka::kIsOptional<T>) {
      (*this)(name, field.emplace());
    } else if constexpr (kafka::kIsArray<T>) {
      if (name == "members") return;
      field.emplace_back();
      (*this)(name, field.back());
    } else if constexpr (kafka::Fielded<T>) {
      T::Fields(field, *this);
    }
  }

 private:
  const std::string_view object_;
};

// The request of a Kafka client and the reader of its answer, by the name of the API.
struct KafkaCall {
  std::function<std::string(const std::string& object)> frame;
  std::function<std::string(std::string_view answer)> describe;
};

std::map<std::string, KafkaCall> KafkaCalls() {
  constexpr int16_t kLastFetchWithNames = 12;
  std::map<std::string, KafkaCall> calls;
  for (const kafka_rpc::ServedApi& api : kafka_rpc::ServedApis()) {
    const std::string name(kafka::FindApi(static_cast<int16_t>(api.key))->name);
    const int16_t version =
        api.key == kafka::ApiKey::kFetch ? kLastFetchWithNames : api.max_version;
    kafka::ForEachExchange([&]<typename Messages>(Messages) {
      using Request = typename Messages::Request;
      using Response = typename Messages::Response;
      if (Request::kApi != api.key) return;
      calls[name] = {.frame =
                         [version](const std::string& object) {
                           Request request;
                           KafkaFiller filler(object);
                           Request::Fields(request, filler);
                           if constexpr (Request::kApi == kafka::ApiKey::kProduce)
                             request.acks = -1;
                           return monitoring::KafkaFrame(request, version, 1);
                         },
                     .describe =
                         [version](std::string_view answer) {
                           const bool tagged = Response::kApi != kafka::ApiKey::kApiVersions &&
                                               kafka::IsFlexible(Response::kApi, version);
                           answer.remove_prefix(std::min<size_t>(answer.size(), tagged ? 9 : 8));
                           Response response;
                           const absl::Status read = kafka::Decode(answer, version, response);
                           EXPECT_TRUE(read.ok()) << read;
                           return kafka::Describe(response, version);
                         }};
    });
  }
  return calls;
}

// ---- callers ----

enum class Verdict : uint8_t { kPassed, kNotPermitted, kNotKnown };

std::ostream& operator<<(std::ostream& out, Verdict verdict) {
  constexpr const char* kTexts[] = {"passed", "not permitted", "not known"};
  return out << kTexts[static_cast<size_t>(verdict)];
}

// One caller with a connection for each protocol, which stay open.
class EveryProtocol {
 public:
  struct Connections {
    std::shared_ptr<grpc::Channel> grpc;
    std::unique_ptr<SecureClient> http;
    std::unique_ptr<SecureClient> kafka;
  };
  explicit EveryProtocol(Connections connections) : connections_(std::move(connections)) {}

  Verdict Ask(const AccessRow& row, const std::string& object) {
    if (row.is_of("http.")) return AskHttp(row, object);
    if (row.is_of("kafka.")) return AskKafka(row, object);
    return AskGrpc(row, object);
  }

  // The same call by plain HTTP.
  Verdict AskConnect(const AccessRow& row, const std::string& object) {
    const size_t dot = row.operation.rfind('.');
    const std::string body = GrpcRequest(*MethodOf(row), row, object);
    return ReadHttp("POST /" + row.operation.substr(0, dot) + "/" + row.operation.substr(dot + 1) +
                    " HTTP/1.1\r\nHost: x\r\nContent-Type: application/proto\r\nContent-Length: " +
                    std::to_string(body.size()) + "\r\n\r\n" + body);
  }

  static const MethodDescriptor* MethodOf(const AccessRow& row) {
    return DescriptorPool::generated_pool()->FindMethodByName(row.operation);
  }

  const Connections& connections() const { return connections_; }

 private:
  Verdict AskGrpc(const AccessRow& row, const std::string& object) {
    if (row.operation == "grpc.health.v1.Health.Watch") {  // this stream does not end by itself
      HealthStream watch(connections_.grpc, "");
      return watch.Next() != kNowhere ? Verdict::kPassed : VerdictOf(watch.End());
    }
    grpc::ClientContext context;
    context.set_deadline(std::chrono::system_clock::now() + std::chrono::seconds(60));
    const MethodDescriptor& method = *MethodOf(row);
    const grpc::Slice slice(GrpcRequest(method, row, object));
    const grpc::ByteBuffer sent(&slice, 1);
    grpc::ByteBuffer received;
    std::promise<grpc::Status> done;
    grpc::GenericStub(connections_.grpc)
        .UnaryCall(&context, "/" + method.service()->full_name() + "/" + method.name(),
                   grpc::StubOptions(), &sent, &received,
                   [&](grpc::Status status) { done.set_value(std::move(status)); });
    return VerdictOf(done.get_future().get());
  }
  static Verdict VerdictOf(const grpc::Status& status) {
    if (status.error_code() == grpc::PERMISSION_DENIED) return Verdict::kNotPermitted;
    if (status.error_code() == grpc::UNAUTHENTICATED) return Verdict::kNotKnown;
    // gRPC's own messages when a handshake fails, or the connection is closed right after it.
    static const std::regex kNoConnection("failed to connect|closed|reset|andshake|Broken pipe");
    const bool refused = status.error_code() == grpc::UNAVAILABLE &&
                         std::regex_search(status.error_message(), kNoConnection);
    return refused ? Verdict::kNotKnown : Verdict::kPassed;
  }

  Verdict AskHttp(const AccessRow& row, const std::string& object) {
    std::string target = row.name();
    if (target == "/console/") target += "main.js";
    if (!row.field.empty()) target += "=" + object;
    return ReadHttp("GET " + target + " HTTP/1.1\r\nHost: x\r\n\r\n");
  }
  Verdict ReadHttp(const std::string& request) {
    connections_.http->Send(request);
    const std::string answer = connections_.http->Receive([](const std::string& received) {
      constexpr std::string_view kLength = "Content-Length: ";
      const size_t end = received.find("\r\n\r\n");
      const size_t length = received.find(kLength);
      if (end == std::string::npos) return size_t{0};
      const size_t size = end + 4 + std::stoul(received.substr(length + kLength.size(), 20));
      return received.size() >= size ? size : 0;
    });
    if (answer.empty() || answer.starts_with("HTTP/1.1 401 ")) return Verdict::kNotKnown;
    return answer.starts_with("HTTP/1.1 403 ") ? Verdict::kNotPermitted : Verdict::kPassed;
  }

  Verdict AskKafka(const AccessRow& row, const std::string& object) {
    static const auto* const calls = new std::map<std::string, KafkaCall>(KafkaCalls());
    const KafkaCall& call = calls->at(row.name());
    connections_.kafka->Send(call.frame(object));
    const std::string answer = connections_.kafka->Receive([](const std::string& received) {
      if (received.size() < 4) return size_t{0};
      const size_t size = 4 + static_cast<size_t>(kafka::DecodeLength(received));
      return received.size() >= size ? size : 0;
    });
    if (answer.empty()) return Verdict::kNotKnown;
    static const std::regex kRefused(
        R"("error":(29|30|31|53)\b)");  // of topic, group, cluster and transaction
    return std::regex_search(call.describe(answer), kRefused) ? Verdict::kNotPermitted
                                                              : Verdict::kPassed;
  }

  Connections connections_;
};

// ---- the page of the manual ----

// The right that an operation needs, in words.
std::string RightOf(const AccessRow& row) {
  static const std::map<std::string, std::string> kWords = {
      {"anyone", "none"},
      {"identity", "any authenticated client"},
      {"any", "any permission"},
      {"node", "a node certificate"},
      {"member", "cluster membership"}};
  if (!row.callers.empty()) return kWords.at(row.callers);
  const std::string action = row.actions.contains("describe") ? "describe" : *row.actions.begin();
  return "`" + action + "` on " +
         (row.somewhere        ? "some topic"
          : row.field.empty()  ? "`*`"
          : row.prefix.empty() ? "the topic"
                               : "`" + row.prefix + "NAME`");
}

// A row for each right, in the order of the file, and a column for each protocol.
std::string TableOfTheManual() {
  std::vector<std::pair<std::string, std::array<std::string, 4>>> rows;
  for (const AccessRow& row : ReadAccessTable()) {
    const std::string right = RightOf(row);
    auto at = std::ranges::find_if(rows, [&](const auto& one) { return one.first == right; });
    if (at == rows.end()) at = rows.insert(at, {right, {}});
    const size_t column = row.is_of("kafka.")  ? 1
                          : row.is_of("http.") ? 2
                          : row.is_of("node.") ? 3
                                               : 0;
    std::string name = row.operation;
    if (column > 0) {
      name = row.name();
    } else {  // a service of ours is known by its methods
      const std::vector<std::string> parts = absl::StrSplit(name, '.');
      name = (row.is_of("grpc.") ? parts[parts.size() - 2] + "." : "") + parts.back();
    }
    std::string& cell = at->second[column];
    if (cell.find("`" + name + "`") != std::string::npos) continue;  // another version of it
    cell += (cell.empty() ? "`" : ", `") + name + "`";
  }
  std::string text =
      "| Permission | gRPC | Kafka | HTTP | Between nodes |\n|---|---|---|---|---|\n";
  for (const auto& [right, cells] : rows) {
    text += "| " + right;
    for (const std::string& cell : cells) text += " | " + cell;
    text += " |\n";
  }
  return text;
}

TEST(AccessManualTest, ShowsTheTable) {
  std::ifstream file(OPS_DIRECTORY "/security.md");
  const std::string page(std::istreambuf_iterator<char>(file), {});
  EXPECT_THAT(page, HasSubstr(TableOfTheManual()));
}

class AccessTableTest : public SecureFixture {
 protected:
  void SetUp() override {
    Revoke({});
    UseRightsOn("orders");
    StartServer();
  }
  ServerConfig Config() override {
    ServerConfig config = SecureFixture::Config();
    config.server_tls.revocations = config.peer_tls.revocations = File("crl.pem");
    config.audit = {.path = File("audit.jsonl"), .which = security::AuditedDecisions::kAll};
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

  std::unique_ptr<SecureClient> OpenTls(const security::TlsFiles& files,
                                        std::vector<std::string> protocols) {
    return std::make_unique<SecureClient>(
        loop_, server_->address(),
        security::TlsContext::Load(
            *fs_, files, {.role = security::TlsRole::kClient, .protocols = std::move(protocols)})
            .value());
  }
  std::unique_ptr<EveryProtocol> Open(const security::TlsFiles& files) {
    return std::make_unique<EveryProtocol>(
        EveryProtocol::Connections{.grpc = ChannelOf(files),
                                   .http = OpenTls(files, {"http/1.1"}),
                                   .kafka = OpenTls(files, {})});
  }
  std::unique_ptr<EveryProtocol> Open(const std::string& subject) {
    return Open(Issue(ClientRequest(subject)));
  }

  // All operations of clients, each with all its rows.
  static std::map<std::string, std::vector<AccessRow>> ClientOperations() {
    std::map<std::string, std::vector<AccessRow>> operations;
    for (AccessRow& row : ReadAccessTable()) {
      if (!row.is_of("node.")) operations[row.operation].push_back(std::move(row));
    }
    return operations;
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

  // The decisions after the lines that were `seen`, without times and addresses. Waits for
  // `expected` different lines.
  std::set<std::string> NextAuditLines(size_t& seen, size_t expected) {
    std::set<std::string> lines;
    EXPECT_TRUE(Await([&] {
      std::ifstream file(File("audit.jsonl"));
      lines.clear();
      size_t number = 0;
      for (std::string line; std::getline(file, line) && !file.eof();) {
        if (++number <= seen) continue;
        auto json = nlohmann::json::parse(line);
        EXPECT_THAT(json["address"].get<std::string>(), testing::StartsWith("127.0.0.1:"));
        json.erase("time");
        json.erase("address");
        lines.insert(json.dump());
      }
      const bool complete = lines.size() >= expected;
      if (complete) seen = number;
      return complete;
    }));
    return lines;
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
  const std::vector<std::vector<std::string>> operations = {
      {"log.v1.Log.Produce", "kafka.Produce"},
      {"log.v1.Log.Consume", "kafka.Fetch", "http./records.json?topic"},
      {"cairn.v1.Admin.CreateTopic", "kafka.CreateTopics"},
      {"cairn.v1.Admin.AlterTopic", "kafka.IncrementalAlterConfigs", "kafka.CreatePartitions"},
      {"cairn.v1.Admin.DescribeTopic", "kafka.DescribeConfigs", "http./status.json?topic"},
      {"cairn.v1.Admin.DeleteTopic", "kafka.DeleteTopics"},
      {"cairn.v1.Admin.GetMetrics", "http./metrics"},
      {"cairn.v1.Groups.DescribeGroup", "kafka.DescribeGroups", "http./groups.json?group"},
      {"cairn.v1.Groups.DeleteGroup", "kafka.DeleteGroups"},
  };
  const auto clients = ClientOperations();
  const auto stranger = Open("may-");
  const auto friendly = Open("may-everything");
  size_t seen = 0;
  for (const auto& alike : operations) {
    std::set<std::string> first;
    for (const std::string& operation : alike) {
      for (EveryProtocol* caller : {&*stranger, &*friendly}) {
        caller->Ask(clients.at(operation).front(), "orders");
      }
      const std::set<std::string> written = NextAuditLines(seen, 2);
      if (operation == alike.front()) first = written;
      EXPECT_EQ(written, first) << operation;
      EXPECT_EQ(written.size(), 2u) << operation;
    }
  }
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
                          kind.find("revoked") != std::string::npos;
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
