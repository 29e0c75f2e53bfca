// RegistryClient: requests to the schema registry of the cluster that the client flags name.
// Blocking; thread-compatible.
#pragma once

#include <cstdint>
#include <functional>
#include <nlohmann/json_fwd.hpp>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "apps/command.h"
#include "env/http_client.h"

namespace cairn::apps {

class RegistryClient {
 public:
  // Sends nothing yet.
  explicit RegistryClient(const ClientFlags& flags);

  // Tries the addresses until one responds or the timeout ends. A DELETE is sent once. Errors: as
  // decoding::ReadRegistryResponse and env::HttpClient::Send.
  absl::StatusOr<std::string> Send(const std::string& method, const std::string& target,
                                   const std::string& body = "");
  // The same with JSON. A null body is left out.
  absl::StatusOr<nlohmann::json> Call(const std::string& method, const std::string& target,
                                      const nlohmann::json& body);

 private:
  absl::StatusOr<std::string> Authorization() const;

  const ClientFlags flags_;
  const std::function<absl::StatusOr<std::string>()> token_;
  std::vector<std::string> urls_;
  size_t current_ = 0;
  std::string authorization_;
  env::HttpClient http_;
};

// Errors: those of `body`; UNAVAILABLE if it is not JSON.
absl::StatusOr<nlohmann::json> ParseRegistryJson(const absl::StatusOr<std::string>& body);

}  // namespace cairn::apps
