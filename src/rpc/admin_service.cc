#include "rpc/admin_service.h"

#include <algorithm>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "base/error_info.h"
#include "base/strings.h"
#include "groups/groups_topic.h"
#include "rpc/admin/delete_records.h"
#include "rpc/admin/log_ranges.h"
#include "rpc/admin/restore_topic.h"
#include "rpc/cluster_codec.h"
#include "rpc/consume_call.h"
#include "rpc/topic_codec.h"
#include "rpc/unary_call.h"

namespace cairn::rpc {
namespace {

// Answers a request whose result is a topic.
template <typename Response>
auto AnswerWithTopic(UnaryCall* call, Response* response) {
  return [call, response](absl::StatusOr<broker::TopicInfo> topic) {
    if (topic.ok()) WriteTopic(*topic, *response->mutable_topic());
    call->End(topic.status());
  };
}

// Fills in the log's range for a row of DescribeTopic. Reading at the end costs no disk access, and
// returns the error of a partition that does not serve. An unknown end is an error, too: clients
// would take the log for empty.
absl::Status DescribePartition(broker::Partition& partition, v1::Partition& to) {
  absl::Status status =
      partition.ReadNow(partition.high_watermark(), 1, broker::ReadSource::kMemory).status();
  if (status.ok()) status = partition.Find(broker::LogPlace::End()).status();
  if (status.ok()) status = partition.Find(broker::LogPlace::Start()).status();
  // Read the offsets after the checks, so that the checks hold for them.
  to.set_log_start(partition.log_start().value());
  to.set_high_watermark(partition.high_watermark().value());
  if (const broker::LogEnds ends = partition.ends(); ends.last_stable < ends.high_watermark) {
    to.set_last_stable_offset(std::min(ends.last_stable.value(), to.high_watermark()));
  }
  if (!status.ok()) to.set_error(std::string(base::StdView(status.message())));
  return status;
}

// Ends `call`. The leaders report the offsets of partitions that are read on other nodes.
void DescribePartitions(const ServiceContext& context, UnaryCall* call,
                        v1::DescribeTopicResponse* response) {
  v1::Topic& topic = *response->mutable_topic();
  for (int32_t i = 0; i < topic.partition_count(); ++i) {
    topic.add_partitions()->set_partition(i);
  }
  // Write the leaders first: a node that is named as leader must then know the end.
  WriteLeaders(context.node, *response);
  const v1::CleanupPolicy policy = topic.settings().cleanup_policy();
  const bool compacted =
      policy == v1::CLEANUP_POLICY_COMPACT || policy == v1::CLEANUP_POLICY_COMPACT_AND_DELETE;
  std::set<TopicPartition> elsewhere;
  for (v1::Partition& row : *topic.mutable_partitions()) {
    auto partition = context.broker.FindPartition(topic.name(), PartitionId(row.partition()));
    if (!partition.ok()) return call->End(partition.status());  // deleted meanwhile
    const auto error = base::GetErrorInfo(DescribePartition(**partition, row));
    const bool remote = compacted || std::ranges::count(row.replicas(), response->node()) == 0;
    if (remote && error && error->reason == base::reason::kNotLeader) {
      elsewhere.emplace(topic.name(), row.partition());
    }
  }
  FetchLogRanges(context.node, elsewhere, [call, &topic](const LogRanges& ranges) {
    for (const auto& [name, range] : ranges) {
      v1::Partition& row = *topic.mutable_partitions(name.second);
      row.set_log_start(static_cast<uint64_t>(range.start));
      row.set_high_watermark(static_cast<uint64_t>(range.end));
      row.clear_last_stable_offset();
      if (range.last_stable && *range.last_stable < range.end)
        row.set_last_stable_offset(static_cast<uint64_t>(*range.last_stable));
      row.clear_error();
    }
    call->End(absl::OkStatus());
  });
}

// ACL rules have one operation for a topic's partitions, and one for its settings.
bool MayAlter(const ServiceContext& context, UnaryCall& call,
              const v1::AlterTopicRequest& request) {
  const bool has_acls = context.security.uses_acls();
  const bool places = request.has_partition_count() || request.has_replication_factor();
  if (has_acls && places && !call.MayUse(security::Action::kAlter, request.name())) return false;
  v1::AlterTopicRequest rest = request;
  rest.clear_name();
  rest.clear_partition_count();
  rest.clear_replication_factor();
  if (rest.settings().ByteSizeLong() == 0) rest.clear_settings();
  if (has_acls && places && rest.ByteSizeLong() == 0) return true;
  return call.MayUse(security::Action::kAlter, request.name(),
                     security::AclOperation::kAlterConfigs);
}

// The caller's next change of topics waits until the debt is paid (call_throttle.h).
void ChargeMutations(const ServiceContext& context, UnaryCall& call, int32_t partitions) {
  context.node.tenants().client_quotas().Charge(
      cluster::QuotaKey::kControllerMutationRate,
      {.user = call.report().guard().Subject(), .principals = call.report().guard().principals()},
      std::clamp(partitions, 1, broker::kMaxPartitionsPerTopic));
}

}  // namespace

void AdminService::AddTo(MethodTable& methods) {
  const auto add = [&](std::string_view path, auto run) {
    AddUnary(methods, context_, path, this, run);
  };
  add("/cairn.v1.Admin/CreateTopic", &AdminService::CreateTopic);
  add("/cairn.v1.Admin/ListTopics", &AdminService::ListTopics);
  add("/cairn.v1.Admin/DescribeTopic", &AdminService::DescribeTopic);
  add("/cairn.v1.Admin/AlterTopic", &AdminService::AlterTopic);
  add("/cairn.v1.Admin/DeleteTopic", &AdminService::DeleteTopic);
  add("/cairn.v1.Admin/DeleteRecords", &AdminService::DeleteRecords);
  add("/cairn.v1.Admin/AllocateProducerId", &AdminService::AllocateProducerId);
  add("/cairn.v1.Admin/DescribeCluster", &AdminService::DescribeCluster);
  add("/cairn.v1.Admin/ExplainCluster", &AdminService::ExplainCluster);
  add("/cairn.v1.Admin/TransferLeadership", &AdminService::TransferLeadership);
  add("/cairn.v1.Admin/DrainNode", &AdminService::DrainNode);
  add("/cairn.v1.Admin/ResumeNode", &AdminService::ResumeNode);
  add("/cairn.v1.Admin/RemoveNode", &AdminService::RemoveNode);
  add("/cairn.v1.Admin/ConfirmClock", &AdminService::ConfirmClock);
  add("/cairn.v1.Admin/AcceptLoss", &AdminService::AcceptLoss);
  add("/cairn.v1.Admin/AlterCluster", &AdminService::AlterCluster);
  add("/cairn.v1.Admin/DescribeBalance", &AdminService::DescribeBalance);
  add("/cairn.v1.Admin/MoveReplica", &AdminService::MoveReplica);
  add("/cairn.v1.Admin/CancelMove", &AdminService::CancelMove);
  add("/cairn.v1.Admin/DemoteNode", &AdminService::DemoteNode);
  add("/cairn.v1.Admin/GetAccessPolicy", &AdminService::GetAccessPolicy);
  add("/cairn.v1.Admin/SetAccessPolicy", &AdminService::SetAccessPolicy);
  add("/cairn.v1.Admin/SetUser", &AdminService::SetUser);
  add("/cairn.v1.Admin/ListUsers", &AdminService::ListUsers);
  add("/cairn.v1.Admin/DeleteUser", &AdminService::DeleteUser);
  add("/cairn.v1.Admin/ListAcls", &AdminService::ListAcls);
  add("/cairn.v1.Admin/ChangeAcls", &AdminService::ChangeAcls);
  add("/cairn.v1.Admin/ListQuotas", &AdminService::ListQuotas);
  add("/cairn.v1.Admin/SetQuota", &AdminService::SetQuota);
  add("/cairn.v1.Admin/ListMembers", &AdminService::ListMembers);
  add("/cairn.v1.Admin/ChangeKeys", &AdminService::ChangeKeys);
  add("/cairn.v1.Admin/SendEvent", &AdminService::SendEvent);
  add("/cairn.v1.Admin/GetMetrics", &AdminService::GetMetrics);
  add("/cairn.v1.Admin/GetDiagnostics", &AdminService::GetDiagnostics);
  add("/cairn.v1.Admin/DescribeArchive", &AdminService::DescribeArchive);
  add("/cairn.v1.Admin/RepairArchive", &AdminService::RepairArchive);
}

void AdminService::CreateTopic(UnaryCall* call, const v1::CreateTopicRequest* request,
                               v1::CreateTopicResponse* response) {
  call->report().SetPartition(request->name(), 0);
  if (!call->MayUse(security::Action::kCreate, request->name())) return;
  if (absl::Status may = groups::CheckIsNotGroupsTopic(request->name()); !may.ok()) {
    call->End(std::move(may));
    return;
  }
  if (context_.node.PartitionCountOf(request->name()) == 0) {
    ChargeMutations(context_, *call,
                    std::max(request->partition_count(), request->first_offsets_size()));
  }
  if (request->first_offsets_size() > 0 || request->has_past()) {
    // The past may belong to a topic that the caller may not read.
    if (request->has_past() && !call->May(security::Action::kCluster)) return;
    StartRestoreTopic(context_, *request, AnswerWithTopic(call, response));
    return;
  }
  auto settings = ReadTopicSettings(context_.node, *request);
  if (!settings.ok()) {
    call->End(settings.status());
    return;
  }
  context_.broker.CreateTopic(request->name(), request->partition_count(),
                              request->replication_factor(), *std::move(settings),
                              AnswerWithTopic(call, response));
}

void AdminService::ListTopics(UnaryCall* call, const v1::ListTopicsRequest* /*request*/,
                              v1::ListTopicsResponse* response) {
  if (!call->IsKnown()) return;
  const std::vector<broker::TopicInfo> topics = context_.broker.ListTopics();
  if (topics.empty()) {
    // There are no topics, or the node has not joined its cluster yet. Describing any topic tells
    // which.
    const absl::Status known = context_.broker.DescribeTopic(broker::kDefaultTopic).status();
    if (absl::IsUnavailable(known)) {
      call->End(known);
      return;
    }
  }
  for (const broker::TopicInfo& topic : topics) {
    if (!call->report().guard().May(security::Action::kDescribe, topic.name)) continue;
    WriteTopic(topic, *response->add_topics());
  }
  call->End(absl::OkStatus());
}

void AdminService::DescribeTopic(UnaryCall* call, const v1::DescribeTopicRequest* request,
                                 v1::DescribeTopicResponse* response) {
  call->report().SetPartition(request->name(), 0);
  if (!call->MayUse(security::Action::kDescribe, request->name())) return;
  auto topic = context_.broker.DescribeTopic(request->name());
  if (!topic.ok()) {
    call->End(topic.status());
    return;
  }
  WriteTopic(*topic, *response->mutable_topic());
  // Clients take a row as final, so a node that has just started opens its logs first.
  context_.node.topics().AfterStart(request->name(), [&context = context_, call, response] {
    const bool queued = context.readers.Submit(
        [&context, call, response] { DescribePartitions(context, call, response); });
    if (!queued) call->End(broker::TooManyReads());
  });
}

void AdminService::AlterTopic(UnaryCall* call, const v1::AlterTopicRequest* request,
                              v1::AlterTopicResponse* response) {
  call->report().SetPartition(request->name(), 0);
  if (!MayAlter(context_, *call, *request)) return;
  std::optional<int32_t> replication_factor;
  if (request->has_replication_factor()) replication_factor = request->replication_factor();
  auto settings = ReadTopicSettings(context_.node, *request);
  if (!settings.ok()) {
    call->End(settings.status());
    return;
  }
  auto answer = AnswerWithTopic(call, response);
  if (!request->has_partition_count()) {
    context_.broker.AlterTopic(request->name(), *std::move(settings), replication_factor,
                               std::move(answer));
    return;
  }
  if (absl::Status may = groups::CheckIsNotGroupsTopic(request->name()); !may.ok()) {
    call->End(std::move(may));
    return;
  }
  ChargeMutations(
      context_, *call,
      std::max(request->partition_count(), 0) - context_.node.PartitionCountOf(request->name()));
  // The settings come last: an error of the partitions leaves the topic as it was.
  context_.node.topics().AddPartitions(
      request->name(), request->partition_count(), {},
      [this, name = request->name(), change = *std::move(settings), replication_factor,
       answer = std::move(answer)](absl::StatusOr<broker::TopicInfo> topic) mutable {
        const bool done = !replication_factor && change == broker::TopicSettingsChange();
        if (!topic.ok() || done) return answer(std::move(topic));
        context_.broker.AlterTopic(std::move(name), std::move(change), replication_factor,
                                   std::move(answer));
      });
}

void AdminService::DeleteTopic(UnaryCall* call, const v1::DeleteTopicRequest* request,
                               v1::DeleteTopicResponse* /*response*/) {
  call->report().SetPartition(request->name(), 0);
  if (!call->MayUse(security::Action::kDelete, request->name())) return;
  ChargeMutations(context_, *call, context_.node.PartitionCountOf(request->name()));
  context_.broker.DeleteTopic(request->name(),
                              [call](absl::Status status) { call->End(std::move(status)); });
}

void AdminService::DeleteRecords(UnaryCall* call, const v1::DeleteRecordsRequest* request,
                                 v1::DeleteRecordsResponse* response) {
  call->report().SetPartition(request->topic(), 0);
  if (!call->MayUse(security::Action::kDelete, request->topic())) return;
  StartDeleteRecords(context_, *request, *response,
                     [call](absl::Status status) { call->End(std::move(status)); });
}

void AdminService::AllocateProducerId(UnaryCall* call, const v1::AllocateProducerIdRequest* request,
                                      v1::AllocateProducerIdResponse* response) {
  if (!call->MayUse(security::Action::kProduce, request->topic())) return;
  context_.broker.AllocateProducerId([call, response](const absl::StatusOr<int64_t>& id) {
    if (id.ok()) response->set_producer_id(*id);
    call->End(id.status());
  });
}

}  // namespace cairn::rpc
