#include "kafka_rpc/topics/cluster_view.h"

#include <algorithm>
#include <utility>

#include "cluster/plan/placement.h"
#include "kafka_rpc/reply.h"
#include "kafka_rpc/topics/replica_list.h"

namespace cairn::kafka_rpc {

bool HasLostBroker(const Services& services) {
  // librdkafka remembers a coordinator for 15 minutes by default.
  constexpr int64_t kRememberedMs = 1'200'000;
  const int64_t running_ms = services.node.gate().running_ms();
  const int64_t now_ms = services.clock.WallMs();
  const auto view = services.node.metadata();
  return std::ranges::any_of(view->metadata.nodes, [&](const auto& entry) {
    const cluster::NodeInfo& node = entry.second;
    if (!node.is_member()) return now_ms - node.state_since_ms < kRememberedMs;
    // It may have lost all nodes at once, and then drops them as well.
    const bool has_restarted = node.id == services.node.id() && running_ms < kRememberedMs &&
                               node.state_since_ms < now_ms - running_ms;
    if (has_restarted) return true;
    return !node.holds_name() || !services.node.Answers(node.id);
  });
}

ClusterView::ClusterView(const Services& services, const Call& call)
    : services_(services),
      view_(services.node.metadata()),
      one_broker_(SeesOneBroker(services, call)),
      cluster_id_(view_->metadata.cluster_id.ToString()) {
  for (const auto& [id, node] : metadata().nodes) {
    if (!node.holds_name() || !services.node.Answers(id)) continue;
    if (const std::optional<Broker> broker = BrokerOf(node)) {
      brokers_.push_back(*broker);
      listed_.insert(id.value());
    }
  }
  if (one_broker_ && !brokers_.empty()) {
    const env::HostPort& gateway = services.gateway->advertised;
    brokers_ = {{.id = Gateway::kNodeId, .host = gateway.host, .port = gateway.port}};
  }
}

std::optional<ClusterView::Broker> ClusterView::BrokerOf(const cluster::NodeInfo& node) {
  auto address = env::ParseHostPort(services_.node.AddressOf(node.id));
  if (!address.ok()) return std::nullopt;
  const env::HostPort& kept = services_.gateway != nullptr
                                  ? services_.gateway->advertised
                                  : addresses_.emplace_back(*std::move(address));
  Broker broker{.id = node.id.value(), .host = kept.host, .port = kept.port};
  if (!node.description.rack.empty()) broker.rack = node.description.rack;
  return broker;
}

int32_t ClusterView::controller_id() const {
  if (brokers_.empty()) return -1;
  // A load balancer may lead to any node, and all of them must name the same controller.
  const int32_t self = services_.node.id().value();
  return services_.gateway == nullptr && listed_.contains(self) ? self : brokers_.front().id;
}

std::vector<ClusterView::Broker> ClusterView::UnavailableBrokers() {
  std::vector<Broker> unavailable;
  if (one_broker_) return unavailable;
  for (const auto& [id, node] : metadata().nodes) {
    if (!node.is_member() || listed_.contains(id.value())) continue;
    if (const std::optional<Broker> broker = BrokerOf(node)) unavailable.push_back(*broker);
  }
  return unavailable;
}

std::vector<ClusterView::Broker> ClusterView::RecentlyLostBrokers() {
  std::vector<Broker> lost = UnavailableBrokers();
  std::erase_if(lost, [this](const Broker& broker) {
    const NodeId id(broker.id);
    // The successor of a replaced node may have its address.
    return !metadata().FindNode(id)->holds_name() || !services_.node.AnsweredRecently(id);
  });
  return lost;
}

void ClusterView::DescribePartition(const cluster::Topic& topic, size_t number,
                                    kafka::MetadataResponse::Partition& row) {
  row.partition = static_cast<int32_t>(number);
  const auto factor = static_cast<size_t>(metadata().ReplicationFactor(topic));
  const cluster::GroupLeadership leads = services_.node.LeadershipOf(topic.group(number));
  const bool is_led = listed_.contains(leads.leader.value());
  const std::vector<NodeId> lagging =
      services_.node.LaggingReplicas(topic.group(number), leads.leader);
  const std::vector<NodeId> replicas = ListedReplicas(
      topic.partitions[number].replicas, is_led ? leads.leader : NodeId(), lagging, factor);
  for (const NodeId replica : replicas) {
    AddReplica(replica, row);
    if (listed_.contains(replica.value()) && !cluster::Contains(lagging, replica)) {
      row.in_sync.push_back(BrokerId(replica));
    }
  }
  AddMissingReplicas(replicas, factor, row);
  // Clients of a gateway need the epoch, too: it tells them that a topic was created again.
  if (leads.term.value() > 0) row.leader_epoch = leads.term.value();
  if (is_led) {
    row.leader_id = BrokerId(leads.leader);
  } else {
    row.error = Code(kafka::ErrorCode::kLeaderNotAvailable);
  }
}

void ClusterView::AddReplica(NodeId node, kafka::MetadataResponse::Partition& row) const {
  row.replicas.push_back(BrokerId(node));
  if (!one_broker_ && !listed_.contains(node.value())) row.offline.push_back(node.value());
}

// Tools read the replication factor from the length of the replica list, and Terraform deletes a
// topic to correct it. So replicas that have no node yet are listed as out of sync, on the nodes
// that are most likely to get them: unavailable ones first, removed ones last.
void ClusterView::AddMissingReplicas(const std::vector<NodeId>& replicas, size_t factor,
                                     kafka::MetadataResponse::Partition& row) {
  if (replicas.size() >= factor) return;
  if (stand_ins_.empty()) {
    for (const auto& [id, node] : metadata().nodes) stand_ins_.push_back(id);
    std::ranges::stable_sort(stand_ins_, {}, [this](NodeId id) {
      return std::pair(!metadata().FindNode(id)->is_member(), listed_.contains(id.value()));
    });
  }
  for (const NodeId node : stand_ins_) {
    if (row.replicas.size() == factor) break;
    if (!cluster::Contains(replicas, node)) AddReplica(node, row);
  }
}

}  // namespace cairn::kafka_rpc
