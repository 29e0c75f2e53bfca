// The part of AdminService for the cluster.
#include <algorithm>
#include <utility>

#include "base/error_info.h"
#include "base/escaped_name.h"
#include "base/strings.h"
#include "cluster/loss/loss_acceptance.h"
#include "cluster/membership/gossip_membership.h"
#include "cluster/node/clock_service.h"
#include "cluster/node/leadership.h"
#include "cluster/node/reports.h"
#include "cluster/plan/health/drain_warnings.h"
#include "cluster/replicas/verifier.h"
#include "rpc/admin/describe_archive.h"
#include "rpc/admin_service.h"
#include "rpc/cluster_codec.h"
#include "rpc/cluster_settings_codec.h"
#include "rpc/unary_call.h"

namespace cairn::rpc {
namespace {

// Answers with the status of a command.
auto AnswerWithOutcome(UnaryCall* call) {
  return
      [call](const absl::StatusOr<cluster::CommandResult>& result) { call->End(result.status()); };
}

cluster::SetNodeState StateOf(int32_t node, cluster::NodeState state) {
  cluster::SetNodeState command;
  command.node = NodeId(node);
  command.state = state;
  return command;
}

}  // namespace

void AdminService::DescribeCluster(UnaryCall* call, const v1::DescribeClusterRequest* request,
                                   v1::DescribeClusterResponse* response) {
  const bool may = request->topic().empty() ? call->May(operations::kDescribeCluster, {})
                                            : call->MayUse(request->topic());
  if (!may) return;
  if (!request->topic().empty()) {
    if (auto known = context_.broker.DescribeTopic(request->topic()); !known.ok()) {
      call->End(known.status());
      return;
    }
  }
  if (request->nodes_only()) {
    const absl::Status caught_up = context_.node.gate().CheckCaughtUp();
    const auto view = context_.node.metadata();
    WriteNodes(view->metadata, *response);
    // Outdated names are better than none while the controller is missing.
    return call->End(response->nodes().empty() ? caught_up : absl::OkStatus());
  }
  context_.node.reports().Report(
      [call, request, response, this](const absl::StatusOr<cluster::ClusterReport>& report) {
        if (!report.ok()) return call->End(report.status());
        const auto view = context_.node.metadata();
        if (view->metadata.cluster_id.is_nil()) {
          return call->End(absl::UnavailableError("this node is still joining its cluster"));
        }

        WriteCluster(view->metadata, *report, context_.node.membership().Observe(),
                     request->topic(), *response);
        WriteNodeDetails(view->metadata, *report, context_.node.clock().WallMs(), *response);
        call->End(absl::OkStatus());
      });
}

void AdminService::ExplainCluster(UnaryCall* call, const v1::ExplainClusterRequest* /*request*/,
                                  v1::ExplainClusterResponse* response) {
  context_.node.reports().Report([call, response](absl::StatusOr<cluster::ClusterReport> report) {
    if (report.ok()) {
      for (cluster::Wait& wait : report->waits) {
        v1::Wait& row = *response->add_waits();
        row.set_about(std::move(wait.about));
        row.set_why(std::move(wait.why));
      }
    }
    call->End(report.status());
  });
}

void AdminService::GetMetrics(UnaryCall* call, const v1::GetMetricsRequest* request,
                              v1::GetMetricsResponse* response) {
  response->set_node(request->node() == 0 ? context_.node.id().value() : request->node());
  context_.node.reports().Ask(NodeId(request->node()),
                              {.what = cluster::Inquiry::What::kMetrics,
                               .names = {request->names().begin(), request->names().end()}},
                              [call, response](absl::StatusOr<std::string> text) {
                                if (text.ok()) response->set_prometheus_text(*std::move(text));
                                call->End(text.status());
                              });
}

void AdminService::GetDiagnostics(UnaryCall* call, const v1::GetDiagnosticsRequest* request,
                                  v1::GetDiagnosticsResponse* response) {
  response->set_node(request->node() == 0 ? context_.node.id().value() : request->node());
  context_.node.reports().Ask(NodeId(request->node()),
                              {.what = cluster::Inquiry::What::kDiagnostics},
                              [call, response](absl::StatusOr<std::string> json) {
                                if (json.ok()) response->set_json(*std::move(json));
                                call->End(json.status());
                              });
}

void AdminService::DescribeArchive(UnaryCall* call, const v1::DescribeArchiveRequest* request,
                                   v1::DescribeArchiveResponse* response) {
  StartDescribeArchive(context_, *request, *response, EndWithStatus(call));
}

void AdminService::RepairArchive(UnaryCall* call, const v1::RepairArchiveRequest* request,
                                 v1::RepairArchiveResponse* /*response*/) {
  call->report().SetPartition(request->topic(), request->partition());
  StartRepairArchive(context_, *request, EndWithStatus(call));
}

void AdminService::VerifyReplica(UnaryCall* call, const v1::VerifyReplicaRequest* request,
                                 v1::VerifyReplicaResponse* response) {
  call->report().SetPartition(request->topic(), request->partition());
  const absl::StatusOr<GroupId> group =
      context_.node.topics().FindGroup(request->topic(), PartitionId(request->partition()));
  if (!group.ok()) return call->End(group.status());

  context_.node.verifier().Ask(
      NodeId(request->node()),
      {.group = *group, .from = Index(request->next()), .end = Index(request->end())},
      [call, response](const absl::StatusOr<cluster::VerifyAnswer>& answer) {
        if (answer.ok()) {
          response->set_next(answer->next.value());
          response->set_end(answer->end.value());
          response->set_verified_bytes(answer->bytes);
          response->set_log_bytes(answer->log_bytes);
          response->set_damage(answer->damage);
        }
        call->End(answer.status());
      });
}

void AdminService::TransferLeadership(UnaryCall* call, const v1::TransferLeadershipRequest* request,
                                      v1::TransferLeadershipResponse* response) {
  call->report().SetPartition(request->topic(), request->partition());
  context_.node.leadership().Transfer(request->topic(), PartitionId(request->partition()),
                                      NodeId(request->node()), call->report().commit_options(),
                                      [call, response](absl::StatusOr<NodeId> leader) {
                                        if (leader.ok()) response->set_leader(leader->value());
                                        call->End(leader.status());
                                      });
}

void AdminService::DrainNode(UnaryCall* call, const v1::DrainNodeRequest* request,
                             v1::DrainNodeResponse* response) {
  context_.node.commands().Run(
      StateOf(request->node(), cluster::NodeState::kDraining), call->report().commit_options(),
      [this, call, request, response](const absl::StatusOr<cluster::CommandResult>& result) {
        if (result.ok()) {
          const auto view = context_.node.metadata();
          for (std::string& warning :
               cluster::DrainWarnings(view->metadata, NodeId(request->node()))) {
            response->add_warnings(std::move(warning));
          }
        }
        call->End(result.status());
      });
}

void AdminService::ResumeNode(UnaryCall* call, const v1::ResumeNodeRequest* request,
                              v1::ResumeNodeResponse* /*response*/) {
  const NodeId node(request->node());
  context_.node.commands().Run(
      StateOf(request->node(), cluster::NodeState::kActive), call->report().commit_options(),
      [this, call, node](const absl::StatusOr<cluster::CommandResult>& result) {
        const auto view = context_.node.metadata();
        const cluster::NodeInfo* const info = view->metadata.FindNode(node);
        if (!result.ok() || info == nullptr || !info->demoted) return call->End(result.status());
        context_.node.commands().Run(cluster::ConfigureNode{.node = node, .demoted = false},
                                     call->report().commit_options(), AnswerWithOutcome(call));
      });
}

void AdminService::RemoveNode(UnaryCall* call, const v1::RemoveNodeRequest* request,
                              v1::RemoveNodeResponse* /*response*/) {
  cluster::RemoveNode command;
  command.node = NodeId(request->node());
  context_.node.commands().Run(std::move(command), call->report().commit_options(),
                               AnswerWithOutcome(call));
}

void AdminService::LeaseStop(UnaryCall* call, const v1::LeaseStopRequest* request,
                             v1::LeaseStopResponse* /*response*/) {
  if (request->duration_ms() < 0 || request->duration_ms() > cluster::kMaxStopLeaseMs) {
    return call->End(absl::InvalidArgumentError("a stop lease lasts for up to an hour"));
  }
  context_.node.commands().Run(
      cluster::LeaseStop{.node = NodeId(request->node()), .duration_ms = request->duration_ms()},
      call->report().commit_options(), AnswerWithOutcome(call));
}

void AdminService::ConfirmClock(UnaryCall* call, const v1::ConfirmClockRequest* request,
                                v1::ConfirmClockResponse* /*response*/) {
  context_.node.clock_service().ConfirmClock(
      NodeId(request->node()), [call](const absl::Status& status) { call->End(status); });
}

void AdminService::AcceptLoss(UnaryCall* call, const v1::AcceptLossRequest* request,
                              v1::AcceptLossResponse* response) {
  cluster::LossAcceptance::Request loss{.topic = request->topic(),
                                        .dry_run = request->dry_run(),
                                        .choice = {.loads_archive = !request->without_archive(),
                                                   .leaves_gap = !request->without_gap()},
                                        .keep = NodeId(request->keep_node())};
  response->set_keep_node(request->keep_node());
  for (const int32_t node : request->without_nodes()) loss.without.emplace(node);
  context_.node.loss_acceptance().Accept(
      std::move(loss), [view = context_.node.metadata(), call, response](
                           const absl::StatusOr<std::vector<cluster::LossDecision>>& decisions) {
        if (!decisions.ok()) return call->End(decisions.status());
        for (const cluster::LossDecision& decision : *decisions) {
          auto& group = *response->add_groups();
          group.set_name(view->metadata.GroupText(decision.end.group));
          group.set_source_node(decision.source.value());
          group.set_end_offset(decision.kept_end().value());
          group.set_unconfirmed_records(decision.kept_end() -
                                        std::min(decision.committed_end(), decision.kept_end()));
          group.set_next_offset(decision.next_offset.value());
          group.set_loads_from_archive(decision.archived_end.has_value());
          group.set_archive_error(decision.archive_error);
          for (const std::string& id : decision.transactions)
            group.add_transactions(base::EscapeName(id));
          group.set_transactions_error(decision.transactions_error);
          for (const std::string& topic : decision.affected_topics)
            group.add_affected_topics(topic);
          for (const NodeId node : decision.awaited) group.add_awaited_nodes(node.value());
          for (const NodeId node : decision.lost) group.add_fenced_nodes(node.value());
          for (const NodeId node : decision.rebuilt) group.add_rebuilt_nodes(node.value());
          group.set_precedes_partitions(decision.precedes_partitions);
          group.set_has_two_histories(decision.has_two_histories);
        }
        call->End(absl::OkStatus());
      });
}

void AdminService::AlterCluster(UnaryCall* call, const v1::AlterClusterRequest* request,
                                v1::AlterClusterResponse* response) {
  const auto change = ReadClusterSettings(*request);
  if (!change.ok()) return call->End(change.status());
  if (const cluster::SecurityMode lowered = change->lowered_security; lowered != 0) {
    const std::string item = "lower security: " + cluster::SecurityText(lowered);
    absl::Status audited = call->report().guard().Check(operations::kAlterCluster, {.item = item});
    if (!audited.ok()) return call->End(std::move(audited));
  }
  // An empty change is committed, too, so that the answer is current.
  context_.node.commands().Run(
      *change, call->report().commit_options(),
      [this, call, response](const absl::StatusOr<cluster::CommandResult>& result) {
        if (result.ok())
          WriteClusterSettings(context_.node.metadata()->metadata.settings, *response);
        call->End(result.status());
      });
}

}  // namespace cairn::rpc
