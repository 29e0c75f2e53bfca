#include "server/server_config.h"

#include <algorithm>
#include <cctype>
#include <cstdlib>

#include "absl/strings/match.h"
#include "base/quantity.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "cloud/digest.h"
#include "env/host_port.h"
#include "env/posix.h"
#include "env/text_file.h"
#include "port/zone_traffic.h"

namespace cairn::server {
namespace {

constexpr uint64_t kMaxConfigFileBytes = 1 << 20;  // a hundred times what anyone writes

std::string VariableName(std::string_view key) {
  std::string name = base::StrCat("CAIRN_", key);
  std::transform(name.begin(), name.end(), name.begin(),
                 [](unsigned char c) { return static_cast<char>(std::toupper(c)); });
  return name;
}

std::string FlagName(std::string_view key) {
  std::string name = base::StrCat("--", key);
  std::replace(name.begin(), name.end(), '_', '-');
  return name;
}

absl::Status ValidatePair(const security::TlsFiles& files, std::string_view flag) {
  if (files.certificate.empty() != files.key.empty()) {
    return absl::InvalidArgumentError(
        base::StrCat(flag, "cert-file and ", flag, "key-file must be specified together"));
  }
  if (files.certificate.empty() && !files.authorities.empty()) {
    return absl::InvalidArgumentError(
        base::StrCat(flag, "ca-file is given without ", flag, "cert-file"));
  }
  if (files.authorities.empty() && !files.revocations.empty()) {
    return absl::InvalidArgumentError(base::StrCat(flag, "crl-file requires ", flag, "ca-file"));
  }
  return absl::OkStatus();
}

// Anybody who reads a token can use it.
absl::Status ValidateTokens(const ServerConfig& config) {
  if (config.oidc_file.empty() || !config.server_tls.certificate.empty()) return absl::OkStatus();
  for (const std::string& address : {config.bind_addr, config.kafka_gateway_addr}) {
    const auto bind = env::ParseHostPort(address);
    if (!bind.ok() || env::IsLoopback(bind->host)) continue;
    return absl::InvalidArgumentError(
        "--oidc-file needs --server-tls-cert-file and -key-file, except on loopback");
  }
  return absl::OkStatus();
}

absl::Status ValidateSecurity(const ServerConfig& config) {
  CAIRN_RETURN_IF_ERROR(ValidatePair(config.server_tls, "--server-tls-"));
  CAIRN_RETURN_IF_ERROR(ValidatePair(config.peer_tls, "--peer-tls-"));
  if (!config.peer_tls.certificate.empty() && config.peer_tls.authorities.empty()) {
    return absl::InvalidArgumentError(
        "--peer-tls-ca-file is missing: nodes need it to verify each other's certificates");
  }
  if (!config.peer_names.empty() && config.peer_tls.certificate.empty()) {
    return absl::InvalidArgumentError(
        "--peer-names applies to certificates and requires --peer-tls-*-file");
  }
  if (const auto networks = port::ParseRackNetworks(config.rack_networks); !networks.ok()) {
    return absl::InvalidArgumentError(
        base::StrCat("--rack-networks: ", base::StdView(networks.status().message())));
  }
  if (!config.admin_password_file.empty() && !config.passwords) {
    return absl::InvalidArgumentError("--admin-password-file needs --passwords");
  }
  if (config.acl_rules && (!config.acl_model_file.empty() || config.acl_from_cluster)) {
    return absl::InvalidArgumentError(
        "--acl-rules cannot be combined with --acl-model-file or --acl-from-cluster");
  }
  CAIRN_RETURN_IF_ERROR(ValidateTokens(config));
  if (config.acl_model_file.empty() != config.acl_policy_file.empty()) {
    return absl::InvalidArgumentError(
        "--acl-model-file and --acl-policy-file must be specified together");
  }
  if (!config.acl_model_file.empty() && !config.names_clients()) {
    return absl::InvalidArgumentError(
        "--acl-policy-file needs --server-tls-ca-file or --passwords: without authentication, "
        "every request would be denied");
  }
  if (config.health_without_certificate && config.server_tls.authorities.empty()) {
    return absl::InvalidArgumentError(
        "--health-without-certificate has no effect without --server-tls-ca-file");
  }
  if (config.acl_from_cluster && config.acl_model_file.empty()) {
    return absl::InvalidArgumentError(
        "--acl-from-cluster needs --acl-model-file and --acl-policy-file, which apply until the "
        "cluster has a policy");
  }
  if (!config.audit.path.empty() && config.acl_model_file.empty() && !config.has_logins() &&
      !config.acl_rules) {
    return absl::InvalidArgumentError(
        "--audit-log requires --acl-model-file and --acl-policy-file, or --passwords, --oidc-file "
        "or --acl-rules");
  }
  return absl::OkStatus();
}

// What connections from other machines would need.
std::string_view MissingSecurity(const ServerConfig& config) {
  if (config.server_tls.certificate.empty() || !config.names_clients()) {
    return config.has_logins() ? "--server-tls-cert-file and -key-file"
                               : "--server-tls-cert-file, -key-file and -ca-file";
  }
  if (config.peer_tls.authorities.empty()) return "--peer-tls-cert-file, -key-file and -ca-file";
  return "";
}

bool IsFlagGiven(const ConfigSources& sources, const ConfigKey& key) {
  return std::any_of(sources.flags.begin(), sources.flags.end(),
                     [&](const auto& flag) { return FindConfigKey(flag.first) == &key; });
}

absl::Status SetFromVariable(ServerConfig& config, const ConfigKey& key, std::string_view text,
                             std::string_view variable) {
  const absl::Status set = SetConfigValue(config, key.name, text, variable);
  if (set.ok() || !text.starts_with("tcp://")) return set;
  return absl::InvalidArgumentError(
      base::StrCat(base::StdView(set.message()),
                   "; Kubernetes sets this variable for a service of that name: specify ",
                   FlagName(key.name), ", or set enableServiceLinks: false for the pod"));
}

// Errors: FAILED_PRECONDITION for a `host` beyond loopback without certificates.
absl::Status CheckExposed(const ServerConfig& config, std::string_view flag,
                          std::string_view address, const std::string& host) {
  const std::string_view missing = MissingSecurity(config);
  if (config.insecure || env::IsLoopback(host) || missing.empty()) return absl::OkStatus();
  return absl::FailedPreconditionError(
      base::StrCat(flag, address, " is reachable from other machines, and ", missing,
                   " are missing: specify them, bind to 127.0.0.1, or add --insecure if the "
                   "network is trusted"));
}

absl::Status ValidateGateway(const ServerConfig& config) {
  const std::string& address = config.kafka_gateway_addr;
  const std::string& advertised = config.kafka_gateway_advertise_addr;
  if (address.empty() && advertised.empty()) return absl::OkStatus();
  if (address.empty()) {
    return absl::InvalidArgumentError(
        "--kafka-gateway-advertise-addr needs --kafka-gateway-addr, the address to listen on");
  }
  if (config.no_kafka) {
    return absl::InvalidArgumentError("--kafka-gateway-addr and --no-kafka are mutually exclusive");
  }
  const auto bind = env::ParseHostPort(address);
  if (!bind.ok()) {
    return absl::InvalidArgumentError(
        base::StrCat("--kafka-gateway-addr: ", base::StdView(bind.status().message())));
  }
  if (const auto told = env::ParseHostPort(advertised); !advertised.empty() && !told.ok()) {
    return absl::InvalidArgumentError(
        base::StrCat("--kafka-gateway-advertise-addr: ", base::StdView(told.status().message())));
  }
  return CheckExposed(config, "--kafka-gateway-addr ", address, bind->host);
}

}  // namespace

absl::Status SetConfigValue(ServerConfig& config, std::string_view name, std::string_view text,
                            std::string_view where) {
  const ConfigKey* key = FindConfigKey(name);
  if (key == nullptr)
    return absl::InvalidArgumentError(base::StrCat(where, ": there is no such key"));
  absl::Status set = key->Set(config, text);
  if (set.ok()) return set;
  return absl::InvalidArgumentError(base::StrCat(where, ": ", base::StdView(set.message())));
}

absl::Status ConfigKey::Set(ServerConfig& config, std::string_view text) const {
  if (const auto unit = base::UnitOfSetting(name)) {
    CAIRN_ASSIGN_OR_RETURN(const int64_t number, base::ParseWholeQuantity(text, *unit));
    CAIRN_RETURN_IF_ERROR(base::CheckUnitIsGiven(name, text));
    return set(config, base::StrCat(number));
  }
  if (!is_path() || (text != "~" && !text.starts_with("~/"))) return set(config, text);
  const char* home = std::getenv("HOME");
  if (home == nullptr || *home == '\0') {
    return absl::InvalidArgumentError(
        base::StrCat("\"", text, "\" refers to the home directory, but HOME is not set"));
  }
  return set(config, base::StrCat(home, text.substr(1)));
}

std::map<std::string, std::string> TlsFilesBySetting(const ServerConfig& config) {
  std::map<std::string, std::string> paths;
  const auto add = [&paths](const std::string& side, const security::TlsFiles& files) {
    paths[side + "_tls_cert_file"] = files.certificate;
    paths[side + "_tls_key_file"] = files.key;
    paths[side + "_tls_ca_file"] = files.authorities;
    paths[side + "_tls_crl_file"] = files.revocations;
  };
  add("server", config.server_tls);
  add("peer", config.peer_tls);
  std::erase_if(paths, [](const auto& entry) { return entry.second.empty(); });
  return paths;
}

absl::StatusOr<ServerConfig> LoadConfig(const ConfigSources& sources) {
  ServerConfig config;
  for (const std::optional<std::string>* file : {&sources.defaults_file, &sources.config_file}) {
    if (!file->has_value()) continue;
    const auto fs = env::NewPosixFileSystem();
    CAIRN_ASSIGN_OR_RETURN(const std::string text,
                           env::ReadTextFile(*fs, **file, kMaxConfigFileBytes));
    CAIRN_RETURN_IF_ERROR(ApplyConfigText(config, text, **file));
    if (file == &sources.config_file) config.file_digest = cloud::Sha256Hex(text);
  }
  if (sources.environment) {
    config.otel_variables = otel::ReadVariables(sources.environment);
    for (const ConfigKey& key : ConfigKeys()) {
      const std::string variable = VariableName(key.name);
      const char* text = sources.environment(variable.c_str());
      if (text == nullptr || IsFlagGiven(sources, key)) continue;
      CAIRN_RETURN_IF_ERROR(SetFromVariable(config, key, text, variable));
    }
  }
  for (const auto& [key, text] : sources.flags) {
    CAIRN_RETURN_IF_ERROR(SetConfigValue(config, key, text, FlagName(key)));
  }
  return config;
}

absl::Status ValidateConfig(const ServerConfig& config) {
  if (config.data_dir.empty()) return absl::InvalidArgumentError("--data-dir is empty");
  const auto bind = env::ParseHostPort(config.bind_addr);
  if (!bind.ok()) {
    return absl::InvalidArgumentError(
        base::StrCat("--bind-addr: ", base::StdView(bind.status().message())));
  }
  if (config.group_min_session_timeout_ms > config.group_max_session_timeout_ms) {
    return absl::InvalidArgumentError(
        "--group-min-session-timeout-ms exceeds --group-max-session-timeout-ms");
  }
  CAIRN_RETURN_IF_ERROR(ValidateSecurity(config));
  CAIRN_RETURN_IF_ERROR(CheckExposed(config, "--bind-addr ", config.bind_addr, bind->host));
  CAIRN_RETURN_IF_ERROR(ValidateGateway(config));
  if (bind->port != 0 && bind->port == config.rpc_port) {
    return absl::InvalidArgumentError(base::StrCat("--bind-addr and --rpc-port use the same port, ",
                                                   config.rpc_port,
                                                   "; gossip and RPC need separate ports"));
  }
  CAIRN_RETURN_IF_ERROR(decoding::CheckRegistryOptions(config.schema_registry));
  if (!config.record_schemas.empty()) {
    const auto listed = env::NewPosixFileSystem()->List(config.record_schemas);
    if (!listed.ok()) {
      return absl::InvalidArgumentError(
          base::StrCat("--record-schemas: ", base::StdView(listed.status().message())));
    }
  }
  for (const std::string& address : config.start_join_addrs) {
    if (const auto join = env::ParseHostPort(address); !join.ok()) {
      return absl::InvalidArgumentError(
          base::StrCat("--start-join-addrs: ", base::StdView(join.status().message())));
    }
  }
  if (!config.advertise_addr.empty()) {
    if (const auto own = env::ParseHostPort(config.advertise_addr); !own.ok()) {
      return absl::InvalidArgumentError(
          base::StrCat("--advertise-addr: ", base::StdView(own.status().message())));
    }
  }
  if (config.election_timeout_ms < 3 * config.heartbeat_ms) {
    return absl::InvalidArgumentError(
        base::StrCat("--election-timeout-ms ", config.election_timeout_ms,
                     " is less than three times --heartbeat-ms, ", config.heartbeat_ms,
                     ": a single late heartbeat would trigger an election"));
  }
  if (absl::Status topics = broker::ValidateTopicSettings(config.default_settings); !topics.ok()) {
    return absl::InvalidArgumentError(
        base::StrCat("topic defaults: ", base::StdView(topics.message())));
  }
  return absl::OkStatus();
}

}  // namespace cairn::server
