// Services: everything that can be called on the RPC port, whichever server takes the calls:
// log.v1.Log, cairn.v1.Admin, cairn.v1.Groups, cairn.v1.Transactions, health and reflection.
//
// Threads: thread-safe. Produce requests go from a server's thread to the partition's shard,
// fetches to a small pool of reader threads.
#pragma once

#include <array>
#include <cstddef>
#include <memory>
#include <string_view>

#include "base/pool_shares.h"
#include "cluster/node/node.h"
#include "env/clock.h"
#include "env/executor.h"
#include "groups/group_client.h"
#include "port/client_table.h"
#include "rpc/client_identities.h"
#include "rpc/connect/connect_calls.h"
#include "rpc/consumer_positions.h"
#include "rpc/rpc_observer.h"
#include "rpc/server_call.h"
#include "security/access.h"
#include "security/tls/tls_identity.h"
#include "telemetry/head_tracer.h"
#include "transactions/transaction_service.h"

namespace cairn::rpc {

// What grpc.health.v1 knows; "" is the server as a whole.
inline constexpr std::string_view kWholeServer = "";
inline constexpr std::string_view kLogService = "log.v1.Log";
inline constexpr std::string_view kAdminService = "cairn.v1.Admin";
inline constexpr std::string_view kGroupsService = "cairn.v1.Groups";
inline constexpr std::string_view kMirrorsService = "cairn.v1.Mirrors";
inline constexpr std::string_view kQueuesService = "cairn.v1.Queues";
inline constexpr std::string_view kTransactionsService = "cairn.v1.Transactions";
inline constexpr std::array kHealthServices = {kWholeServer,        kLogService,     kAdminService,
                                               kGroupsService,      kMirrorsService, kQueuesService,
                                               kTransactionsService};

struct ServicesOptions {
  // Threads that fetches block on. One per core keeps the page cache and the disk busy.
  size_t reader_threads = 2;
  // With so many bytes of unanswered requests on the node, a stream is read only when all of its
  // own are answered. 0: however many there are.
  uint64_t crowded_bytes = 0;
  // Who may do what; nullptr: everyone everything. Outlives the services.
  const security::Access* access = nullptr;
  // Whether it follows the cluster's policy.
  bool access_from_cluster = false;
  // Whom the servers believe; nullptr: there is no TLS. Outlives the services.
  const security::CurrentTls* tls = nullptr;
  // With it, clients may log in with a password instead of a certificate, and have to show one.
  std::shared_ptr<security::Logins> logins = nullptr;
  // grpc.reflection: what there is to call.
  bool reflection = true;
  // Decides what is traced, and hears of it; nullptr: nothing is. Outlives the services.
  telemetry::HeadTracer* tracer = nullptr;
  // The connections that ListClients shows. Outlives the services.
  const port::ClientTable* clients = nullptr;
};

class Services {
 public:
  // The referents outlive the services, except for `options`.
  Services(cluster::Node& node, groups::GroupClient& groups,
           transactions::TransactionService& transactions, env::Clock& clock, env::Executor& timers,
           RpcObserver& observer, const ServicesOptions& options);
  // The servers have ended their calls.
  ~Services();

  const MethodTable& methods() const;
  // Applies the rate quotas to their calls.
  const http2::Throttle& throttle() const;
  // Who is behind a certificate or a password; null without TLS and passwords.
  const ClientIdentities* identities() const;

  // The same calls by plain requests of HTTP.
  ConnectCalls& connect_calls();

  // The policy or the authorities have changed: ends the streams of whoever may no more.
  void Recheck();

  // What grpc.health.v1 answers for a service of kHealthServices, and tells who watches it. None
  // serves before it was set.
  void SetServing(std::string_view service, bool serving);

  // Answers what the streams have accepted, and ends them with UNAVAILABLE (SHUTTING_DOWN); those
  // that come, too.
  void Drain();

  // Streams that are open now.
  size_t open_streams() const;
  std::shared_ptr<const base::Pool> queued_calls() const;

  // How far those are behind that follow a partition.
  ConsumerLags consumer_lags() const;

 private:
  class Impl;
  const std::unique_ptr<Impl> impl_;
};

}  // namespace cairn::rpc
