#include "sim/clients/kafka_client.h"

#include <algorithm>
#include <array>
#include <vector>

#include "base/check.h"
#include "base/strings.h"
#include "broker/internal_topic.h"
#include "kafka_rpc/served.h"
#include "sim/ports/kafka_port.h"
#include "sim/workload.h"

namespace cairn::sim {
namespace {

// The versions that carry the client's software name, and the ids of cluster and topics.
constexpr int16_t kApiVersionsWithName = 3;
constexpr int16_t kMetadataWithIds = 12;
// The last version that names one key.
constexpr int16_t kFindOneCoordinator = 3;

// https://kafka.apache.org/protocol.html#protocol_error_codes marks these as retriable.
constexpr std::array kRetriableErrors = {kafka::ErrorCode::kUnknownTopicOrPartition,
                                         kafka::ErrorCode::kLeaderNotAvailable,
                                         kafka::ErrorCode::kNotLeader,
                                         kafka::ErrorCode::kRequestTimedOut,
                                         kafka::ErrorCode::kCoordinatorLoading,
                                         kafka::ErrorCode::kCoordinatorNotAvailable,
                                         kafka::ErrorCode::kNotCoordinator,
                                         kafka::ErrorCode::kNotEnoughReplicasAfterAppend,
                                         kafka::ErrorCode::kNotEnoughReplicas,
                                         kafka::ErrorCode::kConcurrentTransactions,
                                         kafka::ErrorCode::kUnstableOffsets,
                                         kafka::ErrorCode::kStorageError,
                                         kafka::ErrorCode::kFencedLeaderEpoch,
                                         kafka::ErrorCode::kUnknownLeaderEpoch,
                                         kafka::ErrorCode::kOffsetNotAvailable,
                                         kafka::ErrorCode::kUnknownTopicId};

}  // namespace

std::string GroupInFirstPartition(std::string name) {
  while (broker::kGroupsTopic.PartitionOf(name) != 0)
    name += static_cast<char>('a' + name.size() % 26);
  return name;
}

KafkaClient::KafkaClient(SimCluster& cluster, Workload& workload, std::string name,
                         KafkaRoute route)
    : Client(cluster, workload, std::move(name)),
      route_(route),
      counts_(workload.kafka(route)),
      network_(world_.network.AddHost(name_, world_.fabric)) {
  world_.callers.push_back(name_);
}

void KafkaClient::LeaveNetwork() {
  connection_.reset();
  abandoned_.clear();
  network_.reset();
}

void KafkaClient::ActIn(int64_t low_ms, int64_t high_ms) {
  world_.After(world_.Between(low_ms, high_ms), [self = shared_from_this(), this] {
    if (!workload_.stopped() || !Unfinished().empty()) return Act();
    Disconnect();
  });
}

void KafkaClient::SetTarget(const cluster::Topic& topic, size_t partitions) {
  SetPartition(topic, world_.dice.Below(std::min(partitions, topic.partitions.size())));
}

void KafkaClient::SetPartition(const cluster::Topic& topic, size_t number) {
  target_ = {.topic = topic.name,
             .topic_id = topic.id,
             .partition = static_cast<int32_t>(number),
             .group = topic.group(number)};
  cluster_.history().Know(target_.group, target_.topic, target_.partition);
  leader_epoch_ = kafka::kNoEpoch;
  routed_ = false;
}

bool KafkaClient::SetTarget(std::string_view topic, size_t partitions) {
  const auto view = cluster_.Metadata();
  const cluster::Topic* const known = view == nullptr ? nullptr : view->metadata.FindTopic(topic);
  if (known != nullptr) SetTarget(*known, partitions);
  return known != nullptr;
}

void KafkaClient::NoteLeaderEpoch(int32_t epoch) {
  if (route_ == KafkaRoute::kDirect) leader_epoch_ = std::max(leader_epoch_, epoch);
}

std::string KafkaClient::BootstrapAddress() {
  const std::vector<size_t> machines = cluster_.InService();
  const Machine& machine = cluster_.machine(machines[world_.dice.Below(machines.size())]);
  return route_ == KafkaRoute::kDirect ? machine.address()
                                       : base::StrCat(machine.host(), ":", kGatewayPort);
}

void KafkaClient::Route() {
  routed_ = false;
  if (connection_ != nullptr && !connection_->broken()) return Locate();
  Connect(BootstrapAddress(), &KafkaClient::Locate);
}

void KafkaClient::Reroute() {
  routed_ = false;
  if (world_.Chance(400)) connection_.reset();
}

void KafkaClient::Disconnect() {
  routed_ = false;
  connection_.reset();
}

kafka::ProduceRequest KafkaClient::ProduceRequestOf(const std::string& records,
                                                    int32_t timeout_ms) const {
  kafka::ProduceRequest request{.acks = -1, .timeout_ms = timeout_ms};
  request.topics.push_back(
      {.name = target_.topic,
       .partitions = {{.partition = target_.partition, .records = kafka::Bytes{records}}},
       .topic_id = target_.topic_id});
  return request;
}

void KafkaClient::RouteFailed() {
  Reroute();
  ActIn(50, 400);
}

void KafkaClient::Connect(const std::string& address, void (KafkaClient::*then)()) {
  address_ = address;
  connection_ = std::make_shared<KafkaConnection>(world_, name_);
  connection_->Open(*network_, address);
  // A gateway shows the first of these every node, and the second one broker.
  const kafka::ApiVersionsRequest versions{
      .software = world_.Chance(500) ? "apache-kafka-java" : "librdkafka", .software_version = "1"};
  Send<kafka::ApiVersionsResponse>(versions, kApiVersionsWithName,
                                   [](const kafka::ApiVersionsResponse* /*response*/) {});
  const kafka::MetadataRequest no_topics{.topics = std::vector<kafka::MetadataRequest::Topic>()};
  Send<kafka::MetadataResponse>(
      no_topics, kMetadataWithIds, [this, then](const kafka::MetadataResponse* response) {
        // An operator's mistake may put a node of another cluster at a known address.
        const auto view = cluster_.Metadata();
        if (response != nullptr && view != nullptr &&
            response->cluster_id == view->metadata.cluster_id.ToString()) {
          return (this->*then)();
        }
        last_error_ = base::StrCat("cannot connect to ", address_);
        connection_.reset();
        RouteFailed();
      });
}

void KafkaClient::Locate() {
  const kafka::MetadataRequest request{.topics = {{{.name = target_.topic}}}, .auto_create = false};
  Send<kafka::MetadataResponse>(
      request, kMetadataWithIds, [this](const kafka::MetadataResponse* response) {
        last_error_ = base::StrCat(address_, " names no leader");
        if (response == nullptr) return RouteFailed();
        if (response->topics.size() != 1) return Fail("Metadata does not describe the topic once");
        const kafka::MetadataResponse::Topic& topic = response->topics.front();
        if (topic.error != 0) ExpectRetriable("Metadata", topic.error);
        const auto partition = std::ranges::find(topic.partitions, target_.partition,
                                                 &kafka::MetadataResponse::Partition::partition);
        if (partition == topic.partitions.end() || partition->error != 0) return RouteFailed();
        const auto leader = std::ranges::find(response->nodes, partition->leader_id,
                                              &kafka::MetadataResponse::Node::id);
        if (leader == response->nodes.end()) return Fail("Metadata names an unlisted leader");
        NoteLeaderEpoch(partition->leader_epoch);
        GoTo(leader->host, leader->port);
      });
}

void KafkaClient::LocateCoordinator(std::string_view key, int8_t type) {
  Send<kafka::FindCoordinatorResponse>(kafka::FindCoordinatorRequest{.key = key, .type = type},
                                       kFindOneCoordinator,
                                       [this](const kafka::FindCoordinatorResponse* response) {
                                         if (response != nullptr && response->error == 0)
                                           return GoTo(response->host, response->port);
                                         if (response != nullptr)
                                           ExpectRetriable("FindCoordinator", response->error);
                                         RouteFailed();
                                       });
}

void KafkaClient::GoTo(std::string_view host, int32_t port) {
  const std::string address = base::StrCat(host, ":", port);
  if (route_ == KafkaRoute::kDirect) {
    return address == address_ ? OnRouted() : Connect(address, &KafkaClient::OnRouted);
  }
  if (host != kGatewayHost || port != kGatewayPort) {
    return Fail(base::StrCat("a gateway revealed the address ", address));
  }
  world_.Chance(500) ? OnRouted() : Connect(BootstrapAddress(), &KafkaClient::OnRouted);
}

void KafkaClient::OnRouted() {
  routed_ = true;
  ActIn(0, 1);
}

int16_t KafkaClient::AnyVersion(kafka::ApiKey api) {
  const auto all = kafka_rpc::ServedApis();
  const auto served = std::ranges::find(all, api, &kafka_rpc::ServedApi::key);
  CAIRN_CHECK(served != all.end(), "clients use only APIs that are served");
  return static_cast<int16_t>(world_.Between(served->min_version, served->max_version));
}

void KafkaClient::ExpectRetriable(std::string_view api, int16_t error) {
  last_error_ = base::StrCat(api, " at ", address_, " returned error ", error);
  world_.Note(base::StrCat(name_, ": ", last_error_));
  if (!std::ranges::contains(kRetriableErrors, static_cast<kafka::ErrorCode>(error))) {
    Fail(base::StrCat(last_error_, ", after which clients do not retry"));
  }
}

void KafkaClient::Fail(std::string_view what) {
  world_.Find(base::StrCat(name_, ", ", target_.topic, "/", target_.partition, " (group ",
                           target_.group.value(), "): ", what));
}

}  // namespace cairn::sim
