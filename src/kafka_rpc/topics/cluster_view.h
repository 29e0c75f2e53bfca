// ClusterView: the brokers and partitions as one client is told of them, from one state of the
// metadata. Metadata, DescribeCluster and DescribeTopicPartitions share it. On the call's loop.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/container/flat_hash_set.h"
#include "env/host_port.h"
#include "kafka/messages.h"
#include "kafka_rpc/services.h"

namespace cairn::kafka_rpc {

// True if a client may still take a node that Metadata omits for a coordinator.
bool HasLostBroker(const Services& services);

// What it returns borrows from it.
class ClusterView {
 public:
  using Broker = kafka::MetadataResponse::Node;

  ClusterView(const Services& services, const Call& call);

  const cluster::Metadata& metadata() const { return view_->metadata; }
  std::string_view cluster_id() const { return cluster_id_; }
  // Those that clients may go to. Empty until this node has joined its cluster.
  const std::vector<Broker>& brokers() const { return brokers_; }
  // Any node carries out what clients ask a controller for. -1 without brokers.
  int32_t controller_id() const;
  // The other members, which are dead or do not answer.
  std::vector<Broker> UnavailableBrokers();
  // Those of them that have answered recently. They lead nothing, and are in sync nowhere.
  std::vector<Broker> RecentlyLostBrokers();

  // `row` is empty.
  void DescribePartition(const cluster::Topic& topic, size_t number,
                         kafka::MetadataResponse::Partition& row);

 private:
  // Nullopt for a node that has never had an address.
  std::optional<Broker> BrokerOf(const cluster::NodeInfo& node);
  int32_t BrokerId(NodeId node) const { return one_broker_ ? Gateway::kNodeId : node.value(); }
  void AddReplica(NodeId node, kafka::MetadataResponse::Partition& row) const;
  void AddMissingReplicas(const std::vector<NodeId>& replicas, size_t factor,
                          kafka::MetadataResponse::Partition& row);

  const Services& services_;
  const std::shared_ptr<const cluster::MetadataView> view_;  // shared with all who read it
  const bool one_broker_;
  const std::string cluster_id_;
  std::deque<env::HostPort> addresses_;
  std::vector<Broker> brokers_;
  absl::flat_hash_set<int32_t> listed_;  // the nodes behind brokers_
  std::vector<NodeId> stand_ins_;        // see AddMissingReplicas
};

}  // namespace cairn::kafka_rpc
