// DeleteTopics: by name, or by the id that a topic of that name had when the client looked.
#include <string>

#include "kafka_rpc/handlers.h"
#include "kafka_rpc/throttling.h"

namespace cairn::kafka_rpc {
namespace {

using kafka::DeleteTopicsResponse;
using kafka::ErrorCode;

constexpr int16_t kDeleteTopicsRejectsSince = 5;

void StartDeletion(const Services& services, const Reply<DeleteTopicsResponse>& reply,
                   DeleteTopicsResponse::Topic& row) {
  const bool by_id = !row.name;
  const std::string name(by_id ? services.topic_ids.Names()->Find(row.topic_id) : *row.name);
  if (by_id && name.empty()) {
    row.error = Code(ErrorCode::kUnknownTopicId);
    return;
  }
  if (!reply->call->client().Check(security::Action::kDelete, name)) {
    row.error = Code(ErrorCode::kTopicNotPermitted);  // without revealing the name of an id
    return;
  }
  row.name = reply->Keep(name);
  if (const auto refusal = ChargeMutations(services, *reply->call, kDeleteTopicsRejectsSince,
                                           services.node.PartitionCountOf(name))) {
    row.error = Code(refusal->code);
    row.error_text = reply->Keep(refusal->why);
    return;
  }
  services.node.DeleteTopic(name, reply.Part([&row](auto& draft, const absl::Status& deleted) {
    row.error = Code(CodeOf(deleted));
    if (!deleted.ok()) row.error_text = draft.Keep(std::string(deleted.message()));
  }));
}

}  // namespace

void Handle(const Services& services, const CallPtr& call,
            const kafka::DeleteTopicsRequest& request) {
  const Reply<DeleteTopicsResponse> reply(call);
  auto& rows = reply->response.topics;
  for (const std::string_view name : request.topic_names) rows.push_back({.name = name});
  for (const auto& topic : request.topics)
    rows.push_back({.name = topic.name, .topic_id = topic.topic_id});
  for (auto& row : rows) StartDeletion(services, reply, row);
}

}  // namespace cairn::kafka_rpc
