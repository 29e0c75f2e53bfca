// For tests: a caller that can ask for each operation of access_table.txt in its protocol.
#pragma once

#include <google/protobuf/descriptor.h>
#include <google/protobuf/dynamic_message.h>

#include <algorithm>
#include <fstream>
#include <map>
#include <memory>
#include <nlohmann/json.hpp>
#include <regex>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/strings.h"
#include "kafka/exchanges.h"
#include "kafka_rpc/served.h"
#include "monitoring/group_client_testing.h"
#include "server/access_table_testing.h"
#include "server/health_testing.h"
#include "server/secure_client_testing.h"
#include "server/secure_testing.h"

namespace cairn::server {

// ---- requests that name an object wherever they can ----

// A gRPC request with only the field that names the object. Rights are checked before any other
// field.
inline std::string GrpcRequest(const google::protobuf::MethodDescriptor& method,
                               const AccessRow& row, const std::string& object) {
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
  // A request about a group may name a topic, too.
  const auto* topic = request->GetDescriptor()->FindFieldByName("topic");
  if (topic != nullptr && !row.prefix.empty())
    request->GetReflection()->SetString(request.get(), topic, object);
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
      if (name == "name" || name == "group") field = object_;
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

template <typename Response>
std::string DescribeAnswer(std::string_view frame, int16_t version) {
  const bool tagged =
      Response::kApi != kafka::ApiKey::kApiVersions && kafka::IsFlexible(Response::kApi, version);
  frame.remove_prefix(std::min<size_t>(frame.size(), tagged ? 9 : 8));
  Response response;
  const absl::Status read = kafka::Decode(frame, version, response);
  EXPECT_TRUE(read.ok()) << read;
  return kafka::Describe(response, version);
}

// The request of a Kafka client and the reader of its answer, by the name of the API.
struct KafkaCall {
  std::function<std::string(const std::string& object)> frame;
  std::function<std::string(std::string_view answer)> describe;
};

inline std::map<std::string, KafkaCall> KafkaCalls() {
  const std::map<kafka::ApiKey, int16_t> last_with_topic_names = {
      {kafka::ApiKey::kProduce, 12},
      {kafka::ApiKey::kFetch, 12},
      {kafka::ApiKey::kOffsetCommit, 9},
      {kafka::ApiKey::kOffsetFetch, 9},
      {kafka::ApiKey::kTxnOffsetCommit, 5}};
  std::map<std::string, KafkaCall> calls;
  for (const kafka_rpc::ServedApi& api : kafka_rpc::ServedApis()) {
    const std::string name(kafka::FindApi(static_cast<int16_t>(api.key))->name);
    const int16_t version = last_with_topic_names.contains(api.key)
                                ? last_with_topic_names.at(api.key)
                                : api.max_version;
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
                           return DescribeAnswer<Response>(answer, version);
                         }};
    });
  }
  return calls;
}

// ---- callers ----

enum class Verdict : uint8_t { kPassed, kNotPermitted, kNotKnown };

inline std::ostream& operator<<(std::ostream& out, Verdict verdict) {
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

  static const google::protobuf::MethodDescriptor* MethodOf(const AccessRow& row) {
    return google::protobuf::DescriptorPool::generated_pool()->FindMethodByName(row.operation);
  }

  const Connections& connections() const { return connections_; }

  // The response as JSON, by the names of its fields.
  template <typename Response, typename Request>
  nlohmann::json CallKafka(const Request& request, int16_t version) {
    const std::string answer = Exchange(monitoring::KafkaFrame(request, version, 1));
    return nlohmann::json::parse(DescribeAnswer<Response>(answer, version));
  }

 private:
  std::string Exchange(std::string kafka_frame) const {
    connections_.kafka->Send(std::move(kafka_frame));
    return connections_.kafka->Receive([](const std::string& received) {
      if (received.size() < 4) return size_t{0};
      const size_t size = 4 + static_cast<size_t>(kafka::DecodeLength(received));
      return received.size() >= size ? size : 0;
    });
  }
  Verdict AskGrpc(const AccessRow& row, const std::string& object) {
    if (row.operation == "grpc.health.v1.Health.Watch") {  // this stream does not end by itself
      HealthStream watch(connections_.grpc, "");
      return watch.Next() != kNowhere ? Verdict::kPassed : VerdictOf(watch.End());
    }
    grpc::ClientContext context;
    context.set_deadline(std::chrono::system_clock::now() + std::chrono::seconds(60));
    const google::protobuf::MethodDescriptor& method = *MethodOf(row);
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
    if (const size_t place = target.find("{}"); place != target.npos) {
      target.replace(place, 2, object);
    } else if (!row.field.empty()) {
      target += "=" + object;
    }
    target.insert(target.find('/'), target.starts_with('/') ? "GET " : " ");
    return ReadHttp(target + " HTTP/1.1\r\nHost: x\r\nContent-Type: application/json\r\n\r\n");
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
    const std::string answer = Exchange(call.frame(object));
    if (answer.empty()) return Verdict::kNotKnown;
    static const std::regex kRefused(
        R"("error":(29|30|31|53)\b)");  // of topic, group, cluster and transaction
    return std::regex_search(call.describe(answer), kRefused) ? Verdict::kNotPermitted
                                                              : Verdict::kPassed;
  }

  Connections connections_;
};

