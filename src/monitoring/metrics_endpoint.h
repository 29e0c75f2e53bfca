// MetricsEndpoint: GET /metrics, for who may describe the cluster. With `node=ID` those of another
// node, which is asked for them; with `names=PREFIX,PREFIX` some of them. And GET /history.txt, in
// the same way: some of them as they were in the last hour.
//
// Between the HTTP server, on the network's loop, and who knows the metrics: nobody waits here.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <utility>

#include "cluster/node/node.h"
#include "http/route_table.h"
#include "monitoring/http_guard.h"
#include "monitoring/own_hosts.h"

namespace cairn::monitoring {

class MetricsEndpoint {
 public:
  // Asks a node, 0 for this one, and gives its answer on any thread. As cluster::Reports::Ask.
  using AskNode = std::function<void(NodeId, cluster::Inquiry, cluster::InquiryDone)>;

  // `own_hosts`: by which names browsers may ask; nullopt: any.
  MetricsEndpoint(HttpGuard guard, std::optional<OwnHosts> own_hosts, AskNode ask_node)
      : guard_(guard), own_hosts_(std::move(own_hosts)), ask_node_(std::move(ask_node)) {}

  // The routes are used no more when the endpoint is destroyed.
  void AddTo(http::RouteTable& routes);

 private:
  absl::Status Check(const http::Request& request) const;
  http::RouteTable::SlowHandler Answer(cluster::Inquiry inquiry) const;
  void Ask(const std::string& query, cluster::Inquiry inquiry,
           http::RouteTable::Respond respond) const;

  const HttpGuard guard_;
  const std::optional<OwnHosts> own_hosts_;
  const AskNode ask_node_;
};

}  // namespace cairn::monitoring
