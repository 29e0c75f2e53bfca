#include "kafka_rpc/connection/connections.h"

#include <utility>

#include "kafka_rpc/limits.h"

namespace cairn::kafka_rpc {

Connections::Connections(env::Executor& loop, const Services& services,
                         std::shared_ptr<base::MemoryPool> budget, Connection::HttpHandler on_http)
    : budget_(std::move(budget)),
      context_{.loop = loop,
               .services = services,
               .budget = budget_,
               .on_closed = [this](const Connection& closed) { open_.Forget(closed); },
               .on_http = std::move(on_http)},
      open_(loop, services.clock, kLookNs) {}

void Connections::Serve(std::unique_ptr<env::Connection> socket, const ClientIdentity& client,
                        std::string received, std::shared_ptr<void> place, int64_t opened_ns) {
  if (open_.stopping()) return;

  const auto connection =
      std::make_shared<Connection>(context_, std::move(socket), client, std::move(place));
  open_.Add(connection);
  connection->Start(std::move(received), opened_ns);
}

void Connections::Stop(int64_t deadline_ms, absl::AnyInvocable<void()> done) {
  open_.Stop(
      deadline_ms, [] { return true; }, std::move(done));
}

}  // namespace cairn::kafka_rpc
