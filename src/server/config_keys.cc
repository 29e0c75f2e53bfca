#include <algorithm>
#include <array>
#include <charconv>
#include <limits>

#include "absl/strings/ascii.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "base/shown_url.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "cluster/plan/identity/cluster_identity.h"
#include "gossip/wire/keyring.h"
#include "otel/options.h"
#include "server/server_config.h"
#include "server/super_user_list.h"

namespace cairn::server {
namespace {

// The largest configuration values that make sense. A larger value is probably a typing error.
constexpr uint32_t kMaxShards = 1024;
constexpr int64_t kMaxBytes = int64_t{1} << 50;

absl::StatusOr<int64_t> ParseInteger(std::string_view text, int64_t least, int64_t most) {
  int64_t value = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), value);
  if (error != std::errc() || end != text.data() + text.size() || value < least || value > most) {
    return absl::InvalidArgumentError(
        base::StrCat("\"", text, "\" is not a whole number from ", least, " to ", most));
  }
  return value;
}

absl::StatusOr<bool> ParseBool(std::string_view text) {
  const std::string word = absl::AsciiStrToLower(base::AbslView(text));
  if (word == "true" || word == "1" || word == "yes" || word == "on") return true;
  if (word == "false" || word == "0" || word == "no" || word == "off") return false;
  return absl::InvalidArgumentError(base::StrCat("\"", text, "\" is neither true nor false"));
}

// Setters and texts of members, so that a row of the table is one line.
template <auto kMember>
absl::Status SetText(ServerConfig& config, std::string_view text) {
  config.*kMember = text;
  return absl::OkStatus();
}
template <auto kMember>
std::string ShowText(const ServerConfig& config) {
  return config.*kMember;
}

template <auto kMember>
absl::Status SetBool(ServerConfig& config, std::string_view text) {
  const auto value = ParseBool(text);
  if (value.ok()) config.*kMember = *value;
  return value.status();
}
template <auto kMember>
std::string ShowBool(const ServerConfig& config) {
  return config.*kMember ? "true" : "false";
}

template <auto kMember, int64_t kLeast, int64_t kMost>
absl::Status SetInteger(ServerConfig& config, std::string_view text) {
  const auto value = ParseInteger(text, kLeast, kMost);
  if (value.ok())
    config.*kMember = static_cast<std::remove_reference_t<decltype(config.*kMember)>>(*value);
  return value.status();
}
template <auto kMember>
std::string ShowInteger(const ServerConfig& config) {
  return base::StrCat(config.*kMember);
}

// The same for a member of default_settings; the ranges are checked together by ValidateConfig.
template <auto kMember>
absl::Status SetTopic(ServerConfig& config, std::string_view text) {
  const auto value = ParseInteger(text, -1, std::numeric_limits<int64_t>::max());
  if (value.ok()) config.default_settings.*kMember = *value;
  return value.status();
}
template <auto kMember>
std::string ShowTopic(const ServerConfig& config) {
  return base::StrCat(config.default_settings.*kMember);
}

template <auto kMember>
absl::Status SetList(ServerConfig& config, std::string_view text) {
  std::vector<std::string>& list = config.*kMember;
  list.clear();
  for (absl::string_view part : absl::StrSplit(base::AbslView(text), ',', absl::SkipWhitespace())) {
    list.emplace_back(absl::StripAsciiWhitespace(part));
  }
  return absl::OkStatus();
}
template <auto kMember>
std::string ShowList(const ServerConfig& config) {
  return absl::StrJoin(config.*kMember, ",");
}

absl::Status SetSuperUsers(ServerConfig& config, std::string_view text) {
  CAIRN_ASSIGN_OR_RETURN(config.super_users, ParseSuperUsers(text));
  return absl::OkStatus();
}

// The same for a text of server_tls, peer_tls or archive.
template <auto kFiles, auto kMember>
absl::Status SetFile(ServerConfig& config, std::string_view text) {
  config.*kFiles.*kMember = text;
  return absl::OkStatus();
}
template <auto kFiles, auto kMember>
std::string ShowFile(const ServerConfig& config) {
  return config.*kFiles.*kMember;
}
template <auto kFiles, auto kMember>
std::string ShowUrl(const ServerConfig& config) {
  return base::ShownUrl(config.*kFiles.*kMember);
}

