// ServerGroups: the consumer groups and transactions of a server: its own coordinators, and the
// route to those of other nodes.
#pragma once

#include <atomic>

#include "env/event_loop.h"
#include "groups/coordinators.h"
#include "groups/group_client.h"
#include "monitoring/logger.h"
#include "server/server_config.h"
#include "transactions/transaction_service.h"

namespace cairn::server {

// Thread-safe, as its parts are.
class ServerGroups {
 public:
  struct Queues {
    const security::Access* access;  // may be null
    uint64_t schedule_bytes;
  };

  // The coordinators run on `shards`, and the rest on `loop`. All referents outlive this
  // object.
  ServerGroups(const ServerConfig& config, cluster::Node& node, env::EventLoop& loop,
               const std::vector<cluster::CoordinatorExecutors>& shards, monitoring::Logger& logger,
               const Queues& queues);
  ~ServerGroups();

  // Adds the calls of other nodes about consumer groups. `here` is null while the server starts.
  static void AddMethods(cluster::Peers& peers, const std::atomic<ServerGroups*>& here);

  groups::Coordinators& coordinators() { return coordinators_; }
  groups::GroupClient& client() { return client_; }
  transactions::TransactionService& transactions() { return transactions_; }

  // Ends the coordinators. Blocks.
  void Stop();

 private:
  // In dependency order.
  groups::Coordinators coordinators_;
  groups::GroupClient client_;
  transactions::TransactionService transactions_;
};

}  // namespace cairn::server
