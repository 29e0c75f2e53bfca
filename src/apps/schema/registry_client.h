// RegistryClient: requests to the schema registry of the cluster that the client options name.
// Blocking; thread-compatible.
#pragma once

#include <cstdint>
#include <memory>
#include <nlohmann/json_fwd.hpp>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "cairn/client.h"
#include "decoding/schema_registry.h"
#include "env/http_client.h"
#include "schemas/transfer/rest_source.h"
#include "schemas/transfer/transfer.h"

namespace cairn::apps {

class RegistryClient {
 public:
  // Sends nothing yet.
  explicit RegistryClient(ClientOptions options);

  // Tries the addresses until one responds or the timeout ends. A DELETE is sent once. Errors: as
  // decoding::ReadRegistryResponse and env::HttpClient::Send.
  absl::StatusOr<std::string> Send(const std::string& method, const std::string& target,
                                   const std::string& body = "");
  // The same with JSON. A null body is left out.
  absl::StatusOr<nlohmann::json> Call(const std::string& method, const std::string& target,
                                      const nlohmann::json& body);

  const ClientOptions& options() const { return options_; }
  // These borrow the client.
  schemas::RegistryGet Getter();
  schemas::RegistryPost Poster();

 private:
  absl::StatusOr<std::string> Authorization() const;

  const ClientOptions options_;
  std::vector<std::string> urls_;
  size_t current_ = 0;
  env::HttpClient http_;
};

// The schemas of the client's cluster, from any node that the client knows.
std::shared_ptr<decoding::SchemaRegistry> OpenClusterSchemas(std::shared_ptr<Client> client,
                                                             decoding::SchemaRegistry::Role role);

// Errors: those of `body`; UNAVAILABLE if it is not JSON.
absl::StatusOr<nlohmann::json> ParseRegistryJson(const absl::StatusOr<std::string>& body);

}  // namespace cairn::apps
