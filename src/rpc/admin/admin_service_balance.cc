// The part of AdminService for moves of replicas and leaders.
#include <algorithm>
#include <utility>

#include "cluster/node/reassignments.h"
#include "rpc/admin_service.h"
#include "rpc/unary_call.h"

namespace cairn::rpc {
namespace {

using cluster::BalanceReport;

void WriteLoad(const BalanceReport::Load& load, v1::NodeLoad& to) {
  to.set_replicas(load.replicas);
  to.set_leaders(load.leaders);
  to.set_bytes(load.bytes);
  if (load.disk_percent >= 0) to.set_disk_percent(load.disk_percent);
}

void WriteMoves(const cluster::Metadata& metadata, const std::vector<BalanceReport::Move>& moves,
                google::protobuf::RepeatedPtrField<v1::ReplicaMove>& rows) {
  for (const BalanceReport::Move& move : moves) {
    const cluster::Topic* const topic = metadata.FindTopic(cluster::TopicOf(move.group));
    if (topic == nullptr) continue;  // deleted meanwhile
    v1::ReplicaMove& row = *rows.Add();
    row.set_topic(topic->name);
    row.set_partition(cluster::PartitionOf(move.group).value());
    for (const NodeId node : move.from) row.add_from_nodes(node.value());
    for (const NodeId node : move.to) row.add_to_nodes(node.value());
    row.set_reason(std::string(ToString(static_cast<cluster::MoveReason>(move.reason))));
    row.set_bytes(move.bytes);
    row.set_bytes_left(move.bytes_left);
    row.set_bytes_per_second(move.bytes_per_second);
    row.set_leader(move.leader.value());
    row.set_from_archive(move.from_archive);
    if (!move.limited_by) continue;
    for (const NodeId node : *move.limited_by) row.add_limited_by(node.value());
  }
}

void WriteOutlook(const BalanceReport::Outlook& outlook, v1::NodeBalance& to) {
  const NodeId node(to.id());
  to.set_unstable(std::ranges::contains(outlook.unstable, node));
  const auto exposure = std::ranges::find(outlook.exposures, node, &BalanceReport::Exposure::node);
  if (exposure == outlook.exposures.end()) return;
  v1::NodeExposure& row = *to.mutable_if_lost();
  row.set_without_node(exposure->without_node);
  row.set_without_space(exposure->without_space);
  row.set_missing_bytes(exposure->missing_bytes);
}

void WritePins(const cluster::Metadata& metadata, v1::DescribeBalanceResponse& to) {
  for (const auto& [name, number] : metadata.topic_names) {
    const cluster::Topic& topic = metadata.topics.at(number);
    v1::PinnedPartitions row;
    for (size_t i = 0; i < topic.partitions.size(); ++i) {
      if (topic.partitions[i].pinned_ms != 0) row.add_partitions(static_cast<int32_t>(i));
    }
    if (row.partitions().empty()) continue;
    row.set_topic(name);
    *to.add_pinned() = std::move(row);
  }
}

void WriteBalance(const cluster::Metadata& metadata, const BalanceReport& report,
                  v1::DescribeBalanceResponse& to) {
  to.set_paused(metadata.settings.balance_paused);
  to.set_waits_for(report.waits_for);
  to.set_hold_left_ms(report.hold_left_ms);
  to.set_truncated(report.truncated);
  for (const BalanceReport::Node& node : report.nodes) {
    v1::NodeBalance& row = *to.add_nodes();
    row.set_id(node.id.value());
    if (const cluster::NodeInfo* const info = metadata.FindNode(node.id)) {
      row.set_name(info->description.name);
      row.set_rack(info->description.rack);
      row.set_demoted(info->demoted);
    }
    row.set_not_leading(node.not_leading);
    WriteLoad(node.now, *row.mutable_now());
    WriteLoad(node.after, *row.mutable_after());
    if (report.outlook) WriteOutlook(*report.outlook, row);
  }
  WritePins(metadata, to);
  WriteMoves(metadata, report.moving, *to.mutable_moving());
  WriteMoves(metadata, report.planned, *to.mutable_planned());
}

}  // namespace

void AdminService::DescribeBalance(UnaryCall* call, const v1::DescribeBalanceRequest* request,
                                   v1::DescribeBalanceResponse* response) {
  context_.node.reassignments().Report(
      {.preview = request->preview()},
      [this, call, response](const absl::StatusOr<BalanceReport>& report) {
        if (report.ok()) WriteBalance(context_.node.metadata()->metadata, *report, *response);
        call->End(report.status());
      });
}

void AdminService::MoveReplica(UnaryCall* call, const v1::MoveReplicaRequest* request,
                               v1::MoveReplicaResponse* /*response*/) {
  call->report().SetPartition(request->topic(), request->partition());
  context_.node.reassignments().Move(request->topic(), PartitionId(request->partition()),
                                     NodeId(request->from_node()), NodeId(request->to_node()),
                                     call->report().commit_options(), EndWithStatus(call));
}

void AdminService::CancelMove(UnaryCall* call, const v1::CancelMoveRequest* request,
                              v1::CancelMoveResponse* /*response*/) {
  call->report().SetPartition(request->topic(), request->partition());
  context_.node.reassignments().Cancel(request->topic(), PartitionId(request->partition()),
                                       call->report().commit_options(), EndWithStatus(call));
}

void AdminService::UnpinPartitions(UnaryCall* call, const v1::UnpinPartitionsRequest* request,
                                   v1::UnpinPartitionsResponse* /*response*/) {
  context_.node.commands().Run(
      cluster::Unpin{.topic = request->topic(),
                     .partitions = {request->partitions().begin(), request->partitions().end()}},
      call->report().commit_options(),
      [call](const absl::StatusOr<cluster::CommandResult>& result) { call->End(result.status()); });
}

void AdminService::DemoteNode(UnaryCall* call, const v1::DemoteNodeRequest* request,
                              v1::DemoteNodeResponse* /*response*/) {
  context_.node.commands().Run(
      cluster::ConfigureNode{.node = NodeId(request->node()), .demoted = true},
      call->report().commit_options(),
      [call](const absl::StatusOr<cluster::CommandResult>& result) { call->End(result.status()); });
}

}  // namespace cairn::rpc
