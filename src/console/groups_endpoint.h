// GroupsEndpoint: GET /groups.json?group=NAME: who is in a consumer group, and how far it has read,
// for who may describe `group:NAME`.
//
// Between the HTTP server, on the network's loop, and the group's coordinator, which may be another
// node. Nobody waits here.
#pragma once

#include <atomic>
#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "cluster/node/node.h"
#include "groups/coordinators.h"
#include "http/route_table.h"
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
    const monitoring::OwnHosts* own_hosts;  // nullptr: whatever the browser calls this node
  };
  // All of it outlives the endpoint's Stop.
  explicit GroupsEndpoint(Dependencies dependencies) : dependencies_(dependencies) {}

  void AddTo(http::RouteTable& routes);

  // From then on answers SHUTTING_DOWN and asks nobody. Any thread.
  void Stop() { stopped_ = true; }

 private:
  // The group that is asked about.
  absl::StatusOr<std::string> Admit(const http::Request& request) const;
  // The node that coordinates it. Errors: NOT_FOUND before there was any group; UNAVAILABLE with
  // NOT_LEADER.
  absl::StatusOr<NodeId> CoordinatorOf(const std::string& group) const;
  void Ask(const std::string& group, const http::Request& request,
           http::RouteTable::Respond respond) const;

  const Dependencies dependencies_;
  std::atomic<bool> stopped_{false};
};

}  // namespace cairn::console