// Keys are checked when they are set. They are never shown, not even in errors.
absl::Status SetKey(ServerConfig& config, std::string_view text) {
  if (!text.empty()) {
    if (const auto key = gossip::ParseKey(text); !key.ok()) {
      return absl::InvalidArgumentError(
          "expected a base64-encoded key of 16, 24 or 32 bytes; generate one with `cairn cluster "
          "keygen`");
    }
  }
  config.encrypt = text;
  return absl::OkStatus();
}
std::string ShowKey(const ServerConfig& config) { return config.encrypt.empty() ? "" : "(set)"; }

absl::Status SetLogLevel(ServerConfig& config, std::string_view text) {
  const auto level = monitoring::LogLevels::Parse(text);
  if (level.ok()) config.log_level = *level;
  return level.status();
}
std::string ShowLogLevel(const ServerConfig& config) { return config.log_level.Text(); }

absl::Status SetLogFormat(ServerConfig& config, std::string_view text) {
  const auto format = monitoring::ParseLogFormat(text);
  if (format.ok()) config.log_format = *format;
  return format.status();
}
std::string ShowLogFormat(const ServerConfig& config) {
  return std::string(monitoring::LogFormatName(config.log_format));
}

// Words for the values of an enumeration, the first for its 0.
template <typename Enum, size_t kCount>
absl::Status SetWord(Enum& value, const std::array<std::string_view, kCount>& words,
                     std::string_view text) {
  const auto found = std::find(words.begin(), words.end(), text);
  if (found == words.end()) {
    return absl::InvalidArgumentError(
        base::StrCat("\"", text, "\" is not one of ",
                     absl::StrJoin(words, ", ", [](auto* to, auto word) { to->append(word); })));
  }
  value = static_cast<Enum>(found - words.begin());
  return absl::OkStatus();
}

constexpr std::array<std::string_view, 3> kAuditedDecisions = {"denials", "all", "changes"};
constexpr std::array<std::string_view, 3> kAuditSyncs = {"never", "interval", "batch"};

using RegistryFlags = decoding::RegistryOptions;
template <std::string RegistryFlags::*kField>
absl::Status SetRegistry(ServerConfig& config, std::string_view text) {
  config.schema_registry.*kField = text;
  return absl::OkStatus();
}
template <std::string RegistryFlags::*kField>
std::string ShowRegistry(const ServerConfig& config) {
  return config.schema_registry.*kField;
}

absl::Status SetPlaintextCredentials(ServerConfig& config, std::string_view text) {
  CAIRN_ASSIGN_OR_RETURN(const bool is_allowed, ParseBool(text));
  config.schema_registry.allow_plaintext_credentials = is_allowed;
  config.otel.allow_plaintext_credentials = is_allowed;
  return absl::OkStatus();
}
std::string ShowPlaintextCredentials(const ServerConfig& config) {
  return config.otel.allow_plaintext_credentials ? "true" : "false";
}

absl::Status SetAuditLog(ServerConfig& config, std::string_view text) {
  config.audit.path = text;
  return absl::OkStatus();
}
std::string ShowAuditLog(const ServerConfig& config) { return config.audit.path; }
absl::Status SetAuditDecisions(ServerConfig& config, std::string_view text) {
  return SetWord(config.audit.which, kAuditedDecisions, text);
}
std::string ShowAuditDecisions(const ServerConfig& config) {
  return std::string(kAuditedDecisions[static_cast<size_t>(config.audit.which)]);
}
absl::Status SetAuditSync(ServerConfig& config, std::string_view text) {
  return SetWord(config.audit.sync, kAuditSyncs, text);
}
std::string ShowAuditSync(const ServerConfig& config) {
  return std::string(kAuditSyncs[static_cast<size_t>(config.audit.sync)]);
}

