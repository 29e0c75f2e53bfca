#include "server/stop_endpoint.h"

#include <array>
#include <limits>
#include <string>
#include <string_view>
#include <utility>

#include "base/strings.h"
#include "cluster/node/reports.h"
#include "cluster/plan/health/stop_check.h"
#include "http/query.h"

namespace cairn::server {
namespace {

constexpr std::array<std::string_view, 1> kParameters = {"node"};

http::Response Answer(int status, std::string_view words) {
  return {.status = status, .body = base::StrCat(words, "\n")};
}

http::Response Judge(const cluster::Metadata& metadata, const cluster::ClusterReport& report,
                     NodeId node, int64_t wall_ms) {
  const cluster::NodeInfo* const info = metadata.FindNode(node);
  if (info == nullptr || !info->is_member()) {
    return Answer(404, "the cluster has no " + metadata.NodeText(node));
  }
  cluster::StopCheck check =
      cluster::CheckStop(cluster::VotingGroups(metadata, report), node,
                         cluster::NodesWithStopLeases(metadata, wall_ms), metadata.node_namer());
  for (const cluster::Wait& wait : report.waits) {
    const bool is_about_node = wait.about == metadata.NodeText(node);
    if (is_about_node && wait.why.starts_with(cluster::kRestartTrouble)) {
      check.reasons.push_back(wait.why);
    }
  }

  http::Response response{.status = check.reasons.empty() ? 200 : 503,
                          .body = check.reasons.empty() ? "yes\n" : "no\n"};
  for (const std::string& reason : check.reasons) response.body += reason + "\n";
  for (const std::string& loss : check.losses) response.body += loss + "\n";
  return response;
}

}  // namespace

void AddStopRoute(const monitoring::GuardedRoutes& routes, cluster::Node& node,
                  std::optional<monitoring::OwnHosts> own_hosts) {
  routes.AddSlow(
      "/may-stop", operations::kDescribeCluster,
      [&node, own_hosts = std::move(own_hosts)](const http::Request& request,
                                                http::RouteTable::Respond respond) {
        const absl::Status meant = own_hosts ? own_hosts->CheckBrowser(request) : absl::OkStatus();
        if (!meant.ok()) return respond(monitoring::RefuseAsText(meant));
        const auto query = http::Query::Parse(request.query, kParameters);
        const auto asked = query.ok()
                               ? query->Number("node", 0, 1, std::numeric_limits<int32_t>::max())
                               : absl::StatusOr<int64_t>(query.status());
        if (!asked.ok()) return respond(Answer(400, base::StdView(asked.status().message())));
        const NodeId about = *asked == 0 ? node.id() : NodeId(static_cast<int32_t>(*asked));
        node.reports().Report([&node, about, respond = std::move(respond)](
                                  const absl::StatusOr<cluster::ClusterReport>& report) mutable {
          if (!report.ok()) {
            return respond(
                Answer(503, base::StrCat("no\n", base::StdView(report.status().message()))));
          }
          respond(Judge(node.metadata()->metadata, *report, about, node.clock().WallMs()));
        });
      });
}

}  // namespace cairn::server
