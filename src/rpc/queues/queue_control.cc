#include "rpc/queues/queue_control.h"

#include <algorithm>
#include <functional>
#include <set>
#include <string>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_join.h"
#include "base/escaped_name.h"
#include "base/status_macros.h"
#include "broker/batch_rules.h"
#include "cairn/v1/queues.pb.h"
#include "cluster/plan/settings/share_settings.h"
#include "groups/share/call_with_retries.h"
#include "groups/share/dead_letters.h"
#include "groups/share/share_calls.h"
#include "operations/group_changes.h"
#include "operations/topic_changes.h"
#include "rpc/groups/group_codec.h"
#include "rpc/queues/redrive.h"
#include "rpc/unary_call.h"

namespace cairn::rpc {
namespace {

// Room for the headers that a letter adds to its job.
constexpr int64_t kLetterHeaderBytes = 4096;

// ---- create ----

struct QueuePlan {
  cluster::ConfigureGroup change;
  std::string dead_letters = {};
  int64_t letter_bytes = 0;
};

absl::Status PlanDeadLetters(const cluster::GroupSettings& present,
                             const v1::CreateQueueRequest& request, QueuePlan& plan) {
  cluster::GroupSettings asked;
  for (const auto& one : request.settings()) asked[one.first] = base::Trim(one.second);
  if (IsSet(asked, cluster::kDeadLetterTopic) ||
      absl::EqualsIgnoreCase(TextOf(asked, cluster::kQueueDiscards), "true")) {
    plan.dead_letters = TextOf(asked, cluster::kDeadLetterTopic);
  } else {
    plan.dead_letters = TextOf(present, cluster::kDeadLetterTopic);
    if (plan.dead_letters.empty()) plan.dead_letters = request.group() + "-dead-letters";
    if (!broker::ValidateTopicName(plan.dead_letters).ok()) {
      return absl::InvalidArgumentError(
          "the queue's name cannot be part of a topic name; specify its dead-letter topic");
    }
  }
  asked[std::string(cluster::kDeadLetterTopic.name)] = plan.dead_letters;
  if (!plan.dead_letters.empty() && !IsSet(present, cluster::kDeadLetterCopies))
    asked.emplace(cluster::kDeadLetterCopies.name, "true");
  plan.change.settings.insert(asked.begin(), asked.end());
  return absl::OkStatus();
}

absl::StatusOr<QueuePlan> PlanQueue(const ServiceContext& context, const CallReport& report,
                                    const v1::CreateQueueRequest& request) {
  const std::string group = base::UnescapeName(request.group());
  QueuePlan plan{.change = {.group = base::EscapeName(group)}};
  const std::set<std::string> topics(request.topics().begin(), request.topics().end());
  if (topics.empty() || topics.contains(""))
    return absl::InvalidArgumentError("`topics` must name at least one topic");
  for (const std::string& name : topics) {
    CAIRN_RETURN_IF_ERROR(report.Require(operations::kUseTopicInGroup, {.name = name}));
    CAIRN_ASSIGN_OR_RETURN(const broker::TopicInfo topic, context.broker.DescribeTopic(name));
    // Kafka clients may send larger records than others.
    const uint64_t job_bytes = broker::BatchRulesOf(topic.settings).kafka_limits.max_record_bytes;
    plan.letter_bytes = std::clamp(static_cast<int64_t>(job_bytes) + kLetterHeaderBytes,
                                   plan.letter_bytes, broker::kMaxTopicBatchBytes);
  }
  const auto present =
      cluster::SettingsOfGroup(context.node.metadata()->metadata.group_settings, group);
  const std::string list = absl::StrJoin(topics, ",");
  if (const std::string declared = TextOf(present, cluster::kQueueTopics);
      !declared.empty() && declared != list) {
    return absl::AlreadyExistsError(
        "the queue is declared on other topics; `cairn queue set --topics` changes them");
  }
  plan.change.settings[std::string(cluster::kQueueTopics.name)] = list;
  CAIRN_RETURN_IF_ERROR(PlanDeadLetters(present, request, plan));
  return plan;
}

void ProvideDeadLetterTopic(const operations::Context& context, const QueuePlan& plan,
                            absl::AnyInvocable<void(absl::Status)> done) {
  if (plan.dead_letters.empty()) return done(absl::OkStatus());
  const auto view = context.node.metadata();
  if (const cluster::Topic* const topic = view->metadata.FindTopic(plan.dead_letters)) {
    const absl::Status usable = groups::CheckAcceptsDeadLetters(topic);
    return done(usable.ok()
                    ? usable
                    : absl::FailedPreconditionError(base::StrCat(
                          plan.dead_letters, " cannot take dead letters: ", usable.message())));
  }
  operations::NewTopic topic{.partition_count = 1};
  topic.settings.retention_ms = topic.settings.retention_bytes = -1;
  topic.settings.max_record_bytes = plan.letter_bytes;
  topic.settings.max_batch_bytes =
      std::max(plan.letter_bytes, broker::TopicSettings().max_batch_bytes);
  topic.settings.kept[std::string(cluster::kAcceptsDeadLetters)] = "true";
  operations::CreateTopic(
      context, plan.dead_letters, operations::EarlierRecords::kNowhere, [&topic] { return topic; },
      [then = std::move(done)](const absl::StatusOr<broker::TopicInfo>& made) mutable {
        then(absl::IsAlreadyExists(made.status()) ? absl::OkStatus() : made.status());
      });
}

// A dry run comes first, so that a rejected request leaves no topic behind.
void CreateQueue(const ServiceContext& context, UnaryCall* call,
                 const v1::CreateQueueRequest* request, v1::CreateQueueResponse* response) {
  const auto planned = PlanQueue(context, call->report(), *request);
  if (!planned.ok()) return call->End(planned.status());
  response->set_dead_letter_topic(planned->dead_letters);
  groups::Coordinators& coordinators = context.groups.coordinators();
  const auto declare = [&coordinators, call, change = planned->change](const absl::Status& status) {
    if (!status.ok()) return call->End(status);
    operations::ConfigureGroup(call->report().ForChange(), coordinators, change,
                               EndWithStatus(call));
  };
  operations::Context trial = call->report().ForChange();
  trial.commit.dry_run = true;
  operations::ConfigureGroup(trial, coordinators, planned->change,
                             [call, declare, plan = *planned](const absl::Status& status) {
                               status.ok() ? ProvideDeadLetterTopic(call->report().ForChange(),
                                                                    plan, declare)
                                           : call->End(status);
                             });
}

// ---- existing queues ----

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
