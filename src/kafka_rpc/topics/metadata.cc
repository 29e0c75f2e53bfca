// Metadata: which nodes and topics there are, and who leads which partition.
#include <algorithm>
#include <deque>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_set.h"
#include "broker/topic.h"
#include "cluster/plan/placement.h"
#include "env/host_port.h"
#include "groups/groups_topic.h"
#include "kafka_rpc/changes.h"
#include "kafka_rpc/handlers.h"
#include "kafka_rpc/topics/replica_list.h"
#include "operations/authorized_operations.h"
#include "operations/topic_changes.h"

namespace cairn::kafka_rpc {
namespace {

using kafka::ErrorCode;
using kafka::MetadataRequest;
using kafka::MetadataResponse;

// Clients ask until a topic has leaders, so an answer without them is no harm.
constexpr int64_t kCreateWaitNs = 500'000'000;
// Topics that one request makes; who asked for more asks again.
constexpr size_t kMaxCreated = 100;

// The topics that a request was to create automatically.
struct Creations {
  std::set<std::string_view> started;  // those that are not there yet will be soon
  std::map<std::string_view, kafka::Refusal> refused;
};

MetadataResponse::Topic Failed(ErrorCode code, const MetadataRequest::Topic& asked) {
  MetadataResponse::Topic topic;
  topic.error = Code(code);
  topic.name = asked.name;
  topic.topic_id = asked.topic_id;
  return topic;
}

// One answer, from one state of the metadata. What the response borrows lives in it.
class MetadataAnswer {
 public:
  MetadataAnswer(const Services& services, const Call& call)
      : services_(services),
        call_(call),
        view_(services.node.metadata()),
        metadata_(view_->metadata),
        one_broker_(SeesOneBroker(services, call)) {}

  const cluster::Topic* Find(const MetadataRequest::Topic& asked) const {
    if (asked.name) return metadata_.FindTopic(*asked.name);
    return metadata_.FindTopic(services_.topic_ids.Names()->Find(asked.topic_id));
  }

  void Fill(const MetadataRequest& request, const Creations& created) {
    AddNodes();
    if (!request.topics || (request.topics->empty() && call_.header().version == 0)) {
      for (const auto& [name, number] : metadata_.topic_names) {
        if (!call_.client().May(operations::kListTopics, name)) continue;
        AddTopic(metadata_.topics.at(number), request);
      }
    } else {
      for (const MetadataRequest::Topic& asked : *request.topics) AddAsked(asked, request, created);
    }
    if (request.with_cluster_operations) {
      response_.cluster_operations =
          AuthorizedOperations(call_.client(), security::AclResource::kCluster, {});
    }
  }

  const MetadataResponse& response() const { return response_; }

 private:
  void AddNodes() {
    for (const auto& [id, node] : metadata_.nodes) {
      if (node.state != cluster::NodeState::kActive &&
          node.state != cluster::NodeState::kDraining) {
        continue;
      }
      if (!services_.node.Answers(id)) continue;
      auto address = env::ParseHostPort(node.description.rpc_address);
      if (!address.ok()) continue;  // it has never said one
      const env::HostPort& kept = addresses_.emplace_back(*std::move(address));
      MetadataResponse::Node& told = response_.nodes.emplace_back();
      told.id = id.value();
      told.host = kept.host;
      told.port = kept.port;
      if (!node.description.rack.empty()) told.rack = node.description.rack;
      listed_.insert(id.value());
    }
    if (services_.gateway != nullptr) AddGateway(*services_.gateway);
    cluster_id_ = metadata_.cluster_id.ToString();
    response_.cluster_id = cluster_id_;
    // Any node carries out what clients ask a controller for.
    const int32_t self = services_.node.id().value();
    if (!response_.nodes.empty()) {
      // A load balancer may lead to any node, and all of them must name the same controller.
      const bool names_self = services_.gateway == nullptr && listed_.contains(self);
      response_.controller_id = names_self ? self : response_.nodes.front().id;
    }
  }

  void AddGateway(const Gateway& gateway) {
    if (one_broker_ && !response_.nodes.empty()) response_.nodes = {{.id = Gateway::kNodeId}};
    for (MetadataResponse::Node& node : response_.nodes) {
      node.host = gateway.advertised.host;
      node.port = gateway.advertised.port;
    }
  }

