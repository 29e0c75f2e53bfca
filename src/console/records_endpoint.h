// RecordsEndpoint: GET /records.json returns a few records of a partition to a browser, and can
// wait for the next ones.
//
// It stands between the HTTP server, on the network's loop, and the partition. The console's own
// executor reads the partition, so viewers take no reader thread from clients. Each admitted
// request is a Poll. It lives on the executor until it is answered, its client leaves, its time is
// over, or the endpoint stops.
#pragma once

#include <memory>
#include <set>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "base/shared_pool.h"
#include "broker/broker.h"
#include "cluster/quota/client_quotas.h"
#include "cluster/quota/shared_pools.h"
#include "console/records_json.h"
#include "console/records_query.h"
#include "decoding/record_decoder.h"
#include "env/clock.h"
#include "env/executor.h"
#include "http/route_table.h"
#include "monitoring/guarded_routes.h"
#include "monitoring/http_guard.h"
#include "monitoring/own_hosts.h"
#include "rpc/rpc_observer.h"

namespace cairn::console {

// Limit of the polls, each of which may hold an answer of kMaxAnswerBytes.
inline constexpr size_t kMaxPolls = 128;

// Lives in a shared_ptr, because shards may answer after the client has gone.
class RecordsEndpoint : public std::enable_shared_from_this<RecordsEndpoint> {
 public:
  struct Dependencies {
    const broker::Broker* broker;
    cluster::ClientQuotas* quotas;
    cluster::SharedPools* pools;
    env::Executor* executor;  // may block
    env::Clock* clock;
    rpc::RpcObserver* observer;  // gets each request like an RPC
    monitoring::HttpGuard guard;
    const monitoring::OwnHosts* own_hosts;  // nullptr: any host name is accepted
    std::function<decoding::SchemaSources(const http::Request& viewer)> record_schemas;
  };
  // All dependencies outlive Stop. The executor and the clock outlive the endpoint.
  explicit RecordsEndpoint(Dependencies dependencies);
  ~RecordsEndpoint();

  void AddTo(const monitoring::GuardedRoutes& routes);

  // Answers the waiting and all later requests with SHUTTING_DOWN, and stops using partitions.
  // `done` runs on the executor.
  void Stop(absl::AnyInvocable<void()> done);

 private:
  struct Poll;
  using PollPtr = std::shared_ptr<Poll>;

  // On the network's loop.
  http::RouteTable::Abandon Ask(const http::Request& request, http::RouteTable::Respond respond);
  absl::Status Admit(Poll& poll);
  // Reports the request to the observer. Any thread.
  void Report(const Poll& poll, const absl::Status& status) const;

  // On the executor.
  void Begin(const PollPtr& poll);
  void Read(const PollPtr& poll, broker::LogPlace where, size_t max_bytes, broker::ReadUntil until);
  void OnRead(const PollPtr& poll, const absl::StatusOr<broker::FetchResult>& fetched);
  // The policy may have changed while the request waited.
  absl::Status CheckAgain(Poll& poll) const;
  void Answer(const PollPtr& poll);
  void Finish(const PollPtr& poll, const absl::Status& status, std::string json = {});
  // Releases the poll's resources without an answer.
  void Release(const PollPtr& poll, const absl::Status& status);

  const Dependencies dependencies_;
  env::ExecutorWorkers workers_;
  const std::shared_ptr<base::SharedPool> pool_ =
      base::SharedPool::New("waiting requests for records", kMaxPolls);
  const std::shared_ptr<void> listed_ = dependencies_.pools->Add("console_reads", pool_);
  // On the executor.
  std::set<PollPtr> polls_;
  bool stopped_ = false;
};

}  // namespace cairn::console
