// Connections: those of Kafka's clients that live on one event loop.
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

  // Serves a client of which `received` was read already. `place` is let go when it has left.
  void Serve(std::unique_ptr<env::Connection> socket, ClientIdentity client, std::string received,
             std::shared_ptr<void> place, int64_t opened_ns);

  // Closes each connection when its requests are answered, or after `deadline_ms`; then `done`.
  // Once.
  void Stop(int64_t deadline_ms, absl::AnyInvocable<void()> done);

 private:
  const std::shared_ptr<base::MemoryPool> budget_;  // shared with the requests that hold some of it
  const Connection::Context context_;
  port::OpenClients<Connection> open_;
};

}  // namespace cairn::kafka_rpc
