// SearchEndpoint: GET /search.json: the records of a topic that somebody looks for, from all of its
// partitions that this node can read.
//
// A request searches for a second at most, and its answer says where the next one goes on: so a
// page shows how far the search is, and ends it by not asking any more. Searches run one at a time
// on an executor of their own, and take no more than one processor from clients.
#pragma once

#include <atomic>
#include <memory>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "broker/broker.h"
#include "console/search_query.h"
#include "env/clock.h"
#include "env/executor.h"
#include "http/route_table.h"
#include "monitoring/http_guard.h"
#include "monitoring/own_hosts.h"
#include "rpc/rpc_observer.h"

namespace cairn::console {

// Searches that wait for their turn: the last one is answered before its browser gives up.
inline constexpr size_t kMaxSearches = 8;

// Lives in a shared_ptr: a search may be under way when whoever asked has gone.
class SearchEndpoint : public std::enable_shared_from_this<SearchEndpoint> {
 public:
  struct Dependencies {
    const broker::Broker* broker;
    env::Executor* executor;  // may block, and is used by nobody else
    env::Clock* clock;
    rpc::RpcObserver* observer;
    monitoring::HttpGuard guard;
    const monitoring::OwnHosts* own_hosts;  // nullptr: whatever the browser calls this node
    std::string record_schemas;             // a folder, as RecordDecoder has it
  };
  // All of it outlives Stop; the executor and the clock outlive the endpoint.
  explicit SearchEndpoint(Dependencies dependencies) : dependencies_(dependencies) {}

  void AddTo(http::RouteTable& routes);

  // The search under way ends first. `done` runs on the executor; no partition is touched any more.
  void Stop(absl::AnyInvocable<void()> done);

 private:
  struct Search;

  http::RouteTable::Abandon Ask(const http::Request& request, http::RouteTable::Respond respond);
  absl::Status Admit(const http::Request& request, std::unique_ptr<SearchQuery>& query) const;
  http::Response Run(const Search& search) const;
  void Report(const Search& search, const absl::Status& status) const;

  const Dependencies dependencies_;
  std::atomic<size_t> admitted_{0};
  std::atomic<bool> stopped_{false};
};

}  // namespace cairn::console
