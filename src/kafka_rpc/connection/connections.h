// Connections: the Kafka client connections of one event loop.
#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "absl/functional/any_invocable.h"
#include "base/memory_pool.h"
#include "env/executor.h"
#include "kafka_rpc/connection/connection.h"
#include "kafka_rpc/services.h"
#include "port/open_clients.h"

namespace cairn::kafka_rpc {

// Belongs to the loop.
class Connections {
 public:
  // `loop` and `services` outlive it.
  Connections(env::Executor& loop, const Services& services,
              std::shared_ptr<base::MemoryPool> budget, Connection::HttpHandler on_http = nullptr);

  // Serves a client from which `received` was already read. `place` is released when it leaves.
  void Serve(std::unique_ptr<env::Connection> socket, const ClientIdentity& client,
             std::string received, std::shared_ptr<void> place, int64_t opened_ns);

  // Closes each connection when its requests are answered, or after `deadline_ms`, and then calls
  // `done`. Call it only once.
  void Stop(int64_t deadline_ms, absl::AnyInvocable<void()> done);

 private:
  // The requests that hold some of this memory share the pool.
  const std::shared_ptr<base::MemoryPool> budget_;
  const Connection::Context context_;
  port::OpenClients<Connection> open_;
};

}  // namespace cairn::kafka_rpc
