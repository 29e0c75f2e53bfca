// CreatePartitions: more partitions for topics that exist.
#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/strings.h"
#include "groups/groups_topic.h"
#include "kafka_rpc/changes.h"
#include "kafka_rpc/handlers.h"
#include "kafka_rpc/topics/assignment.h"
#include "operations/topic_changes.h"

namespace cairn::kafka_rpc {
namespace {

using kafka::CreatePartitionsRequest;
using kafka::CreatePartitionsResponse;
using kafka::ErrorCode;
using kafka::Refusal;

// The same limit as for topics that one request creates.
constexpr size_t kMaxGrownTopics = 1000;
constexpr int16_t kCreatePartitionsRejectsSince = 3;

// The replicas of the new partitions are `assigned`; empty: the cluster chooses.
std::optional<Refusal> ReadNewPartitions(const Services& services, const Call& call,
                                         const CreatePartitionsRequest::Topic& asked,
                                         std::vector<std::vector<NodeId>>& assigned) {
  if (const absl::Status may = groups::CheckMayCreate(asked.name); !may.ok()) {
    return Refusal{ErrorCode::kInvalidTopic, std::string(base::StdView(may.message()))};
  }
  const auto topic = services.node.DescribeTopic(asked.name);
  if (!topic.ok()) return RefusalOfChange(topic.status());
  if (asked.count <= topic->partition_count || asked.count > broker::kMaxPartitionsPerTopic) {
    return Refusal{
        ErrorCode::kInvalidPartitions,
        base::StrCat("the topic has ", topic->partition_count,
                     " partitions; the count can only be increased, up to ",
                     broker::kMaxPartitionsPerTopic, ", so ", asked.count, " is not valid")};
  }
  if (!asked.assignments) return std::nullopt;
  const auto added = static_cast<size_t>(asked.count - topic->partition_count);
  if (asked.assignments->size() != added) {
    return Refusal{ErrorCode::kInvalidReplicaAssignment,
                   base::StrCat("there are ", added, " new partitions, but assignments for ",
                                asked.assignments->size())};
  }
  if (SeesOneBroker(services, call) && std::ranges::all_of(*asked.assignments, [](const auto& one) {
        return NamesOnlyGateway(one.nodes);
      })) {
    return std::nullopt;
  }
  const auto view = services.node.metadata();
  for (const CreatePartitionsRequest::Assignment& one : *asked.assignments) {
    if (auto refusal =
            ReadReplicas(view->metadata, one.nodes, static_cast<size_t>(topic->replication_factor),
                         assigned.emplace_back())) {
      return refusal;
    }
  }
  return std::nullopt;
}

}  // namespace

void Handle(const Services& services, const CallPtr& call, const CreatePartitionsRequest& request) {
  const Reply<CreatePartitionsResponse> reply(call);
  for (const auto& topic : request.topics) reply->response.results.push_back({.name = topic.name});
  const operations::Context context =
      ContextOf(services, *call,
                {.timeout_ms = request.timeout_ms,
                 .validate_only = request.validate_only,
                 .rejects_debt_since = kCreatePartitionsRejectsSince});
  for (size_t i = 0; i < request.topics.size(); ++i) {
    const CreatePartitionsRequest::Topic& topic = request.topics[i];
    auto& row = reply->response.results[i];
    if (i >= kMaxGrownTopics) {
      reply->Refuse(row, {ErrorCode::kRequestTimedOut, "too many topics in one request"});
      continue;
    }
    const auto decode = [&]() -> absl::StatusOr<operations::Alteration> {
      operations::Alteration alteration;
      alteration.change.partition_count = topic.count;
      const auto refusal = ReadNewPartitions(services, *call, topic, alteration.placement);
      if (refusal) return StatusOf(*refusal);
      return alteration;
    };
    operations::AlterTopic(context, topic.name, operations::Alters::kLayout, decode,
                           reply.Part([&services, &row](auto& draft, const auto& grown) {
                             PauseAfterMutation(services, *draft.call,
                                                kCreatePartitionsRejectsSince, grown.status());
                             if (!grown.ok()) draft.Refuse(row, grown.status());
                           }));
  }
}

}  // namespace cairn::kafka_rpc