  int32_t BrokerId(NodeId node) const { return one_broker_ ? Gateway::kNodeId : node.value(); }

  // Tools read the replication factor from the length of the replica list, and Terraform deletes a
  // topic to correct it. So replicas that have no node yet are listed as out of sync, on the nodes
  // that are most likely to get them: unavailable ones first, removed ones last.
  void AddMissingReplicas(const std::vector<NodeId>& replicas, size_t factor,
                          MetadataResponse::Partition& partition) {
    if (replicas.size() >= factor) return;
    if (stand_ins_.empty()) {
      for (const auto& [id, node] : metadata_.nodes) stand_ins_.push_back(id);
      std::ranges::stable_sort(stand_ins_, {}, [this](NodeId id) {
        return std::pair(!metadata_.FindNode(id)->is_member(), listed_.contains(id.value()));
      });
    }
    for (const NodeId node : stand_ins_) {
      if (partition.replicas.size() == factor) break;
      if (!cluster::Contains(replicas, node)) AddReplica(node, partition);
    }
  }

  void AddReplica(NodeId node, MetadataResponse::Partition& partition) const {
    partition.replicas.push_back(BrokerId(node));
    if (!one_broker_ && !listed_.contains(node.value())) partition.offline.push_back(node.value());
  }

  void AddAsked(const MetadataRequest::Topic& asked, const MetadataRequest& request,
                const Creations& created) {
    const cluster::Topic* topic = Find(asked);
    const std::string_view name = topic != nullptr ? topic->name : asked.name.value_or("");
    if (!name.empty() && !call_.Permits(name)) {
      response_.topics.push_back(Failed(ErrorCode::kTopicNotPermitted, asked));
    } else if (topic != nullptr) {
      AddTopic(*topic, request);
    } else if (!asked.name) {
      response_.topics.push_back(Failed(ErrorCode::kUnknownTopicId, asked));
    } else if (!broker::ValidateTopicName(*asked.name).ok()) {
      response_.topics.push_back(Failed(ErrorCode::kInvalidTopic, asked));
    } else if (const auto refusal = created.refused.find(name); refusal != created.refused.end()) {
      call_.NoteRefused(name, refusal->second);
      response_.topics.push_back(Failed(refusal->second.code, asked));
    } else {
      response_.topics.push_back(Failed(created.started.contains(*asked.name)
                                            ? ErrorCode::kLeaderNotAvailable
                                            : ErrorCode::kUnknownTopicOrPartition,
                                        asked));
    }
  }

  void AddTopic(const cluster::Topic& topic, const MetadataRequest& request) {
    MetadataResponse::Topic& told = response_.topics.emplace_back();
    told.name = topic.name;
    told.topic_id = topic.id;
    told.internal = broker::IsInternalName(topic.name);
    if (request.with_topic_operations) {
      told.operations =
          AuthorizedOperations(call_.client(), security::AclResource::kTopic, topic.name);
    }
    told.partitions.reserve(topic.partitions.size());
    const auto factor = static_cast<size_t>(metadata_.ReplicationFactor(topic));
    for (size_t i = 0; i < topic.partitions.size(); ++i) {
      MetadataResponse::Partition& partition = told.partitions.emplace_back();
      partition.partition = static_cast<int32_t>(i);
      const cluster::GroupLeadership leads = services_.node.LeadershipOf(topic.group(i));
      const NodeId leader = listed_.contains(leads.leader.value()) ? leads.leader : NodeId();
      const std::vector<NodeId> lagging =
          services_.node.LaggingReplicas(topic.group(i), leads.leader);
      const std::vector<NodeId> replicas =
          ListedReplicas(topic.partitions[i].replicas, leader, lagging, factor);
      for (const NodeId replica : replicas) {
        AddReplica(replica, partition);
        if (listed_.contains(replica.value()) && !cluster::Contains(lagging, replica)) {
          partition.in_sync.push_back(BrokerId(replica));
        }
      }
      AddMissingReplicas(replicas, factor, partition);
      // Clients of a gateway need no epochs: they come to the same address whoever leads.
      const bool is_direct = services_.gateway == nullptr;
      if (is_direct && leads.term.value() > 0) partition.leader_epoch = leads.term.value();
      if (listed_.contains(leads.leader.value())) {
        partition.leader_id = BrokerId(leads.leader);
      } else {
        partition.error = Code(ErrorCode::kLeaderNotAvailable);
      }
    }
  }

