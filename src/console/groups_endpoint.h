// GroupsEndpoint: GET /groups.json?group=NAME returns the members and offsets of a consumer group.
// The caller needs the right to describe `group:NAME`.
//
// It stands between the HTTP server, on the network's loop, and the group's coordinator, which may
// be another node. It never blocks.
#pragma once

#include <atomic>
#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "cluster/node/node.h"
#include "groups/coordinators.h"
#include "http/route_table.h"
#include "monitoring/guarded_routes.h"
#include "monitoring/http_guard.h"
#include "monitoring/own_hosts.h"

namespace cairn::console {

// Lives in a shared_ptr: the routes hold it.
class GroupsEndpoint : public std::enable_shared_from_this<GroupsEndpoint> {
 public:
  struct Dependencies {
    cluster::Node* node;
    groups::Coordinators* groups;
    monitoring::HttpGuard guard;
    const monitoring::OwnHosts* own_hosts;  // nullptr: any host name is accepted
  };
  // All dependencies outlive Stop.
  explicit GroupsEndpoint(Dependencies dependencies) : dependencies_(dependencies) {}

  void AddTo(const monitoring::GuardedRoutes& routes);

  // Afterwards every request gets SHUTTING_DOWN. Any thread.
  void Stop() { stopped_ = true; }

 private:
  // Checks the request, and returns the name of its group.
  absl::StatusOr<std::string> Admit(const http::Request& request) const;
  // Returns the group's coordinator. Errors: NOT_FOUND before the first group exists; UNAVAILABLE
  // with NOT_LEADER.
  absl::StatusOr<NodeId> CoordinatorOf(const std::string& group) const;
  void Ask(const std::string& group, const http::Request& request,
           http::RouteTable::Respond respond) const;

  const Dependencies dependencies_;
  std::atomic<bool> stopped_{false};
};

}  // namespace cairn::console
