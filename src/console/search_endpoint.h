// SearchEndpoint: GET /search.json searches all partitions of a topic that this node can read.
//
// A request searches for one second at most, and its answer tells where the next request continues.
// So the page can show progress, and cancels a search by not asking again. Searches run one at a
// time on their own executor, and take at most one processor from clients.
#pragma once

#include <atomic>
#include <memory>
#include <utility>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "base/shared_pool.h"
#include "broker/broker.h"
#include "cluster/quota/client_quotas.h"
#include "cluster/quota/shared_pools.h"
#include "console/search_query.h"
#include "decoding/record_decoder.h"
#include "env/clock.h"
#include "env/executor.h"
#include "http/route_table.h"
#include "monitoring/guarded_routes.h"
#include "monitoring/http_guard.h"
#include "monitoring/own_hosts.h"
#include "rpc/rpc_observer.h"

namespace cairn::console {

// Limit of the queued searches, so that the last one is answered before its browser gives up.
inline constexpr size_t kMaxSearches = 8;

// Lives in a shared_ptr, because a search may still run after its client has gone.
class SearchEndpoint : public std::enable_shared_from_this<SearchEndpoint> {
 public:
  struct Dependencies {
    const broker::Broker* broker;
    cluster::ClientQuotas* quotas;
    cluster::SharedPools* pools;
    env::Executor* executor;  // may block; used for nothing else
    env::Clock* clock;
    rpc::RpcObserver* observer;
    monitoring::HttpGuard guard;
    const monitoring::OwnHosts* own_hosts;  // nullptr: any host name is accepted
    std::function<decoding::SchemaSources(const http::Request& viewer)> record_schemas;
  };
  // All dependencies outlive Stop. The executor and the clock outlive the endpoint.
  explicit SearchEndpoint(Dependencies dependencies) : dependencies_(std::move(dependencies)) {}

  void AddTo(const monitoring::GuardedRoutes& routes);

  // Lets the running search end, and stops using partitions. `done` runs on the executor.
  void Stop(absl::AnyInvocable<void()> done);

 private:
  struct Search;

  http::RouteTable::Abandon Ask(const http::Request& request, http::RouteTable::Respond respond);
  absl::Status Admit(const http::Request& request, std::unique_ptr<SearchQuery>& query) const;
  http::Response Run(const Search& search) const;
  void Report(const Search& search, const absl::Status& status) const;

  const Dependencies dependencies_;
  const std::shared_ptr<base::SharedPool> pool_ =
      base::SharedPool::New("waiting searches", kMaxSearches);
  const std::shared_ptr<void> listed_ = dependencies_.pools->Add("console_searches", pool_);
  std::atomic<bool> stopped_{false};
};

}  // namespace cairn::console
