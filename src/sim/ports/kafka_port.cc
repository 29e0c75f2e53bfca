#include "sim/ports/kafka_port.h"

#include <optional>
#include <span>
#include <utility>
#include <vector>

#include "base/check.h"
#include "base/strings.h"
#include "kafka_rpc/limits.h"

namespace cairn::sim {
namespace {

// Moves the callbacks of a socket from the machine's network thread to `loop`. In the server, too,
// a Kafka connection and its socket share a loop, and handlers rely on that to answer inline.
class SocketOnLoop final : public env::Connection {
 public:
  SocketOnLoop(std::unique_ptr<env::Connection> socket, env::Executor& loop)
      : socket_(std::move(socket)), loop_(loop) {}

  void Read(std::span<char> into, ReadCallback done) override {
    socket_->Read(into, OnLoop(std::move(done)));
  }
  void Write(std::vector<env::Slice> data, WriteCallback done) override {
    socket_->Write(std::move(data), OnLoop(std::move(done)));
  }
  void Close() override { socket_->Close(); }
  const std::string& peer_address() const override { return socket_->peer_address(); }
  uint64_t DeliveredBytes() override { return socket_->DeliveredBytes(); }
  std::optional<int> ReleaseDescriptor() override { return std::nullopt; }

 private:
  template <typename Result>
  absl::AnyInvocable<void(Result)> OnLoop(absl::AnyInvocable<void(Result)> callback) {
    return [&loop = loop_, done = std::move(callback)](Result result) mutable {
      loop.Post([call = std::move(done), with = std::move(result)]() mutable { call(with); });
    };
  }

  const std::unique_ptr<env::Connection> socket_;
  env::Executor& loop_;
};

}  // namespace

void KafkaPort::Observer::OnUnsupported(const kafka_rpc::RequestOutcome& outcome) {
  world_.Find(base::StrCat(outcome.client_id, ": API ", outcome.api, " version ", outcome.version,
                           " is not served"));
}

void KafkaPort::Observer::OnRefused(const kafka_rpc::RefusedPart& refused) {
  // Late requests get this error; the client judges the others.
  if (refused.code == static_cast<int16_t>(kafka::ErrorCode::kInvalidTransactionState)) return;
  // The client knows whether it has the permission.
  if (refused.code == static_cast<int16_t>(kafka::ErrorCode::kTopicNotPermitted)) return;
  if (refused.client_id == kInvalidClient) return;
  world_.Find(base::StrCat(refused.client_id, ": ", refused.about,
                           " was rejected permanently: ", refused.why));
}

void KafkaPort::Observer::OnClosed(std::string_view peer, std::string_view why) {
  world_.Note(base::StrCat("the Kafka connection of ", peer, " is closed: ", why));
}

KafkaPort::KafkaPort(const Dependencies& dependencies)
    : loop_(dependencies.loop),
      observer_(dependencies.world),
      workers_(dependencies.reader),
      topic_ids_(dependencies.node),
      direct_services_{.node = dependencies.node,
                       .groups = dependencies.groups,
                       .transactions = dependencies.transactions,
                       .topic_ids = topic_ids_,
                       .clock = dependencies.node.clock(),
                       .workers = workers_,
                       .observer = observer_,
                       .guards = {.access = &dependencies.access}},
      gateway_{.advertised = {.host = std::string(kGatewayHost), .port = kGatewayPort},
               .here = direct_services_},
      gateway_services_(direct_services_),
      direct_clients_(loop_, direct_services_, base::MemoryPool::New(kafka_rpc::kMaxRequestBytes)),
      gateway_clients_(loop_, gateway_services_,
                       base::MemoryPool::New(kafka_rpc::kMaxRequestBytes)) {
  gateway_services_.gateway = &gateway_;
  auto listener = dependencies.network.Listen(base::StrCat(dependencies.host, ":", kGatewayPort));
  CAIRN_CHECK(listener.ok(), "a machine that starts has its ports to itself");
  listener_ = *std::move(listener);
  AcceptNext();
}

void KafkaPort::AcceptNext() {
  listener_->Accept([this](absl::StatusOr<std::unique_ptr<env::Connection>> accepted) {
    if (!accepted.ok()) return;
    ServeOn(gateway_clients_, *std::move(accepted), "", direct_services_.clock.MonotonicNs());
    AcceptNext();
  });
}

void KafkaPort::Serve(std::unique_ptr<env::Connection> socket, std::string received,
                      int64_t opened_ns) {
  ServeOn(direct_clients_, std::move(socket), std::move(received), opened_ns);
}

void KafkaPort::ServeOn(kafka_rpc::Connections& connections,
                        std::unique_ptr<env::Connection> socket, std::string received,
                        int64_t opened_ns) {
  loop_.Post([&connections, opened_ns, guards = direct_services_.guards,
              client = std::make_unique<SocketOnLoop>(std::move(socket), loop_),
              first = std::move(received)]() mutable {
    const std::string address = client->peer_address();
    const auto identity =
        kafka_rpc::ClientIdentity(guards, address).WithUser(address.substr(0, address.find(':')));
    connections.Serve(std::move(client), identity, std::move(first), nullptr, opened_ns);
  });
}

void KafkaPort::AnswerPassed(std::string payload, kafka_rpc::PassedDone done) {
  kafka_rpc::AnswerPassed(direct_services_, loop_, std::move(payload), std::move(done));
}

void KafkaPort::Bury() {
  listener_.reset();
  direct_clients_.Stop(0, [] {});
  gateway_clients_.Stop(0, [] {});
}

}  // namespace cairn::sim
