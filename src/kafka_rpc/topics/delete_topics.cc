// DeleteTopics: by name, or by the id that a topic of that name had when the client looked.
#include <string>
#include <utility>

#include "kafka_rpc/changes.h"
#include "kafka_rpc/handlers.h"
#include "operations/topic_changes.h"

namespace cairn::kafka_rpc {
namespace {

using kafka::DeleteTopicsResponse;
using kafka::ErrorCode;

constexpr int16_t kDeleteTopicsRejectsSince = 5;

void StartDeletion(const Services& services, const operations::Context& context,
                   const Reply<DeleteTopicsResponse>& reply, DeleteTopicsResponse::Topic& row) {
  const bool by_id = !row.name;
  const std::string name(by_id ? services.topic_ids.Names()->Find(row.topic_id) : *row.name);
  if (by_id && name.empty()) {
    row.error = Code(ErrorCode::kUnknownTopicId);
    return;
  }
  operations::DeleteTopic(
      context, name, reply.Part([&services, &row, name](auto& draft, const absl::Status& deleted) {
        PauseAfterMutation(services, *draft.call, kDeleteTopicsRejectsSince, deleted);
        kafka::Refusal refusal = RefusalOfChange(deleted, ErrorCode::kTopicNotPermitted);
        row.error = Code(refusal.code);
        // A denial must not reveal the name of an id.
        if (refusal.code == ErrorCode::kTopicNotPermitted && !row.name) return;
        row.name = draft.Keep(name);
        if (!deleted.ok()) row.error_text = draft.Keep(std::move(refusal.why));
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
  const operations::Context context = ContextOf(
      services, *call,
      {.timeout_ms = request.timeout_ms, .rejects_debt_since = kDeleteTopicsRejectsSince});
  for (auto& row : rows) StartDeletion(services, context, reply, row);
}

}  // namespace cairn::kafka_rpc
