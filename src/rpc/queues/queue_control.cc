#include "rpc/queues/queue_control.h"

#include <algorithm>
#include <functional>
#include <string>
#include <utility>

#include "base/escaped_name.h"
#include "cairn/v1/queues.pb.h"
#include "cluster/plan/settings/share_settings.h"
#include "groups/share/call_with_retries.h"
#include "groups/share/share_calls.h"
#include "operations/group_changes.h"
#include "rpc/groups/group_codec.h"
#include "rpc/queues/queue_creation.h"
#include "rpc/queues/redrive.h"
#include "rpc/unary_call.h"

namespace cairn::rpc {
namespace {

// Ends the call if there is no such queue.
void WithQueue(const ServiceContext& context, UnaryCall* call, const std::string& field,
               absl::AnyInvocable<void(const groups::QueueReport&)> then) {
  const std::string group = base::UnescapeName(field);
  CallWithRetries(context.groups.coordinators(), groups::DescribeCall{group},
                  [call, group, use = std::move(then)](
                      const absl::StatusOr<groups::DescribeAnswer>& answer) mutable {
                    if (!answer.ok()) return call->End(answer.status());
                    if (answer->queue) return use(*answer->queue);
                    call->End(answer->state == "Dead"
                                  ? groups::StatusOf(groups::ErrorCode::kUnknownGroup, group)
                                  : groups::OtherGroupType(group));
                  });
}

// As WithQueue, after the queue has started the partitions that were just added to its topics.
void WithAllPartitions(const ServiceContext& context, UnaryCall* call, const std::string& field,
                       const std::function<void(const groups::QueueReport&)>& then) {
  const auto describe = [&context, call, field, then](const auto& started) {
    started.ok() ? WithQueue(context, call, field, then) : call->End(started.status());
  };
  WithQueue(
      context, call, field, [&context, field, describe](const groups::QueueReport& /*queue*/) {
        CallWithRetries(context.groups.coordinators(),
                        groups::QueueControlCall{base::UnescapeName(field),
                                                 groups::QueueControlCall::Action::kApplySettings},
                        describe);
      });
}

void PauseQueue(const ServiceContext& context, UnaryCall* call,
                const v1::PauseQueueRequest* request, v1::PauseQueueResponse* /*response*/) {
  cluster::ConfigureGroup change{.group = base::EscapeName(base::UnescapeName(request->group()))};
  auto& value = change.settings[std::string(cluster::kQueuePaused.name)];
  if (!request->resume()) value = "true";
  WithQueue(context, call, request->group(),
            [&context, call, change](const groups::QueueReport& /*queue*/) {
              operations::ConfigureGroup(call->report().ForChange(), context.groups.coordinators(),
                                         change, EndWithStatus(call));
            });
}

void PurgeQueue(const ServiceContext& context, UnaryCall* call,
                const v1::PurgeQueueRequest* request, v1::PurgeQueueResponse* response) {
  const auto purge = [&context, call, request, response](
                         std::vector<groups::QueuePartition> partitions,
                         const absl::StatusOr<std::vector<groups::FoundOffset>>& logs) {
    if (!logs.ok()) return call->End(logs.status());
    groups::QueueControlCall control{base::UnescapeName(request->group()),
                                     groups::QueueControlCall::Action::kPurge};
    for (size_t i = 0; i < partitions.size(); ++i) {
      groups::QueuePartition& one = partitions[i];
      groups::LogRange range = logs->at(i).range();
      // An open transaction may commit its jobs after the purge.
      const int64_t end = std::max(range.last_stable.value_or(range.end), one.next);
      range.readable_end = std::min(range.readable_end.value_or(range.end), end);

      one.SetRange(range);
      response->set_jobs(response->jobs() + static_cast<uint64_t>(one.lag));
      if (end > 0) control.parts.push_back({{one.topic, one.topic_id, one.partition}, {{0, end}}});
    }
    if (request->dry_run()) return call->End(absl::OkStatus());
    CallWithRetries(context.groups.coordinators(), std::move(control),
                    [call](const auto& answer) { call->End(answer.status()); });
  };
  WithAllPartitions(
      context, call, request->group(), [&context, call, purge](const groups::QueueReport& queue) {
        std::vector<groups::FindOffsetsCall::Place> places;
        for (const groups::QueuePartition& one : queue.partitions) {
          absl::Status may =
              call->report().Require(operations::kUseTopicInGroup, {.name = one.topic});
          if (!may.ok()) return call->End(std::move(may));
          places.push_back({one.topic, one.partition});
        }
        context.groups.FindOffsets(places, -1, std::bind_front(purge, queue.partitions));
      });
}

void RedriveQueue(const ServiceContext& context, UnaryCall* call, const v1::RedriveRequest* request,
                  v1::RedriveResponse* response) {
  const auto start = [&context, call, request, response](const groups::QueueReport& queue) {
    StartRedrive(context, *call, queue, *request, *response);
  };
  // The first step suffices to start the partitions of a topic that was just created again.
  if (request->has_cursor()) return WithQueue(context, call, request->group(), start);
  WithAllPartitions(context, call, request->group(), start);
}

template <typename Request, typename Response>
void AddQueueControl(Methods& methods, const ServiceContext& context, std::string_view path,
                     const operations::Operation& operation,
                     void (*run)(const ServiceContext&, UnaryCall*, const Request*, Response*)) {
  AddUnaryFunction<Request, Response>(
      methods, context, path, operation,
      [&context, &operation, run](UnaryCall* call, const Request* request, Response* response) {
        const std::string group = base::UnescapeName(request->group());
        operations::Target target{.name = group};
        if constexpr (requires { &Request::dry_run; }) target.dry_run = request->dry_run();
        if (!call->May(operation, target) || !call->HasCaughtUp(context.node)) return;
        absl::Status valid = CheckGroupName(request->group());
        valid.Update(Require(context.node.metadata()->metadata, cluster::feature::kManagedQueues));
        valid.ok() ? run(context, call, request, response) : call->End(valid);
      });
}

}  // namespace

void AddQueueControlMethods(Methods& methods, const ServiceContext& context) {
  AddQueueControl(methods, context, "/cairn.v1.Queues/Create", operations::kAlterGroupConfigs,
                  CreateQueue);
  AddQueueControl(methods, context, "/cairn.v1.Queues/Pause", operations::kAlterGroupConfigs,
                  PauseQueue);
  AddQueueControl(methods, context, "/cairn.v1.Queues/Purge", operations::kPurgeQueue, PurgeQueue);
  AddQueueControl(methods, context, "/cairn.v1.Queues/Redrive", operations::kRedriveQueue,
                  RedriveQueue);
}

}  // namespace cairn::rpc
