// KafkaClient: the base of the simulated clients that use the Kafka protocol.
//
// A client has its own host and one connection. It bootstraps from a random machine and finds the
// broker that it needs from the responses, as real clients do. Each request has a random version
// among those that the node serves.
#pragma once

#include <cstdint>
#include <deque>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "base/uuid.h"
#include "kafka/error_code.h"
#include "sim/client.h"
#include "sim/clients/kafka_batches.h"
#include "sim/clients/kafka_connection.h"
#include "sim/clients/kafka_counts.h"

namespace cairn::sim {

// Extends the name until the group is in the first partition of `__groups`. Most runs have no
// other.
std::string GroupInFirstPartition(std::string name);

class KafkaClient : public Client {
 public:
  KafkaClient(SimCluster& cluster, Workload& workload, std::string name, KafkaRoute route);

  void LeaveNetwork() override;

 protected:
  struct TopicPartition {
    std::string topic;
    base::Uuid topic_id;
    int32_t partition = 0;
    GroupId group;
  };

  // Calls Act in `low_ms` to `high_ms`. Unlike Again, it does so after the workload has stopped,
  // until nothing is unfinished.
  void ActIn(int64_t low_ms, int64_t high_ms);

  // Makes a random one of the first `partitions` partitions of `topic` the target.
  void SetTarget(const cluster::Topic& topic, size_t partitions);
  // The same for a topic by name. False while no node knows the topic.
  bool SetTarget(std::string_view topic, size_t partitions = SIZE_MAX);
  void SetPartition(const cluster::Topic& topic, size_t number);
  const TopicPartition& target() const { return target_; }
  // The highest leader epoch of the target that this client has seen; kNoEpoch through a gateway.
  int32_t leader_epoch() const { return leader_epoch_; }
  void NoteLeaderEpoch(int32_t epoch);

  // Whether the connection leads to the broker that was located last.
  bool routed() const { return routed_ && !connection_->broken(); }
  // Locates the broker and connects to it. Calls Act afterwards, also after a failure.
  void Route();
  // The broker is located again before the next request, often from another node.
  void Reroute();
  // Asks for the broker, and ends in GoTo or RouteFailed. By default, for the target's leader.
  virtual void Locate();
  void GoTo(std::string_view host, int32_t port);
  void RouteFailed();
  // The next request goes to a random node.
  void Disconnect();
  const std::string& address() const { return address_; }  // of the connection

  // As KafkaConnection::Send. Only while routed, or from Locate.
  template <typename Response, typename Request, typename Done>
  void Send(const Request& request, Done done) {
    Send<Response>(request, AnyVersion(Request::kApi), std::move(done));
  }
  template <typename Response, typename Request, typename Done>
  void Send(const Request& request, int16_t version, Done done) {
    connection_->Send<Response>(request, version, std::move(done));
  }

  // A Produce request for the target. It borrows `records`.
  kafka::ProduceRequest ProduceRequestOf(const std::string& records, int32_t timeout_ms) const;
  template <typename Done>
  void SendBatch(const log::Batch& batch, int32_t timeout_ms, Done done) {
    const std::string records = EncodeKafkaBatch(batch);
    Send<kafka::ProduceResponse>(ProduceRequestOf(records, timeout_ms), std::move(done));
  }

  // The client gives up its connection, on which the request arrives after `delay_ms`.
  template <typename Request>
  void SendLate(const Request& request, int16_t version, int64_t delay_ms) {
    constexpr size_t kMaxAbandoned = 16;
    connection_->SendLate(request, version, delay_ms);
    if (abandoned_.size() == kMaxAbandoned) abandoned_.pop_front();
    abandoned_.push_back(std::exchange(connection_, nullptr));
    routed_ = false;
  }
  // Asks for the coordinator of a group (type 0) or a transactional id (type 1); for Locate.
  void LocateCoordinator(std::string_view key, int8_t type);

  // Notes an error. It is a finding if real clients would not retry after it.
  void ExpectRetriable(std::string_view api, int16_t error);
  // Records a finding about the target.
  void Fail(std::string_view what);
  // The last error, for Unfinished.
  const std::string& last_error() const { return last_error_; }
  KafkaCounts& counts() const { return counts_; }
  int16_t AnyVersion(kafka::ApiKey api);

 private:
  std::string BootstrapAddress();
  // Connects, and calls `then` if the node belongs to the simulated cluster.
  void Connect(const std::string& address, void (KafkaClient::*then)());
  void OnRouted();

  const KafkaRoute route_;
  KafkaCounts& counts_;
  std::unique_ptr<env::Network> network_;
  std::shared_ptr<KafkaConnection> connection_;  // shared with its callbacks while they run
  std::deque<std::shared_ptr<KafkaConnection>> abandoned_;
  std::string address_;  // of the connection
  bool routed_ = false;
  TopicPartition target_;
  int32_t leader_epoch_ = kafka::kNoEpoch;
  std::string last_error_;
};

// An idempotent producer with several requests in flight, which checks the order of its batches.
std::shared_ptr<Client> NewKafkaProducer(SimCluster& cluster, Workload& workload, std::string name,
                                         KafkaRoute route);
// The same for the compacted topic, with keys of its own.
std::shared_ptr<Client> NewKafkaTableWriter(SimCluster& cluster, Workload& workload,
                                            std::string name, KafkaRoute route);
// Follows partitions, and expects each batch exactly once.
std::shared_ptr<Client> NewKafkaConsumer(SimCluster& cluster, Workload& workload, std::string name,
                                         KafkaRoute route);
// The same for a client that names its rack, and follows the leader's advice where to read.
std::shared_ptr<Client> NewKafkaRackConsumer(SimCluster& cluster, Workload& workload,
                                             std::string name, std::string rack);
// Reads the compacted topic from its start, and expects the last value of each key.
std::shared_ptr<Client> NewKafkaTableReader(SimCluster& cluster, Workload& workload,
                                            std::string name, KafkaRoute route);
// Reads committed records of the ledger.
std::shared_ptr<Client> NewKafkaLedgerReader(SimCluster& cluster, Workload& workload,
                                             std::string name, KafkaRoute route);
// Moves money between its accounts in transactions, with or without KIP-890.
std::shared_ptr<Client> NewKafkaTeller(SimCluster& cluster, Workload& workload, std::string name,
                                       KafkaRoute route, bool bumps_epoch);
// Asks random nodes for all topics. None may be missing or shorter than it was before the node
// started, unless it was deleted.
std::shared_ptr<Client> NewKafkaTopicWatcher(SimCluster& cluster, Workload& workload,
                                             std::string name);
// Commits the offsets of a consumer group, and reads them back.
std::shared_ptr<Client> NewKafkaCommitter(SimCluster& cluster, Workload& workload, std::string name,
                                          KafkaRoute route);

}  // namespace cairn::sim
