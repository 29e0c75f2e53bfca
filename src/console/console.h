// Console: what a browser gets from a node: the page at `/`, the status of the cluster, consumer
// groups, and records.
//
// The page itself holds no data; it is made of the files of page/, which are in the program, and
// asks /status.json, /metrics, /groups.json, /records.json and /search.json for what it shows, as
// whoever looks at it.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "cluster/node/node.h"
#include "console/groups_endpoint.h"
#include "console/records_endpoint.h"
#include "console/search_endpoint.h"
#include "console/status_endpoint.h"
#include "env/clock.h"
#include "env/executor.h"
#include "groups/coordinators.h"
#include "http/health_routes.h"
#include "http/route_table.h"
#include "monitoring/http_guard.h"
#include "monitoring/own_hosts.h"
#include "rpc/rpc_observer.h"

namespace cairn::console {

class Console {
 public:
  struct Options {
    cluster::Node* node;
    groups::Coordinators* groups;
    env::Executor* executor;  // the console's own: it may block
    env::Executor* searcher;  // the same, for searches alone
    env::Clock* clock;
    rpc::RpcObserver* observer;
    std::function<std::vector<http::HealthCheck>()> checks;  // does not block
    monitoring::HttpGuard guard;
    std::string node_name;
    // Under which names browsers reach the node, where nothing else proves that it is this one;
    // nullopt: TLS does.
    std::optional<monitoring::OwnHosts> own_hosts;
    std::string record_schemas = {};  // a folder, as RecordDecoder has it; "": none
  };
  // All of it outlives Stop; the executor and the clock outlive the console.
  explicit Console(Options options);

  // The routes are used no more when the console is destroyed.
  void AddTo(http::RouteTable& routes);

  // Ends what waits; afterwards nothing of the node is used. `done` runs on the executor.
  void Stop(absl::AnyInvocable<void()> done);

 private:
  const monitoring::HttpGuard guard_;
  const std::optional<monitoring::OwnHosts> own_hosts_;
  // Shared with what is on its way.
  std::shared_ptr<StatusEndpoint> status_;
  std::shared_ptr<RecordsEndpoint> records_;
  std::shared_ptr<SearchEndpoint> search_;
  std::shared_ptr<GroupsEndpoint> groups_;
};

}  // namespace cairn::console