// A server with TLS that audits every decision.
class EveryProtocolFixture : public SecureFixture {
 protected:
  ServerConfig Config() override {
    ServerConfig config = SecureFixture::Config();
    config.audit = {.path = File("audit.jsonl"), .which = security::AuditedDecisions::kAll};
    return config;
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

  // Each list has one operation in several protocols. All must write the same line for a permitted
  // caller, and the same for a denied one.
  void ExpectEqualAuditLines(const std::vector<std::vector<std::string>>& operations,
                             EveryProtocol& permitted, EveryProtocol& denied, size_t& seen) {
    const auto clients = ClientOperations();
    for (const auto& alike : operations) {
      std::set<std::string> first;
      for (const std::string& operation : alike) {
        EXPECT_EQ(denied.Ask(clients.at(operation).front(), "orders"), Verdict::kNotPermitted);
        EXPECT_EQ(permitted.Ask(clients.at(operation).front(), "orders"), Verdict::kPassed);
        const std::set<std::string> written = NextAuditLines(seen, 2);
        if (operation == alike.front()) first = written;
        EXPECT_EQ(written, first) << operation;
        EXPECT_EQ(written.size(), 2u) << operation;
      }
    }
  }
};

// The operations that are the same in several protocols, under a policy and under ACL rules.
inline std::vector<std::vector<std::string>> SharedOperations() {
  return {
      {"log.v1.Log.Produce", "kafka.Produce"},
      {"log.v1.Log.Consume", "kafka.Fetch", "http./records.json?topic", "http./search.json?topic"},
      {"cairn.v1.Admin.CreateTopic", "kafka.CreateTopics"},
      {"cairn.v1.Admin.AlterTopic", "kafka.IncrementalAlterConfigs", "kafka.AlterConfigs"},
      {"cairn.v1.Admin.DescribeTopic", "kafka.Metadata", "http./status.json?topic"},
      {"cairn.v1.Admin.DeleteRecords", "kafka.DeleteRecords"},
      {"cairn.v1.Admin.DeleteTopic", "kafka.DeleteTopics"},
      {"cairn.v1.Admin.GetMetrics", "http./metrics", "http./may-stop", "kafka.DescribeLogDirs"},
      {"cairn.v1.Admin.DescribeBalance", "kafka.ListPartitionReassignments",
       "kafka.DescribeQuorum"},
      {"cairn.v1.Admin.MoveReplica", "kafka.AlterPartitionReassignments"},
      {"cairn.v1.Admin.TransferLeadership", "kafka.ElectLeaders"},
      {"cairn.v1.Admin.ListUsers", "kafka.DescribeUserScramCredentials"},
      {"cairn.v1.Groups.CommitOffsets", "kafka.Heartbeat", "kafka.LeaveGroup"},
      {"cairn.v1.Groups.DescribeGroup", "kafka.DescribeGroups", "http./groups.json?group"},
      {"cairn.v1.Groups.FetchOffsets", "kafka.OffsetFetch"},
      {"cairn.v1.Groups.DeleteGroup", "kafka.DeleteGroups"},
      {"cairn.v1.Transactions.EndTransaction", "kafka.EndTxn"},
      {"cairn.v1.Transactions.DescribeTransaction", "kafka.DescribeTransactions"},
  };
}

}  // namespace cairn::server
