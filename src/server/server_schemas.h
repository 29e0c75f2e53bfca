// ServerSchemas: the schema registry of a server, with its thread and its HTTP routes. Thread-safe.
#pragma once

#include <functional>
#include <memory>
#include <optional>

#include "decoding/record_decoder.h"
#include "env/event_loop.h"
#include "http/route_table.h"
#include "monitoring/http_guard.h"
#include "monitoring/own_hosts.h"
#include "schemas/registry.h"

namespace cairn::server {

class ServerSchemas {
 public:
  // `node` outlives it.
  explicit ServerSchemas(cluster::Node& node);

  // `own_hosts`: the names under which browsers may ask; nullopt: any.
  void AddTo(http::RouteTable& routes, const monitoring::HttpGuard& guard,
             const std::optional<monitoring::OwnHosts>& own_hosts);

  // The schemas with which the console decodes records for a viewer: `configured`, and unless that
  // names a registry, those of this cluster that the viewer may read.
  std::function<decoding::SchemaSources(const http::Request& viewer)> ForConsole(
      decoding::SchemaSources configured, const monitoring::HttpGuard& guard);

  const schemas::Registry& registry() const { return *registry_; }
  void Stop(absl::AnyInvocable<void()> done);

 private:
  // As decoding::GetFromRegistry, with the identity of `request`.
  absl::StatusOr<std::string> Get(const monitoring::HttpGuard& guard, http::Request request,
                                  const std::string& target, int64_t timeout_ms);

  cluster::Node& node_;
  std::shared_ptr<schemas::Registry> registry_;  // shared with the node's partitions
  env::EventLoop loop_{"cairn-schemas"};         // ends before the registry
};

}  // namespace cairn::server
