// KafkaPort: serves the Kafka protocol for a machine's node with the handlers of src/kafka_rpc,
// both on the node's own port and as a gateway.
//
// Belongs to the simulation's thread.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "cluster/node/node.h"
#include "env/network.h"
#include "env/worker_pool.h"
#include "groups/coordinators.h"
#include "kafka_rpc/connection/connections.h"
#include "kafka_rpc/gateway/passed_calls.h"
#include "kafka_rpc/services.h"
#include "sim/machine_executor.h"
#include "sim/world.h"

namespace cairn::sim {

// The address that gateways advertise. It stands for a load balancer, which clients simulate by
// connecting to kGatewayPort of a random machine.
inline constexpr std::string_view kGatewayHost = "gateway";
inline constexpr uint16_t kGatewayPort = 9092;
// The client id with which a test sends invalid requests on purpose.
inline constexpr std::string_view kInvalidClient = "invalid";

class KafkaPort {
 public:
  // The referents outlive the port. Blocking work runs on `reader`.
  struct Dependencies {
    World& world;
    const std::string& host;
    env::Network& network;
    cluster::Node& node;
    groups::Coordinators& groups;
    transactions::TransactionService& transactions;
    const security::Access& access;
    MachineExecutor& loop;
    MachineExecutor& reader;
  };
  // Listens on kGatewayPort.
  explicit KafkaPort(const Dependencies& dependencies);

  // Serves a client of the node's own port, from which `received` was read already.
  void Serve(std::unique_ptr<env::Connection> socket, std::string received, int64_t opened_ns);
  // Answers a request that the gateway of another node has forwarded.
  void AnswerPassed(std::string payload, kafka_rpc::PassedDone done);

  // The process is gone. The connections close when the loop runs out, which must happen next.
  void Bury();

 private:
  // The simulated clients send only valid requests, so a rejected one is a finding.
  class Observer final : public kafka_rpc::KafkaObserver {
   public:
    explicit Observer(World& world) : world_(world) {}
    void OnRequest(const kafka_rpc::RequestOutcome& /*outcome*/) override {}
    void OnUnsupported(const kafka_rpc::RequestOutcome& outcome) override;
    void OnRefused(const kafka_rpc::RefusedPart& refused) override;
    void OnClosed(std::string_view peer, std::string_view why) override;

   private:
    World& world_;
  };

  void AcceptNext();
  void ServeOn(kafka_rpc::Connections& connections, std::unique_ptr<env::Connection> socket,
               std::string received, int64_t opened_ns);

  MachineExecutor& loop_;
  Observer observer_;
  env::ExecutorWorkers workers_;
  kafka_rpc::TopicIds topic_ids_;
  const kafka_rpc::Services direct_services_;
  const kafka_rpc::Gateway gateway_;
  kafka_rpc::Services gateway_services_;
  kafka_rpc::Connections direct_clients_;
  kafka_rpc::Connections gateway_clients_;
  std::unique_ptr<env::Listener> listener_;
};

}  // namespace cairn::sim
