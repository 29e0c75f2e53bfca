// KafkaServer: serves the clients of Apache Kafka on connections that others have accepted.
//
// Between the port multiplexer, which knows them by their first bytes, and the node. It has event
// loops of its own: a handshake or a large batch takes a millisecond, which the shards and the
// network loop do not have.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "cluster/node/node.h"
#include "env/clock.h"
#include "env/event_loop.h"
#include "env/host_port.h"
#include "env/network.h"
#include "env/worker_pool.h"
#include "groups/coordinators.h"
#include "kafka_rpc/client_identity.h"
#include "kafka_rpc/connection/connections.h"
#include "kafka_rpc/gateway/passed_calls.h"
#include "kafka_rpc/kafka_observer.h"
#include "kafka_rpc/limits.h"
#include "kafka_rpc/services.h"
#include "port/client_loops.h"

namespace cairn::kafka_rpc {

struct KafkaServerOptions {
  size_t loops = 1;
  size_t workers = 2;
  // Shared with the node's other server, and with the requests.
  std::shared_ptr<base::MemoryPool> requests = base::MemoryPool::New(kMaxRequestBytes);
  Guards guards;            // with `tls`, connections begin with a handshake
  bool auto_create = true;  // clients may make topics by asking for them
  // Clients reach the cluster through this address alone (gateway.h).
  std::optional<env::HostPort> gateway = std::nullopt;
  // Takes over a client that begins as one of HTTP does, on the loop that its socket belongs to:
  // behind TLS nobody has looked before. `received` was read. Without it such a client is refused.
  std::function<void(std::unique_ptr<env::Connection> socket, env::EventLoop& loop,
                     std::string received, std::string subject, security::Principals principals)>
      on_http = nullptr;
  // Hears of handshakes that failed, on the loops.
  std::function<void(const std::string& peer, const absl::Status& why)> on_tls_refused =
      [](const std::string&, const absl::Status&) {};
};

class KafkaServer {
 public:
  // The referents outlive the server.
  KafkaServer(cluster::Node& node, groups::Coordinators& groups,
              transactions::TransactionService& transactions, env::Clock& clock,
              KafkaObserver& observer, KafkaServerOptions options);
  // After Stop, and after the node's: it still answers what was accepted.
  ~KafkaServer();

  // Takes over a connection of which `first_bytes` were read. On the executor of the connection.
  void Take(std::unique_ptr<env::Connection> connection, std::string first_bytes);

  // Answers a client of another node's gateway (passed_calls.h). Thread-safe; not after Stop.
  void AnswerPassed(std::string payload, PassedDone done);

  // Begins no more requests, answers those that are under way, for `deadline_ms` at most, and
  // closes all connections. Nothing may be taken any more. Blocking. Idempotent.
  void Stop(int64_t deadline_ms);

 private:
  port::ClientLoops::Options LoopOptions();

  const KafkaServerOptions options_;
  env::WorkerPool workers_;
  TopicIds topic_ids_;
  const Services here_;  // of requests that this node answers as the node that it is
  const std::optional<Gateway> gateway_;
  const Services services_;                                // of the clients
  std::vector<std::unique_ptr<Connections>> connections_;  // of each loop
  port::ClientLoops loops_;                                // behind what its tasks use
  std::atomic<size_t> next_loop_{0};                       // for passed calls, in turn
  bool stopped_ = false;
};

}  // namespace cairn::kafka_rpc
