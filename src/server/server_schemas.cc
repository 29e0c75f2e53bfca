#include "server/server_schemas.h"

#include <chrono>
#include <future>
#include <utility>

#include "decoding/schema_registry.h"
#include "env/posix.h"
#include "operations/catalog.h"
#include "schemas/api/routes.h"

namespace cairn::server {
namespace {

http::Request IdentityOfRequest(const http::Request& request) {
  return {.method = "GET",
          .subject = request.subject,
          .address = request.address,
          .password_changed = request.password_changed,
          .principals = request.principals};
}

class SchemaRequestGuard final : public operations::Guard {
 public:
  SchemaRequestGuard(const monitoring::HttpGuard& guard, const http::Request& request)
      : guard_(guard), request_(IdentityOfRequest(request)) {}

  absl::Status Check(const operations::Operation& operation,
                     const operations::Target& target) const override {
    return guard_.CheckTarget(request_, operation, target);
  }
  bool May(const operations::Operation& operation, std::string_view name) const override {
    return guard_.May(request_, operation, name);
  }
  bool uses_acls() const override { return guard_.uses_acls(); }

 private:
  const monitoring::HttpGuard guard_;
  const http::Request request_;
};

}  // namespace

ServerSchemas::ServerSchemas(cluster::Node& node) : node_(node) {
  registry_ = schemas::Registry::Start(node, loop_, env::SystemRandom());
}

void ServerSchemas::Stop(absl::AnyInvocable<void()> done) {
  loop_.Post([this, then = std::move(done)]() mutable {
    registry_->Stop();
    then();
  });
}

void ServerSchemas::AddTo(http::RouteTable& routes, const monitoring::HttpGuard& guard,
                          const std::optional<monitoring::OwnHosts>& own_hosts) {
  const auto serve = [this, guard, own_hosts](const http::Request& request,
                                              http::RouteTable::Respond respond) {
    absl::Status admitted = own_hosts ? own_hosts->CheckBrowser(request) : absl::OkStatus();
    admitted.Update(guard.Admit(request, operations::kDiscover));
    if (admitted.ok()) {
      registry_->Serve(request, std::make_unique<SchemaRequestGuard>(guard, request),
                       std::move(respond));
    } else {
      respond(schemas::ToResponse(admitted));
    }
    return [] {};  // the request ends by its own deadline
  };
  for (const std::string_view root : schemas::kApiRoots) routes.AddTree(root, serve);
}

absl::StatusOr<std::string> ServerSchemas::Get(const monitoring::HttpGuard& guard,
                                               http::Request request, const std::string& target,
                                               int64_t timeout_ms) {
  request.path = target;
  request.query = "deleted=true";
  // Shared, because the response may come after the timeout, or never.
  const auto promise = std::make_shared<std::promise<http::Response>>();
  std::future<http::Response> future = promise->get_future();
  registry_->Serve(request, std::make_unique<SchemaRequestGuard>(guard, request),
                   [promise](http::Response response) { promise->set_value(std::move(response)); });
  if (future.wait_for(std::chrono::milliseconds(timeout_ms)) != std::future_status::ready) {
    return absl::UnavailableError("the schema registry has timed out");
  }
  http::Response response = future.get();
  return decoding::ReadRegistryResponse(response.status, std::move(response.body));
}

std::function<decoding::SchemaSources(const http::Request&)> ServerSchemas::ForConsole(
    decoding::SchemaSources configured, const monitoring::HttpGuard& guard) {
  return [this, common = std::move(configured), guard](const http::Request& viewer) {
    decoding::SchemaSources sources = common;
    if (sources.registry != nullptr || node_.PartitionCountOf(broker::kSchemasTopic) == 0) {
      return sources;
    }
    // Viewers share no cache, because their permissions differ.
    sources.registry = std::make_shared<decoding::SchemaRegistry>(
        std::bind_front(&ServerSchemas::Get, this, guard, IdentityOfRequest(viewer)),
        env::SystemClock(), decoding::SchemaRegistry::Role::kDefault);
    return sources;
  };
}

}  // namespace cairn::server
