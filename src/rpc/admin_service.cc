#include "rpc/admin_service.h"

#include <algorithm>
#include <set>
#include <utility>
#include <vector>

#include "base/error_info.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "operations/topic_changes.h"
#include "rpc/admin/delete_records.h"
#include "rpc/admin/list_clients.h"
#include "rpc/admin/log_ranges.h"
#include "rpc/admin/restore_topic.h"
#include "rpc/cluster_codec.h"
#include "rpc/consume_call.h"
#include "rpc/topic_codec.h"
#include "rpc/unary_call.h"

namespace cairn::rpc {
namespace {

void HideDeniedSettings(const CallReport& report, v1::Topic& topic) {
  if (report.May(operations::kSeeSettings, topic.name())) return;
  // The mirror must still recognize its topics. Kafka has no config that tells this.
  v1::TopicSettings shown;
  if (topic.settings().has_mirror()) *shown.mutable_mirror() = topic.settings().mirror();
  *topic.mutable_settings() = std::move(shown);
  topic.clear_inherited_settings();
  topic.set_settings_hidden(true);
}

// Answers a request whose result is a topic.
template <typename Response>
auto AnswerWithTopic(UnaryCall* call, Response* response) {
  return [call, response](absl::StatusOr<broker::TopicInfo> topic) {
    if (topic.ok()) {
      WriteTopic(*topic, *response->mutable_topic());
      HideDeniedSettings(call->report(), *response->mutable_topic());
    }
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
  HideDeniedSettings(call->report(), topic);
  const auto view = context.node.metadata();
  std::set<TopicPartition> elsewhere;
  std::set<int32_t> outdated_starts;  // only the leader knows where the archive begins
  for (v1::Partition& row : *topic.mutable_partitions()) {
    auto partition = context.broker.FindPartition(topic.name(), PartitionId(row.partition()));
    if (!partition.ok()) return call->End(partition.status());  // deleted meanwhile
    for (const base::OffsetSpan gap : view->metadata.GapsOf(topic.name(), row.partition())) {
      v1::OffsetGap& added = *row.add_gaps();
      added.set_first(static_cast<uint64_t>(gap.first));
      added.set_end(static_cast<uint64_t>(gap.end));
    }
    const absl::Status described = DescribePartition(**partition, row);
    const auto error = base::GetErrorInfo(described);
    const bool remote = compacted || std::ranges::count(row.replicas(), response->node()) == 0;
    if (remote && error && error->reason == base::reason::kNotLeader) {
      elsewhere.emplace(topic.name(), row.partition());
    } else if (described.ok() && !remote && !(*partition)->IsStartCurrent()) {
      elsewhere.emplace(topic.name(), row.partition());
      outdated_starts.insert(row.partition());
    }
  }
  FetchLogRanges(context.node, elsewhere, [call, &topic, outdated_starts](const LogRanges& ranges) {
    for (const auto& [name, range] : ranges) {
      v1::Partition& row = *topic.mutable_partitions(name.second);
      if (outdated_starts.contains(name.second)) {
        // A leader that has not read the archive yet reports the start of its disk.
        if (range.is_start_known) {
          row.set_log_start(std::min(static_cast<uint64_t>(range.start), row.high_watermark()));
        }
        continue;
      }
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

operations::Alters PartsOf(const v1::AlterTopicRequest& request) {
  // The mirror mark is no config: a user who may append to a mirror topic may promote it.
  v1::TopicSettings configs = request.settings();
  configs.clear_mirror();
  if (request.settings().has_mirror() && configs.ByteSizeLong() == 0) {
    return operations::Alters::kLayout;
  }
  if (!request.has_partition_count() && !request.has_replication_factor()) {
    return operations::Alters::kSettings;
  }
  return request.settings().ByteSizeLong() == 0 ? operations::Alters::kLayout
                                                : operations::Alters::kBoth;
}

}  // namespace

void AdminService::AddTo(Methods& methods) {
  const auto add = [&](std::string_view path, const operations::Operation& operation, auto run) {
    AddUnary(methods, context_, path, operation, this, run);
  };
  add("/cairn.v1.Admin/CreateTopic", operations::kCreateTopic, &AdminService::CreateTopic);
  add("/cairn.v1.Admin/ListTopics", operations::kListTopics, &AdminService::ListTopics);
  add("/cairn.v1.Admin/DescribeTopic", operations::kDescribeTopic, &AdminService::DescribeTopic);
  add("/cairn.v1.Admin/AlterTopic", operations::kAlterTopic, &AdminService::AlterTopic);
  add("/cairn.v1.Admin/DeleteTopic", operations::kDeleteTopic, &AdminService::DeleteTopic);
  add("/cairn.v1.Admin/DeleteRecords", operations::kDeleteRecords, &AdminService::DeleteRecords);
  add("/cairn.v1.Admin/AllocateProducerId", operations::kAllocateProducerId,
      &AdminService::AllocateProducerId);
  add("/cairn.v1.Admin/DescribeCluster", operations::kDescribeTopic,
      &AdminService::DescribeCluster);
  add("/cairn.v1.Admin/ExplainCluster", operations::kDescribeCluster,
      &AdminService::ExplainCluster);
  add("/cairn.v1.Admin/TransferLeadership", operations::kTransferLeadership,
      &AdminService::TransferLeadership);
  add("/cairn.v1.Admin/DrainNode", operations::kDrainNode, &AdminService::DrainNode);
  add("/cairn.v1.Admin/ResumeNode", operations::kResumeNode, &AdminService::ResumeNode);
  add("/cairn.v1.Admin/RemoveNode", operations::kRemoveNode, &AdminService::RemoveNode);
  add("/cairn.v1.Admin/LeaseStop", operations::kLeaseStop, &AdminService::LeaseStop);
  add("/cairn.v1.Admin/UnpinPartitions", operations::kUnpinPartitions,
      &AdminService::UnpinPartitions);
  add("/cairn.v1.Admin/ConfirmClock", operations::kConfirmClock, &AdminService::ConfirmClock);
  add("/cairn.v1.Admin/AcceptLoss", operations::kAcceptLoss, &AdminService::AcceptLoss);
  add("/cairn.v1.Admin/AlterCluster", operations::kAlterCluster, &AdminService::AlterCluster);
  add("/cairn.v1.Admin/DescribeBalance", operations::kDescribeCluster,
      &AdminService::DescribeBalance);
  add("/cairn.v1.Admin/MoveReplica", operations::kMoveReplica, &AdminService::MoveReplica);
  add("/cairn.v1.Admin/CancelMove", operations::kCancelMove, &AdminService::CancelMove);
  add("/cairn.v1.Admin/DemoteNode", operations::kDemoteNode, &AdminService::DemoteNode);
  add("/cairn.v1.Admin/GetAccessPolicy", operations::kGetAccessPolicy,
      &AdminService::GetAccessPolicy);
  add("/cairn.v1.Admin/SetAccessPolicy", operations::kSetAccessPolicy,
      &AdminService::SetAccessPolicy);
  add("/cairn.v1.Admin/SetUser", operations::kSetUser, &AdminService::SetUser);
  add("/cairn.v1.Admin/ListUsers", operations::kListUsers, &AdminService::ListUsers);
  add("/cairn.v1.Admin/DeleteUser", operations::kDeleteUser, &AdminService::DeleteUser);
  add("/cairn.v1.Admin/ListAcls", operations::kListAcls, &AdminService::ListAcls);
  add("/cairn.v1.Admin/ChangeAcls", operations::kChangeAcls, &AdminService::ChangeAcls);
  add("/cairn.v1.Admin/ListQuotas", operations::kListQuotas, &AdminService::ListQuotas);
  add("/cairn.v1.Admin/SetQuota", operations::kSetQuota, &AdminService::SetQuota);
  add("/cairn.v1.Admin/ListMembers", operations::kDescribeCluster, &AdminService::ListMembers);
  add("/cairn.v1.Admin/ChangeKeys", operations::kChangeKeys, &AdminService::ChangeKeys);
  add("/cairn.v1.Admin/SendEvent", operations::kSendEvent, &AdminService::SendEvent);
  add("/cairn.v1.Admin/GetMetrics", operations::kDescribeCluster, &AdminService::GetMetrics);
  add("/cairn.v1.Admin/GetDiagnostics", operations::kGetDiagnostics, &AdminService::GetDiagnostics);
  add("/cairn.v1.Admin/DescribeArchive", operations::kDescribeArchive,
      &AdminService::DescribeArchive);
  add("/cairn.v1.Admin/RepairArchive", operations::kRepairArchive, &AdminService::RepairArchive);
  add("/cairn.v1.Admin/VerifyReplica", operations::kVerifyReplica, &AdminService::VerifyReplica);
  AddUnaryFunction<v1::ListClientsRequest, v1::ListClientsResponse>(
      methods, context_, "/cairn.v1.Admin/ListClients", operations::kListClients,
      std::bind_front(StartListClients, std::cref(context_)));
}

void AdminService::CreateTopic(UnaryCall* call, const v1::CreateTopicRequest* request,
                               v1::CreateTopicResponse* response) {
  call->report().SetPartition(request->name(), 0);
  const auto decode = [&]() -> absl::StatusOr<operations::NewTopic> {
    operations::NewTopic topic{.partition_count = request->partition_count(),
                               .replication_factor = request->replication_factor()};
    CAIRN_ASSIGN_OR_RETURN(topic.past, ReadTopicPast(*request));
    CAIRN_ASSIGN_OR_RETURN(topic.settings, ReadTopicSettings(context_.node, *request));
    return topic;
  };
  operations::CreateTopic(call->report().ForChange(), request->name(),
                          request->has_past() ? operations::EarlierRecords::kInArchive
                                              : operations::EarlierRecords::kNowhere,
                          decode, AnswerWithTopic(call, response));
}

void AdminService::ListTopics(UnaryCall* call, const v1::ListTopicsRequest* /*request*/,
                              v1::ListTopicsResponse* response) {
  if (!call->HasCaughtUp(context_.node)) return;
  for (const broker::TopicInfo& topic : context_.broker.ListTopics()) {
    if (!call->report().May(operations::kListTopics, topic.name)) continue;
    v1::Topic& row = *response->add_topics();
    WriteTopic(topic, row);
    HideDeniedSettings(call->report(), row);
  }
  call->End(absl::OkStatus());
}

void AdminService::DescribeTopic(UnaryCall* call, const v1::DescribeTopicRequest* request,
                                 v1::DescribeTopicResponse* response) {
  call->report().SetPartition(request->name(), 0);
  // Producers choose partitions by this answer, and the topic may have grown since the snapshot.
  if (!call->MayUse(request->name()) || !call->HasCaughtUp(context_.node)) return;
  auto topic = context_.broker.DescribeTopic(request->name());
  if (!topic.ok()) {
    call->End(topic.status());
    return;
  }
  WriteTopic(*topic, *response->mutable_topic());
  // Clients take a row as final, so a node that has just started opens its logs first.
  context_.node.topics().AfterStart(request->name(), [&context = context_, call, response] {
    const bool queued = call->report().readers().Submit(
        [&context, call, response] { DescribePartitions(context, call, response); });
    if (!queued) call->End(broker::TooManyReads());
  });
}

void AdminService::AlterTopic(UnaryCall* call, const v1::AlterTopicRequest* request,
                              v1::AlterTopicResponse* response) {
  call->report().SetPartition(request->name(), 0);
  const auto decode = [&]() -> absl::StatusOr<operations::Alteration> {
    cluster::TopicChange change;
    CAIRN_ASSIGN_OR_RETURN(change.settings, ReadTopicSettings(context_.node, *request));
    if (request->has_replication_factor())
      change.replication_factor = request->replication_factor();
    if (request->has_partition_count()) change.partition_count = request->partition_count();
    return operations::Alteration{.change = std::move(change)};
  };
  operations::AlterTopic(call->report().ForChange(), request->name(), PartsOf(*request), decode,
                         AnswerWithTopic(call, response));
}

void AdminService::DeleteTopic(UnaryCall* call, const v1::DeleteTopicRequest* request,
                               v1::DeleteTopicResponse* /*response*/) {
  call->report().SetPartition(request->name(), 0);
  operations::DeleteTopic(call->report().ForChange(), request->name(), EndWithStatus(call));
}

void AdminService::DeleteRecords(UnaryCall* call, const v1::DeleteRecordsRequest* request,
                                 v1::DeleteRecordsResponse* response) {
  call->report().SetPartition(request->topic(), 0);
  if (!call->MayUse(request->topic())) return;
  StartDeleteRecords(context_, call->report(), *request, *response, EndWithStatus(call));
}

void AdminService::AllocateProducerId(UnaryCall* call, const v1::AllocateProducerIdRequest* request,
                                      v1::AllocateProducerIdResponse* response) {
  if (!call->MayUse(request->topic())) return;
  context_.broker.AllocateProducerId([call, response](const absl::StatusOr<int64_t>& id) {
    if (id.ok()) response->set_producer_id(*id);
    call->End(id.status());
  });
}

}  // namespace cairn::rpc
