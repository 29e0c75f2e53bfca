// A SimClusterTest with a Kafka client that reaches every machine, and sends single requests.
#pragma once

#include <gtest/gtest.h>

#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "kafka/error_code.h"
#include "sim/clients/kafka_connection.h"
#include "sim/sim_cluster_testing.h"

namespace cairn::sim {

class KafkaClusterTest : public SimClusterTest {
 protected:
  using SimClusterTest::SimClusterTest;

  // What Metadata says about the cluster and the topic "t".
  struct Shown {
    std::set<int32_t> brokers;
    std::vector<int32_t> leaders;  // by partition; -1: none
    std::set<int32_t> in_sync;     // in any partition
  };

  Machine& MachineOf(int32_t node) { return *machines_.at(node); }
  void Pass(int64_t seconds) { world_.fabric.RunFor(seconds * kSecond); }
  void Cut(int32_t a, int32_t b) {
    world_.network.CutBoth(MachineOf(a).host(), MachineOf(b).host());
  }

  void SetUp() override {
    ASSERT_NO_FATAL_FAILURE(SimClusterTest::SetUp());
    cluster_.OrderAndWait(cluster::ChangeSettings{.grace_ms = 3'600'000, .balance_paused = true});
    ASSERT_TRUE(RunUntil([&] { return cluster_.Unsettled(true).empty(); }));
    for (size_t i = 0; i < cluster_.size(); ++i) {
      machines_[cluster_.machine(i).node().id().value()] = &cluster_.machine(i);
    }
  }

  // Creates the topic "t", and waits until the first replica of each partition leads it.
  void Place(const std::vector<std::vector<int32_t>>& partitions,
             const broker::TopicSettingsChange& settings = {}) {
    cluster::CreateTopic create{.name = "t", .settings = broker::Apply({}, settings)};
    std::vector<int32_t> preferred;
    for (const std::vector<int32_t>& replicas : partitions) {
      create.replication_factor = static_cast<int32_t>(replicas.size());
      create.partitions.emplace_back(replicas.begin(), replicas.end());
      preferred.push_back(replicas.front());
    }
    cluster_.OrderAndWait(create);
    ASSERT_TRUE(RunUntil([&] { return Settled() && Metadata(1).value().leaders == preferred; }));
  }

  std::shared_ptr<KafkaConnection> Connect(int32_t node) {
    auto connection = std::make_shared<KafkaConnection>(world_, "client");
    connection->Open(*client_network_, MachineOf(node).address());
    return connection;
  }

  // Passes the response to `read`. Returns false if the connection breaks instead.
  template <typename Response, typename Request, typename Read>
  bool Ask(KafkaConnection& connection, const Request& request, int16_t version, Read read) {
    std::optional<bool> answered;
    connection.Send<Response>(request, version, [&](const Response* response) {
      if (response != nullptr) read(*response);
      answered = response != nullptr;
    });
    EXPECT_TRUE(RunUntil([&] { return answered.has_value(); }));
    return answered.value_or(false);
  }

  // Nullopt if the node does not answer. `software` is the client's name in ApiVersions.
  std::optional<Shown> Metadata(int32_t node, std::string_view software = "librdkafka") {
    const auto connection = Connect(node);
    const kafka::ApiVersionsRequest versions{.software = software, .software_version = "1"};
    const int16_t version = software.empty() ? 2 : 3;  // only the later one has a name
    if (!Ask<kafka::ApiVersionsResponse>(*connection, versions, version, [](const auto&) {})) {
      return {};
    }
    std::optional<Shown> shown;
    const kafka::MetadataRequest request{.topics = {{{.name = "t"}}}, .auto_create = false};
    Ask<kafka::MetadataResponse>(*connection, request, 12, [&](const auto& response) {
      shown.emplace();
      for (const auto& broker : response.nodes) shown->brokers.insert(broker.id);
      for (const auto& partition : response.topics.at(0).partitions) {
        shown->leaders.push_back(partition.error == 0 ? partition.leader_id : -1);
        shown->in_sync.insert(partition.in_sync.begin(), partition.in_sync.end());
      }
    });
    return shown;
  }

 private:
  std::unique_ptr<env::Network> client_network_ = world_.network.AddHost("client", world_.fabric);
  std::map<int32_t, Machine*> machines_;  // by node
};

}  // namespace cairn::sim