// "" leaves it to the OTEL_* variables.
absl::Status SetOtlpEndpoint(ServerConfig& config, std::string_view text) {
  if (!text.empty()) CAIRN_RETURN_IF_ERROR(otel::CheckEndpoint(text));
  config.otel.endpoint = text;
  return absl::OkStatus();
}
std::string ShowOtlpEndpoint(const ServerConfig& config) {
  return base::ShownUrl(config.otel.endpoint);
}
absl::Status SetOtlpProtocol(ServerConfig& config, std::string_view text) {
  config.otel.protocol.reset();
  if (text.empty()) return absl::OkStatus();
  CAIRN_ASSIGN_OR_RETURN(config.otel.protocol, otel::ParseProtocol(text));
  return absl::OkStatus();
}
std::string ShowOtlpProtocol(const ServerConfig& config) {
  return config.otel.protocol ? std::string(ToString(*config.otel.protocol)) : "";
}
absl::Status SetTraceSampler(ServerConfig& config, std::string_view text) {
  config.otel.sampling.reset();
  if (text.empty()) return absl::OkStatus();
  CAIRN_ASSIGN_OR_RETURN(config.otel.sampling, otel::ParseSampling(text));
  return absl::OkStatus();
}
std::string ShowTraceSampler(const ServerConfig& config) {
  return config.otel.sampling ? ToString(*config.otel.sampling) : "";
}

absl::Status SetIdentity(ServerConfig& config, std::string_view text) {
  if (!text.empty()) CAIRN_RETURN_IF_ERROR(cluster::ValidateClusterIdentity(text));
  config.cluster_identity = text;
  return absl::OkStatus();
}

using C = ServerConfig;
using T = broker::TopicSettings;
using A = archive::StoreSettings;
using F = security::TlsFiles;

