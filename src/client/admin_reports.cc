// The part of Admin for the metrics and diagnostics of a node.
#include <grpcpp/channel.h>

#include <string>
#include <utility>
#include <vector>

#include "base/status_macros.h"
#include "cairn/admin.h"
#include "cairn/v1/admin.grpc.pb.h"
#include "client/any_node_call.h"

namespace cairn {

using client::AskAnyNode;
using AdminStub = v1::Admin::Stub;

absl::StatusOr<std::string> Admin::GetMetrics(int32_t node, const std::vector<std::string>& names) {
  v1::GetMetricsRequest request;
  request.set_node(node);
  request.mutable_names()->Add(names.begin(), names.end());
  CAIRN_ASSIGN_OR_RETURN(auto response,
                         AskAnyNode(client_->impl(), &AdminStub::GetMetrics, request));
  return std::move(*response.mutable_prometheus_text());
}

absl::StatusOr<std::string> Admin::GetDiagnostics(int32_t node) {
  v1::GetDiagnosticsRequest request;
  request.set_node(node);
  CAIRN_ASSIGN_OR_RETURN(auto response,
                         AskAnyNode(client_->impl(), &AdminStub::GetDiagnostics, request));
  return std::move(*response.mutable_json());
}

}  // namespace cairn
