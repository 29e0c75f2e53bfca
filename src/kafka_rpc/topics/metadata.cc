// Metadata: which nodes and topics there are, and who leads which partition.
#include <algorithm>
#include <iterator>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "broker/topic.h"
#include "groups/groups_topic.h"
#include "kafka_rpc/changes.h"
#include "kafka_rpc/handlers.h"
#include "kafka_rpc/topics/cluster_view.h"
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

// True for the internal topics of Apache Kafka. Producers must not wait for these.
bool NeverExists(std::string_view name) {
  return !groups::CheckMayCreate(name).ok() && !broker::IsInternalName(name);
}

// One answer, from one state of the metadata. What the response borrows lives in it.
class MetadataAnswer {
 public:
  MetadataAnswer(const Services& services, const Call& call)
      : services_(services),
        call_(call),
        cluster_(services, call),
        metadata_(cluster_.metadata()) {}

  const cluster::Topic* Find(const MetadataRequest::Topic& asked) const {
    if (asked.name) return metadata_.FindTopic(*asked.name);
    return metadata_.FindTopic(services_.topic_ids.Names()->Find(asked.topic_id));
  }

  void Fill(const MetadataRequest& request, const Creations& created) {
    response_.nodes = cluster_.brokers();
    // librdkafka notices that a coordinator is gone only by its failed attempts to connect.
    if (call_.may_be_librdkafka()) {
      std::ranges::copy(cluster_.RecentlyLostBrokers(), std::back_inserter(response_.nodes));
    }
    response_.cluster_id = cluster_.cluster_id();
    response_.controller_id = cluster_.controller_id();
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
    } else if (!broker::ValidateTopicName(name).ok() ||
               (request.auto_create && NeverExists(name))) {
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
    MetadataResponse::Topic& result = response_.topics.emplace_back();
    result.name = topic.name;
    result.topic_id = topic.id;
    result.internal = broker::IsInternalName(topic.name);
    if (request.with_topic_operations) {
      result.operations =
          AuthorizedOperations(call_.client(), security::AclResource::kTopic, topic.name);
    }
    result.partitions.resize(topic.partitions.size());
    for (size_t i = 0; i < topic.partitions.size(); ++i) {
      cluster_.DescribePartition(topic, i, result.partitions[i]);
    }
  }

  const Services& services_;
  const Call& call_;
  ClusterView cluster_;
  const cluster::Metadata& metadata_;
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
  bool result = false;
};

void FinishAutoCreation(const Services& services, const std::shared_ptr<AutoCreation>& creation) {
  if (std::exchange(creation->result, true)) return;
  creation->call->loop().Cancel(creation->timer);
  Tell(services, creation->call, creation->request, creation->topics);
}

Creations TopicsToMake(const Services& services, const Call& call, const MetadataRequest& request) {
  Creations names;
  if (!services.auto_create || !request.auto_create || !request.topics) return names;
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
