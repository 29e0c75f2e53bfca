// MetricsEndpoint: GET /metrics, for callers that may describe the cluster. `node=ID` fetches the
// metrics of another node, and `names=PREFIX,PREFIX` selects metrics. GET /history.txt works in the
// same way, and returns some metrics of the last hour.
//
// It stands between the HTTP server, on the network's loop, and the sources of the metrics. It
// never blocks.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <utility>

#include "cluster/node/node.h"
#include "http/route_table.h"
#include "monitoring/guarded_routes.h"
#include "monitoring/own_hosts.h"

namespace cairn::monitoring {

class MetricsEndpoint {
 public:
  // Asks a node (0: this node) and answers on any thread, like cluster::Reports::Ask.
  using AskNode = std::function<void(NodeId, cluster::Inquiry, cluster::InquiryDone)>;

  // `own_hosts`: the host names that browsers may use; nullopt: any.
  MetricsEndpoint(std::optional<OwnHosts> own_hosts, AskNode ask_node)
      : own_hosts_(std::move(own_hosts)), ask_node_(std::move(ask_node)) {}

  // The routes must be out of use before the endpoint is destroyed.
  void AddTo(const GuardedRoutes& routes);

 private:
  http::RouteTable::SlowHandler Answer(cluster::Inquiry inquiry) const;
  void Ask(const std::string& query, cluster::Inquiry inquiry,
           http::RouteTable::Respond respond) const;

  const std::optional<OwnHosts> own_hosts_;
  const AskNode ask_node_;
};

}  // namespace cairn::monitoring
