#include "apps/schema/registry_client.h"

#include <nlohmann/json.hpp>
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/str_join.h"
#include "absl/time/clock.h"
#include "base/items.h"
#include "base/json.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "client/channel.h"
#include "client/client_impl.h"
#include "decoding/registry_http.h"
#include "decoding/schema_json.h"
#include "env/posix.h"

namespace cairn::apps {

RegistryClient::RegistryClient(ClientOptions options)
    : options_(std::move(options)),
      http_({.ca_file = options_.tls.ca_file,
             .timeout_ms = options_.timeout_ms,
             .bypass_proxy = true,
             .cert_file = options_.tls.cert_file,
             .key_file = options_.tls.key_file}) {
  const bool has_tls = !options_.tls.ca_file.empty() || !options_.tls.cert_file.empty();
  for (const std::string_view address : base::ItemsOf(options_.address, ",")) {
    urls_.push_back(base::StrCat(has_tls ? "https://" : "http://", client::WithoutScheme(address)));
  }
}

absl::StatusOr<std::string> RegistryClient::Authorization() const {
  if (options_.token) {
    CAIRN_ASSIGN_OR_RETURN(const std::string token, options_.token());
    return "Bearer " + token;
  }
  return options_.user.empty()
             ? ""
             : "Basic " + absl::Base64Escape(options_.user + ":" + options_.password);
}

absl::StatusOr<std::string> RegistryClient::Send(const std::string& method,
                                                 const std::string& target,
                                                 const std::string& body) {
  constexpr size_t kMaxResponseBytes = 64 << 20;
  if (urls_.empty()) return absl::InvalidArgumentError("--addr names no node");
  // A second DELETE of "latest" would delete another version, so this finds the node for the first.
  if (method == "DELETE") CAIRN_RETURN_IF_ERROR(Send("GET", "/mode").status());
  std::vector<env::Slice> content;
  content.emplace_back(std::string(body));
  env::HttpRequest request{.method = method,
                           .url = "",
                           .headers = {{"content-type", "application/vnd.schemaregistry.v1+json"}},
                           .content = body.empty() ? nullptr : &content,
                           .max_answer_bytes = kMaxResponseBytes};
  CAIRN_ASSIGN_OR_RETURN(const std::string authorization, Authorization());
  if (!authorization.empty()) request.headers["authorization"] = authorization;
  const absl::Time deadline = absl::Now() + absl::Milliseconds(options_.timeout_ms);
  for (size_t tries = 1;; ++tries) {
    const std::string& url = urls_[current_];
    request.url = url + target;
    auto answer = http_.Send(request);
    absl::StatusOr<std::string> result =
        answer.ok() ? decoding::ReadRegistryResponse(answer->status, std::move(answer->body))
                    : absl::Status(answer.status().code(),
                                   base::StrCat(url, ": ", answer.status().message()));
    if (!absl::IsUnavailable(result.status())) return result;
    current_ = (current_ + 1) % urls_.size();
    // A node that responds has already waited for its cluster.
    if (method == "DELETE" || absl::Now() >= deadline || (answer.ok() && tries >= urls_.size())) {
      return result;
    }
    if (tries >= urls_.size()) absl::SleepFor(absl::Milliseconds(200));
  }
}

absl::StatusOr<nlohmann::json> RegistryClient::Call(const std::string& method,
                                                    const std::string& target,
                                                    const nlohmann::json& body) {
  return ParseRegistryJson(Send(method, target, body.is_null() ? "" : base::DumpJson(body)));
}

schemas::RegistryGet RegistryClient::Getter() {
  return [this](const std::string& target) { return ParseRegistryJson(Send("GET", target)); };
}

schemas::RegistryPost RegistryClient::Poster() {
  return [this](const std::string& target, const nlohmann::json& body) {
    return Call("POST", target, body);
  };
}

std::shared_ptr<decoding::SchemaRegistry> OpenClusterSchemas(std::shared_ptr<Client> client,
                                                             decoding::SchemaRegistry::Role role) {
  using decoding::SchemaRegistry;
  auto get = [cluster = std::move(client), registry = std::shared_ptr<RegistryClient>()](
                 const std::string& path, int64_t /*timeout_ms*/) mutable {
    ClientOptions options = cluster->impl().options();
    options.address = absl::StrJoin(cluster->impl().brokers().Addresses(), ",");
    options.timeout_ms = SchemaRegistry::kTimeoutMs;
    if (registry == nullptr || registry->options().address != options.address)
      registry = std::make_shared<RegistryClient>(std::move(options));
    return registry->Send("GET", path + "?deleted=true");
  };
  return std::make_shared<SchemaRegistry>(std::move(get), env::SystemClock(), role,
                                          SchemaRegistry::Misses::kUnlimited);
}

absl::StatusOr<nlohmann::json> ParseRegistryJson(const absl::StatusOr<std::string>& body) {
  CAIRN_RETURN_IF_ERROR(body.status());
  if (!decoding::CheckSchemaJson(*body).ok()) {
    return absl::UnavailableError("the response is not JSON; is this a schema registry?");
  }
  return absl::StatusOr<nlohmann::json>(absl::in_place, base::ParseJson(*body));
}

}  // namespace cairn::apps