  const Services& services_;
  const Call& call_;
  const std::shared_ptr<const cluster::MetadataView> view_;  // shared with all who read it
  const cluster::Metadata& metadata_;
  const bool one_broker_;
  std::deque<env::HostPort> addresses_;
  std::string cluster_id_;
  absl::flat_hash_set<int32_t> listed_;  // nodes that clients may go to
  std::vector<NodeId> stand_ins_;        // see AddMissingReplicas
  MetadataResponse response_;
};

void Tell(const Services& services, const CallPtr& call, const MetadataRequest& request,
          const Creations& created) {
  MetadataAnswer answer(services, *call);
  answer.Fill(request, created);
  // Clients take an answer without nodes for a cluster that has none, and never ask again.
  if (answer.response().nodes.empty()) {
    return call->Refuse("Metadata was requested before this node joined its cluster");
  }
  call->Answer(answer.response());
}

// Waits for the topics that a request makes. Shared by the callbacks; on the call's loop.
struct AutoCreation {
  CallPtr call;
  MetadataRequest request;
  Creations topics;
  env::Executor::TimerId timer = 0;
  bool told = false;
};

void FinishAutoCreation(const Services& services, const std::shared_ptr<AutoCreation>& creation) {
  if (std::exchange(creation->told, true)) return;
  creation->call->loop().Cancel(creation->timer);
  Tell(services, creation->call, creation->request, creation->topics);
}

Creations TopicsToMake(const Services& services, const Call& call, const MetadataRequest& request) {
  Creations names;
  if (!services.auto_create || !request.auto_create || !request.topics) return names;
  // Until it knows all of them, a node takes none for missing.
  if (absl::IsUnavailable(services.node.DescribeTopic(broker::kDefaultTopic).status()))
    return names;
  const auto view = services.node.metadata();
  for (const MetadataRequest::Topic& asked : *request.topics) {
    if (names.started.size() == kMaxCreated) break;
    if (!asked.name || view->metadata.FindTopic(*asked.name) != nullptr) continue;
    if (!broker::ValidateTopicName(*asked.name).ok() || !groups::CheckMayCreate(*asked.name).ok()) {
      continue;
    }
    const std::string_view name = *asked.name;
    const ClientIdentity& client = call.client();
    if (!client.May(operations::kSeeTopic, name)) continue;
    if (!client.May(operations::kCreateTopic, name)) {
      // Under a policy the topic is only missing, and its consumers wait for it.
      if (client.uses_acls() && !call.Permits(operations::kCreateTopic, name)) {
        names.refused[name] = {.code = ErrorCode::kTopicNotPermitted};
      }
    } else if (const absl::Status room = cluster::CheckPartitionQuotas(view->metadata, name, 1);
               !room.ok()) {
      services.node.tenants().counters().AddRejection(cluster::QuotaKey::kPartitions);
      names.refused[name] = RefusalOfChange(room);
    } else {
      names.started.insert(name);
    }
  }
  return names;
}

}  // namespace

void Handle(const Services& services, const CallPtr& call, MetadataRequest request) {
  auto names = TopicsToMake(services, *call, request);
  if (names.started.empty()) return Tell(services, call, request, names);
  const auto creation = std::make_shared<AutoCreation>();
  creation->call = call;
  creation->request = std::move(request);
  creation->topics = std::move(names);
  creation->timer = call->loop().PostAfter(
      kCreateWaitNs, [&services, creation] { FinishAutoCreation(services, creation); });
  const base::Gather<bool> created(env::On(call->loop(), [&services, creation](bool /*unused*/) {
    FinishAutoCreation(services, creation);
  }));
  operations::Context context = ContextOf(services, *call, {});
  context.commit.timeout_ns = 0;  // clients repeat this request, so waiting ones would pile up
  for (const std::string_view name : creation->topics.started) {
    // The metadata shows whether the topic exists now.
    operations::CreateTopic(
        context, name, operations::EarlierRecords::kNowhere, [] { return operations::NewTopic(); },
        created.Part([](bool /*unused*/, const auto& /*topic*/) {}));
    PauseAfterMutation(services, *call, INT16_MAX, absl::OkStatus());
  }
}

}  // namespace cairn::kafka_rpc