constexpr auto kKeys = std::to_array<ConfigKey>({
    {"data_dir", "DIR", "Data directory; created if it does not exist", SetText<&C::data_dir>,
     ShowText<&C::data_dir>},
    {"node_name", "NAME", "Name of this node (default: the host name)", SetText<&C::node_name>,
     ShowText<&C::node_name>},
    {"cluster_name", "NAME", "Name of the cluster, which the web console shows",
     SetText<&C::cluster_name>, ShowText<&C::cluster_name>},
    {"bind_addr", "HOST:PORT",
     "Gossip listen address (UDP and TCP); port 0 selects a free port. The RPC port is opened on "
     "the same host",
     SetText<&C::bind_addr>, ShowText<&C::bind_addr>},
    {"rpc_port", "PORT",
     "Port for Kafka, gRPC, HTTP and replication traffic; 0 selects a free port",
     SetInteger<&C::rpc_port, 0, 65535>, ShowInteger<&C::rpc_port>},
    {"start_join_addrs", "ADDR,...",
     "Addresses of existing nodes to join, with either their gossip port (--bind-addr) or their "
     "RPC port",
     SetList<&C::start_join_addrs>, ShowList<&C::start_join_addrs>},
    {"cluster_identity", "TEXT",
     "Unique text that keeps this cluster's nodes from joining another one. The cluster stores it "
     "once, and rejects a new node that has a different one",
     SetIdentity, ShowText<&C::cluster_identity>},
    {"bootstrap", "",
     "Form a new cluster, unless the node finds an existing one within 1.5 seconds. For several "
     "nodes, prefer --bootstrap-expect",
     SetBool<&C::bootstrap>, ShowBool<&C::bootstrap>},
    {"bootstrap_expect", "N",
     "Form a new cluster only when N nodes with this setting have met, and none of them belongs to "
     "a cluster. Give it to all nodes. A node that has data or finds a cluster does not wait. "
     "Overrides --bootstrap, unless it is 0",
     SetInteger<&C::bootstrap_expect, 0, 1000>, ShowInteger<&C::bootstrap_expect>},
    {"leave_on_stop", "",
     "Leave the cluster on shutdown. The node first spends up to a minute moving its replicas to "
     "other nodes, and joins as a new node when restarted. By default, a node keeps its identity "
     "across restarts",
     SetBool<&C::leave_on_stop>, ShowBool<&C::leave_on_stop>},
    {"stay_when_drained", "",
     "After a drain, keep serving clients without replicas until the node is resumed or removed, "
     "instead of exiting. After a removal, join as a new node. For supervisors that always restart "
     "the process, such as Kubernetes",
     SetBool<&C::stay_when_drained>, ShowBool<&C::stay_when_drained>},
    {"http_hosts", "NAME,...",
     "Further host names at which browsers may reach this node without TLS, such as the name of a "
     "load balancer",
     SetList<&C::http_hosts>, ShowList<&C::http_hosts>},
    {"gossip_advertise_host", "HOST",
     "IP address that gossip advertises (default: that of advertise_addr). Set it if that name may "
     "not resolve to this node yet when it starts, as on Kubernetes",
     SetText<&C::gossip_advertise_host>, ShowText<&C::gossip_advertise_host>},
    {"advertise_addr", "HOST:PORT",
     "Address advertised to clients and other nodes (default: the listen address). Gossip "
     "advertises the same host",
     SetText<&C::advertise_addr>, ShowText<&C::advertise_addr>},
    {"encrypt", "KEY", "Gossip encryption key; generate one with `cairn cluster keygen`", SetKey,
     ShowKey},
    {"keyring_file", "FILE",
     "Gossip keyring file. If it exists, it takes precedence over --encrypt (default: "
     "gossip-keyring.json in the data directory)",
     SetText<&C::keyring_file>, ShowText<&C::keyring_file>},
    {"rack", "NAME",
     "Rack or availability zone of this node. The replicas of a partition are spread across racks",
     SetText<&C::rack>, ShowText<&C::rack>},
    {"rack_networks", "RACK=NETWORK,...",
     "Address ranges of the racks, such as zone-a=10.0.1.0/24. They give the zone of a client that "
     "names no rack, for the metrics and the list of clients",
     SetList<&C::rack_networks>, ShowList<&C::rack_networks>},
    {"election_timeout_ms", "MS",
     "Time without contact from the leader after which followers start an election",
     SetInteger<&C::election_timeout_ms, 50, 60'000>, ShowInteger<&C::election_timeout_ms>},
    {"heartbeat_ms", "MS", "Interval between Raft heartbeats",
     SetInteger<&C::heartbeat_ms, 10, 20'000>, ShowInteger<&C::heartbeat_ms>},
    {"insecure", "", "Allow listening on non-loopback addresses without TLS", SetBool<&C::insecure>,
     ShowBool<&C::insecure>},
    {"allow_plaintext_credentials", "",
     "Allow sending the schema registry's credentials and OTLP headers to non-loopback addresses "
     "without TLS",
     SetPlaintextCredentials, ShowPlaintextCredentials},
    {"server_tls_cert_file", "FILE",
     "Certificate (PEM) presented to Kafka, gRPC and HTTP clients. All TLS and policy files are "
     "reloaded when they change",
     SetFile<&C::server_tls, &F::certificate>, ShowFile<&C::server_tls, &F::certificate>},
    {"server_tls_key_file", "FILE", "Private key for the corresponding certificate",
     SetFile<&C::server_tls, &F::key>, ShowFile<&C::server_tls, &F::key>},
    {"server_tls_ca_file", "FILE",
     "CA certificates for verifying clients. Every client must present a certificate, unless "
     "--passwords is set",
     SetFile<&C::server_tls, &F::authorities>, ShowFile<&C::server_tls, &F::authorities>},
    {"server_tls_crl_file", "FILE", "Certificate revocation lists (CRLs) of the corresponding CAs",
     SetFile<&C::server_tls, &F::revocations>, ShowFile<&C::server_tls, &F::revocations>},
    {"peer_tls_cert_file", "FILE",
     "Certificate presented to other nodes. Its extended key usage must include serverAuth and "
     "clientAuth",
     SetFile<&C::peer_tls, &F::certificate>, ShowFile<&C::peer_tls, &F::certificate>},
    {"peer_tls_key_file", "FILE", "Private key for the corresponding certificate",
     SetFile<&C::peer_tls, &F::key>, ShowFile<&C::peer_tls, &F::key>},
    {"peer_tls_ca_file", "FILE", "CA certificates for verifying other nodes",
     SetFile<&C::peer_tls, &F::authorities>, ShowFile<&C::peer_tls, &F::authorities>},
    {"peer_tls_crl_file", "FILE", "Certificate revocation lists (CRLs) of the corresponding CAs",
     SetFile<&C::peer_tls, &F::revocations>, ShowFile<&C::peer_tls, &F::revocations>},
    {"peer_names", "NAME,...",
     "Names allowed in node certificates; * matches one DNS label (default: any name). Required if "
     "clients and nodes share a CA that cairn has not created",
     SetList<&C::peer_names>, ShowList<&C::peer_names>},
    {"passwords", "",
     "Allow password authentication as an alternative to client certificates: SASL for Kafka "
     "clients, Basic authentication for others. Clients with neither are rejected. Manage users "
     "with `cairn user`",
     SetBool<&C::passwords>, ShowBool<&C::passwords>},
    {"admin_password_file", "FILE",
     "File containing the password of the admin user on this node, for the initial login. Requires "
     "--passwords. Reloaded when it changes",
     SetText<&C::admin_password_file>, ShowText<&C::admin_password_file>},
    {"oidc_file", "FILE",
     "Accept bearer tokens from the OpenID Connect issuers in this YAML file: SASL OAUTHBEARER for "
     "Kafka clients, the authorization header for others. Requires TLS, except on loopback",
     SetText<&C::oidc_file>, ShowText<&C::oidc_file>},
    {"acl_rules", "",
     "Authorize by the cluster's Kafka ACLs, and deny what no rule allows. Manage them with `cairn "
     "acl` or Kafka tools",
     SetBool<&C::acl_rules>, ShowBool<&C::acl_rules>},
    {"super_users", "NAME,...",
     "Users, or Group:NAME, that ACL rules and connection quotas do not apply to. Separate "
     "distinguished names with semicolons",
     SetSuperUsers, [](const C& config) { return ShowSuperUsers(config.super_users); }, '\n'},
    {"acl_model_file", "FILE",
     "Casbin access control model. Requires --acl-policy-file (default: all operations are "
     "allowed)",
     SetText<&C::acl_model_file>, ShowText<&C::acl_model_file>},
    {"acl_policy_file", "FILE", "Casbin policy file containing the ACL rules",
     SetText<&C::acl_policy_file>, ShowText<&C::acl_policy_file>},
    {"acl_from_cluster", "",
     "Use the cluster-wide policy set by `cairn acl set`. The local files apply until one is set",
     SetBool<&C::acl_from_cluster>, ShowBool<&C::acl_from_cluster>},
    {"ignore_security_mode", "",
     "Start although the cluster requires more security, to recover when no administrator can log "
     "in. This node then gives its clients the access of its own settings",
     SetBool<&C::ignore_security_mode>, ShowBool<&C::ignore_security_mode>},
    {"audit_log", "FILE",
     "Write authorization decisions to this file as JSON lines; SIGHUP reopens it", SetAuditLog,
     ShowAuditLog},
    {"audit_decisions", "WHICH",
     "Decisions to record in the audit log: denials, changes (denials, and every request that "
     "changes a topic, a group, a user or the cluster) or all",
     SetAuditDecisions, ShowAuditDecisions},
    {"audit_sync", "WHEN",
     "When to sync the audit log to disk: never, interval (every second) or batch (after each "
     "batch)",
     SetAuditSync, ShowAuditSync},
    {"health_without_certificate", "",
     "Serve /livez and /readyz to clients without a certificate, such as health probes",
     SetBool<&C::health_without_certificate>, ShowBool<&C::health_without_certificate>},
    {"no_reflection", "", "Disable gRPC server reflection", SetBool<&C::no_reflection>,
     ShowBool<&C::no_reflection>},
    {"no_kafka", "", "Disable the Kafka protocol", SetBool<&C::no_kafka>, ShowBool<&C::no_kafka>},
    {"no_kafka_auto_create", "", "Disable automatic topic creation for Kafka clients",
     SetBool<&C::no_kafka_auto_create>, ShowBool<&C::no_kafka_auto_create>},
    {"kafka_gateway_addr", "HOST:PORT",
     "Additional listener at which this node proxies the entire cluster for Kafka clients, for use "
     "with port forwarding, tunnels and load balancers (default: none)",
     SetText<&C::kafka_gateway_addr>, ShowText<&C::kafka_gateway_addr>},
    {"kafka_gateway_advertise_addr", "HOST:PORT",
     "Gateway address advertised to clients (default: the gateway's listen address, or 127.0.0.1 "
     "if it listens on all interfaces)",
     SetText<&C::kafka_gateway_advertise_addr>, ShowText<&C::kafka_gateway_advertise_addr>},
    {"group_initial_delay_ms", "MS",
     "Time to wait for more members to join an empty consumer group before the first rebalance",
     SetInteger<&C::group_initial_delay_ms, 0, 300'000>, ShowInteger<&C::group_initial_delay_ms>},
    {"group_min_session_timeout_ms", "MS",
     "Shortest session timeout that a member of a consumer group may request",
     SetInteger<&C::group_min_session_timeout_ms, 10, 86'400'000>,
     ShowInteger<&C::group_min_session_timeout_ms>},
    {"group_max_session_timeout_ms", "MS",
     "Longest session timeout that a member of a consumer group may request",
     SetInteger<&C::group_max_session_timeout_ms, 10, 86'400'000>,
     ShowInteger<&C::group_max_session_timeout_ms>},
    {"group_offsets_retention_ms", "MS",
     "Time after which a consumer group without members is deleted, and after which a group loses "
     "the offsets of a topic that it neither subscribes to nor commits for",
     SetInteger<&C::group_offsets_retention_ms, 60'000, 3'650LL * 24 * 3600 * 1000>,
     ShowInteger<&C::group_offsets_retention_ms>},
    {"transaction_max_timeout_ms", "MS", "Longest transaction timeout that a producer may request",
     SetInteger<&C::transaction_max_timeout_ms, 1'000, 7LL * 24 * 3600 * 1000>,
     ShowInteger<&C::transaction_max_timeout_ms>},
    {"transactional_id_retention_ms", "MS",
     "Time after which an unused transactional id is deleted",
     SetInteger<&C::transactional_id_retention_ms, 60'000, 3'650LL * 24 * 3600 * 1000>,
     ShowInteger<&C::transactional_id_retention_ms>},
    {"max_connections", "N",
     "Maximum number of connections to the RPC port; 0 for three quarters of the file descriptor "
     "limit",
     SetInteger<&C::max_connections, 0, 1 << 20>, ShowInteger<&C::max_connections>},
    {"max_connections_per_address", "N",
     "Maximum number of client connections per IP address; 0 for no limit",
     SetInteger<&C::max_connections_per_address, 0, 1 << 20>,
     ShowInteger<&C::max_connections_per_address>},
    {"grpc_keepalive_time_ms", "MS", "Time after which the node pings a silent gRPC client",
     SetInteger<&C::grpc_keepalive_time_ms, 1'000, 86'400'000>,
     ShowInteger<&C::grpc_keepalive_time_ms>},
    {"grpc_keepalive_timeout_ms", "MS",
     "Time for which a gRPC client may neither answer a ping nor read from its connection, before "
     "the node closes it",
     SetInteger<&C::grpc_keepalive_timeout_ms, 1'000, 86'400'000>,
     ShowInteger<&C::grpc_keepalive_timeout_ms>},
    {"metrics_max_partitions", "N",
     "Maximum number of partitions for which this node exports per-partition metrics; 0 disables "
     "them",
     SetInteger<&C::metrics_max_partitions, 0, 1 << 20>, ShowInteger<&C::metrics_max_partitions>},
    {"record_schemas", "DIR",
     "Directory of schemas that the web console uses to decode binary records: TOPIC.avsc (Avro), "
     "TOPIC.desc (Protobuf), TOPIC.msgpack, TOPIC.cbor",
     SetText<&C::record_schemas>, ShowText<&C::record_schemas>},
    {"schema_registry_url", "URL",
     "Confluent-compatible schema registry from which the web console fetches the schemas of "
     "records",
     SetRegistry<&RegistryFlags::url>, ShowRegistry<&RegistryFlags::url>},
    {"schema_registry_credentials_file", "FILE",
     "File containing USER:PASSWORD or a bearer token for the schema registry",
     SetRegistry<&RegistryFlags::credentials_file>, ShowRegistry<&RegistryFlags::credentials_file>},
    {"schema_registry_ca_file", "FILE",
     "CA certificate (PEM) that verifies the schema registry, instead of the system's CAs",
     SetRegistry<&RegistryFlags::ca_file>, ShowRegistry<&RegistryFlags::ca_file>},
    {"otlp_endpoint", "URL",
     "OpenTelemetry collector to export traces and metrics to, such as http://127.0.0.1:4318 "
     "(default: the OTEL_EXPORTER_OTLP_* variables; export is disabled if they are not set)",
     SetOtlpEndpoint, ShowOtlpEndpoint},
    {"otlp_protocol", "PROTOCOL", "OTLP protocol: http/protobuf or grpc (default: http/protobuf)",
     SetOtlpProtocol, ShowOtlpProtocol},
    {"trace_sampler", "SAMPLER",
     "Trace sampler: always, never, or ratio:R with R from 0 to 1. With the prefix \"parent:\", "
     "the caller's sampling decision takes precedence (default: parent:always)",
     SetTraceSampler, ShowTraceSampler},
    {"log_level", "LEVEL,...",
     "Minimum log level: debug, info, warn or error. MODULE=LEVEL overrides it for server, rpc, "
     "cluster, gossip, security or log. Reloaded on SIGHUP",
     SetLogLevel, ShowLogLevel},
    {"log_format", "FORMAT", "Log format: json, text, or auto (text on a terminal, otherwise json)",
     SetLogFormat, ShowLogFormat},
    {"log_file", "FILE", "Append log output to this file instead of stderr; SIGHUP reopens it",
     SetText<&C::log_file>, ShowText<&C::log_file>},
    {"archive_url", "URL",
     "Enable tiered storage: archive committed records to s3://BUCKET/PREFIX, gs://BUCKET/PREFIX, "
     "az://CONTAINER/PREFIX or file:///DIR. Credentials come from the provider's standard "
     "variables, profiles or roles",
     SetFile<&C::archive, &A::url>, ShowUrl<&C::archive, &A::url>},
    {"archive_endpoint", "URL",
     "Endpoint of the object store, if it is not the provider's default: https://HOST[:PORT]",
     SetFile<&C::archive, &A::endpoint>, ShowUrl<&C::archive, &A::endpoint>},
    {"archive_region", "NAME", "Bucket region (default: AWS_REGION, or us-east-1)",
     SetFile<&C::archive, &A::region>, ShowFile<&C::archive, &A::region>},
    {"archive_ca_file", "FILE",
     "CA certificates for verifying the object store (default: the system trust store)",
     SetFile<&C::archive, &A::ca_file>, ShowFile<&C::archive, &A::ca_file>},
    {"archive_credentials_file", "FILE",
     "An AWS credentials file with a [default] profile, a Google credentials file, or an Azure "
     "connection string; changes apply without a restart",
     SetFile<&C::archive, &A::credentials_file>, ShowFile<&C::archive, &A::credentials_file>},
    {"archive_delay_ms", "MS", "Maximum time that records are batched before they are archived",
     SetInteger<&C::archive_delay_ms, 0, 86'400'000>, ShowInteger<&C::archive_delay_ms>},
    {"archive_password_verifiers", "",
     "Include the users' SCRAM credentials in the archive, so that a restore can create the users",
     SetBool<&C::archive_password_verifiers>, ShowBool<&C::archive_password_verifiers>},
    {"archive_cache_bytes", "BYTES",
     "Size of the in-memory cache for records read from the archive; the default is capped at 8 % "
     "of the node's memory",
     SetInteger<&C::archive_cache_bytes, 0, kMaxBytes>, ShowInteger<&C::archive_cache_bytes>},
    {"shards", "N",
     "Number of threads that serve partitions; 0 for one per core that the CPU affinity and quota "
     "allow, but at most one per 128 MiB of the memory limit",
     SetInteger<&C::shards, 0, kMaxShards>, ShowInteger<&C::shards>},
    {"memory_limit_bytes", "BYTES",
     "Memory that the node divides among its buffers and caches; 0 for the limit of its cgroup, or "
     "the machine's memory",
     SetInteger<&C::memory_limit_bytes, 0, kMaxBytes>, ShowInteger<&C::memory_limit_bytes>},
    {"tail_cache_bytes", "BYTES",
     "Size of the in-memory cache of recent records, shared by all partitions; the default is "
     "capped at 7 % of the node's memory",
     SetInteger<&C::tail_cache_bytes, 0, kMaxBytes>, ShowInteger<&C::tail_cache_bytes>},
    {"journal_bytes", "BYTES",
     "Maximum size of the journal, which lets small writes to many partitions share one sync. At "
     "least 4 MiB per shard are used; 0 syncs each partition separately",
     SetInteger<&C::journal_bytes, 0, kMaxBytes>, ShowInteger<&C::journal_bytes>},
    {"max_inflight_bytes", "BYTES",
     "Maximum total size of unacknowledged produce requests across all clients, capped at a "
     "quarter of the node's memory, and the default at 12 %",
     SetInteger<&C::max_inflight_bytes, 1 << 20, kMaxBytes>, ShowInteger<&C::max_inflight_bytes>},
    {"retention_interval_ms", "MS",
     "Interval between retention checks. Size limits and a nearly full disk cause earlier ones",
     SetInteger<&C::retention_interval_ms, 10, 86'400'000>, ShowInteger<&C::retention_interval_ms>},
    {"compaction_memory_mib", "MIB",
     "Memory for the key map used in log compaction; 128 MiB holds about 1.6 million short keys. "
     "More keys require several passes. The default is capped at 5 % of the node's memory",
     SetInteger<&C::compaction_memory_mib, 1, 1 << 20>, ShowInteger<&C::compaction_memory_mib>},
    {"compaction_rate_mib", "MIB",
     "Limit on compaction reads and writes, in MiB per second; 0 for no limit",
     SetInteger<&C::compaction_rate_mib, 0, 1 << 20>, ShowInteger<&C::compaction_rate_mib>},
    {"default_partitions", "N", "Default number of partitions for new topics",
     SetInteger<&C::default_partitions, 1, broker::kMaxPartitionsPerTopic>,
     ShowInteger<&C::default_partitions>},
    {"default_retention_bytes", "BYTES", "Default maximum size of a partition; -1 for no limit",
     SetTopic<&T::retention_bytes>, ShowTopic<&T::retention_bytes>},
    {"default_retention_ms", "MS", "Default retention period; -1 for no limit",
     SetTopic<&T::retention_ms>, ShowTopic<&T::retention_ms>},
    {"default_local_retention_bytes", "BYTES",
     "Default maximum size of the archived records that a partition keeps on local disk; -1 for no "
     "limit",
     SetTopic<&T::local_retention_bytes>, ShowTopic<&T::local_retention_bytes>},
    {"default_local_retention_ms", "MS",
     "Default time to keep archived records on local disk; -1 for no limit",
     SetTopic<&T::local_retention_ms>, ShowTopic<&T::local_retention_ms>},
    {"default_segment_bytes", "BYTES", "Default size at which a new segment is rolled",
     SetTopic<&T::segment_bytes>, ShowTopic<&T::segment_bytes>},
    {"default_segment_ms", "MS", "Default age at which a new segment is rolled",
     SetTopic<&T::segment_ms>, ShowTopic<&T::segment_ms>},
    {"default_max_record_bytes", "BYTES", "Default maximum record size",
     SetTopic<&T::max_record_bytes>, ShowTopic<&T::max_record_bytes>},
    {"default_max_batch_bytes", "BYTES", "Default maximum batch size",
     SetTopic<&T::max_batch_bytes>, ShowTopic<&T::max_batch_bytes>},
});

}  // namespace

std::span<const ConfigKey> ConfigKeys() { return kKeys; }

const ConfigKey* FindConfigKey(std::string_view name) {
  std::string wanted(name);
  std::replace(wanted.begin(), wanted.end(), '-', '_');
  const auto* found = std::find_if(kKeys.begin(), kKeys.end(),
                                   [&](const ConfigKey& key) { return key.name == wanted; });
  return found == kKeys.end() ? nullptr : found;
}

}  // namespace cairn::server
