#include <algorithm>
#include <array>
#include <charconv>
#include <limits>

#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "base/shown_url.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "gossip/wire/keyring.h"
#include "otel/options.h"
#include "server/server_config.h"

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
  if (text == "true" || text == "1" || text == "yes") return true;
  if (text == "false" || text == "0" || text == "no") return false;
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
          "expected a key of 16, 24 or 32 bytes in base64, as `cairn cluster keygen` makes one");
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
        base::StrCat("\"", text, "\" is none of ",
                     absl::StrJoin(words, ", ", [](auto* to, auto word) { to->append(word); })));
  }
  value = static_cast<Enum>(found - words.begin());
  return absl::OkStatus();
}

constexpr std::array<std::string_view, 2> kAuditedDecisions = {"denials", "all"};
constexpr std::array<std::string_view, 3> kAuditSyncs = {"never", "interval", "batch"};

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

using C = ServerConfig;
using T = broker::TopicSettings;
using A = archive::StoreSettings;
using F = security::TlsFiles;

constexpr auto kKeys = std::to_array<ConfigKey>({
    {"data_dir", "DIR", "directory of all records; created when it is missing",
     SetText<&C::data_dir>, ShowText<&C::data_dir>},
    {"node_name", "NAME", "name of this node (default: the host name)", SetText<&C::node_name>,
     ShowText<&C::node_name>},
    {"bind_addr", "HOST:PORT",
     "address for gossip, by UDP and TCP; port 0 takes a free one. gRPC and HTTP listen on the "
     "same host",
     SetText<&C::bind_addr>, ShowText<&C::bind_addr>},
    {"rpc_port", "PORT", "port of gRPC and HTTP; 0 takes a free one",
     SetInteger<&C::rpc_port, 0, 65535>, ShowInteger<&C::rpc_port>},
    {"start_join_addrs", "ADDR,...",
     "addresses of nodes to join: of their gossip (--bind-addr) or their RPC port",
     SetList<&C::start_join_addrs>, ShowList<&C::start_join_addrs>},
    {"bootstrap", "", "form a new cluster, unless the node finds the one that it belongs to",
     SetBool<&C::bootstrap>, ShowBool<&C::bootstrap>},
    {"leave_on_stop", "",
     "a node that stops leaves the cluster. It moves its replicas to other nodes first, for up to "
     "a "
     "minute, and joins as a new node when it starts again. Without this, it stays the same node",
     SetBool<&C::leave_on_stop>, ShowBool<&C::leave_on_stop>},
    {"advertise_addr", "HOST:PORT",
     "address at which clients and other nodes reach this node (default: the address it listens "
     "on); gossip uses its host",
     SetText<&C::advertise_addr>, ShowText<&C::advertise_addr>},
    {"encrypt", "KEY", "key that encrypts gossip; `cairn cluster keygen` makes one", SetKey,
     ShowKey},
    {"keyring_file", "FILE",
     "file with the keys of gossip. Once it is there, the node uses it instead of --encrypt "
     "(default: gossip-keyring.json in the data directory)",
     SetText<&C::keyring_file>, ShowText<&C::keyring_file>},
    {"rack", "NAME",
     "name of the place this node is in; replicas of a partition go to nodes of different racks",
     SetText<&C::rack>, ShowText<&C::rack>},
    {"election_timeout_ms", "MS",
     "followers that have not heard from their leader for this time elect another one",
     SetInteger<&C::election_timeout_ms, 50, 60'000>, ShowInteger<&C::election_timeout_ms>},
    {"heartbeat_ms", "MS", "a leader sends a sign of life this often",
     SetInteger<&C::heartbeat_ms, 10, 20'000>, ShowInteger<&C::heartbeat_ms>},
    {"insecure", "", "listen beyond loopback without TLS", SetBool<&C::insecure>,
     ShowBool<&C::insecure>},
    {"server_tls_cert_file", "FILE",
     "certificate that the node shows to clients, by gRPC and HTTP, in PEM. The node reads it "
     "again when it changes, like all files below",
     SetFile<&C::server_tls, &F::certificate>, ShowFile<&C::server_tls, &F::certificate>},
    {"server_tls_key_file", "FILE", "the key of that certificate", SetFile<&C::server_tls, &F::key>,
     ShowFile<&C::server_tls, &F::key>},
    {"server_tls_ca_file", "FILE",
     "authorities that sign clients' certificates. With it, every client must show a certificate",
     SetFile<&C::server_tls, &F::authorities>, ShowFile<&C::server_tls, &F::authorities>},
    {"server_tls_crl_file", "FILE", "revocation lists of those authorities",
     SetFile<&C::server_tls, &F::revocations>, ShowFile<&C::server_tls, &F::revocations>},
    {"peer_tls_cert_file", "FILE",
     "certificate that the node shows to other nodes; its extended key usage must have serverAuth "
     "and clientAuth",
     SetFile<&C::peer_tls, &F::certificate>, ShowFile<&C::peer_tls, &F::certificate>},
    {"peer_tls_key_file", "FILE", "the key of that certificate", SetFile<&C::peer_tls, &F::key>,
     ShowFile<&C::peer_tls, &F::key>},
    {"peer_tls_ca_file", "FILE", "authorities that sign nodes' certificates",
     SetFile<&C::peer_tls, &F::authorities>, ShowFile<&C::peer_tls, &F::authorities>},
    {"peer_tls_crl_file", "FILE", "revocation lists of those authorities",
     SetFile<&C::peer_tls, &F::revocations>, ShowFile<&C::peer_tls, &F::revocations>},
    {"peer_names", "NAME,...",
     "names that nodes' certificates may have; * stands for a part between dots (default: any "
     "name)",
     SetList<&C::peer_names>, ShowList<&C::peer_names>},
    {"passwords", "",
     "clients may log in with a name and a password instead of a certificate: those of Kafka by "
     "SASL, others by Basic authentication. Clients that show neither are refused. `cairn user` "
     "sets the users",
     SetBool<&C::passwords>, ShowBool<&C::passwords>},
    {"admin_password_file", "FILE",
     "file with the password of the user admin at this node, for the first login; needs "
     "--passwords. The node reads it again when it changes",
     SetText<&C::admin_password_file>, ShowText<&C::admin_password_file>},
    {"acl_model_file", "FILE",
     "Casbin model of who may do what; needs --acl-policy-file (default: everybody may do "
     "everything)",
     SetText<&C::acl_model_file>, ShowText<&C::acl_model_file>},
    {"acl_policy_file", "FILE", "Casbin policy: the rules for that model",
     SetText<&C::acl_policy_file>, ShowText<&C::acl_policy_file>},
    {"acl_from_cluster", "",
     "use the policy that `cairn acl set` gave the cluster; until there is one, the node uses the "
     "files",
     SetBool<&C::acl_from_cluster>, ShowBool<&C::acl_from_cluster>},
    {"audit_log", "FILE",
     "write who was allowed or denied what to this file, as lines of JSON; SIGHUP opens it again",
     SetAuditLog, ShowAuditLog},
    {"audit_decisions", "WHICH", "what goes to the audit log: denials, or all decisions",
     SetAuditDecisions, ShowAuditDecisions},
    {"audit_sync", "WHEN",
     "make the audit log durable never, by interval (a second), or before the next batch",
     SetAuditSync, ShowAuditSync},
    {"health_without_certificate", "",
     "answer /livez and /readyz to clients without a certificate, too, as health probes are",
     SetBool<&C::health_without_certificate>, ShowBool<&C::health_without_certificate>},
    {"no_reflection", "", "do not tell gRPC clients which calls there are",
     SetBool<&C::no_reflection>, ShowBool<&C::no_reflection>},
    {"no_kafka", "", "do not serve the clients of Apache Kafka", SetBool<&C::no_kafka>,
     ShowBool<&C::no_kafka>},
    {"no_kafka_auto_create", "", "do not create the topics that Kafka's clients ask for",
     SetBool<&C::no_kafka_auto_create>, ShowBool<&C::no_kafka_auto_create>},
    {"kafka_gateway_addr", "HOST:PORT",
     "second address for the clients of Apache Kafka, at which one node serves them the whole "
     "cluster: for forwarded ports, tunnels and load balancers (default: none)",
     SetText<&C::kafka_gateway_addr>, ShowText<&C::kafka_gateway_addr>},
    {"kafka_gateway_advertise_addr", "HOST:PORT",
     "address at which these clients reach that one (default: the address it listens on, or "
     "127.0.0.1 when it listens on all)",
     SetText<&C::kafka_gateway_advertise_addr>, ShowText<&C::kafka_gateway_advertise_addr>},
    {"group_initial_delay_ms", "MS",
     "how long the first members of a consumer group wait for others before they share the "
     "partitions",
     SetInteger<&C::group_initial_delay_ms, 0, 300'000>, ShowInteger<&C::group_initial_delay_ms>},
    {"group_offsets_retention_ms", "MS",
     "the cluster forgets a consumer group without members after this time, with its offsets",
     SetInteger<&C::group_offsets_retention_ms, 60'000, 3'650LL * 24 * 3600 * 1000>,
     ShowInteger<&C::group_offsets_retention_ms>},
    {"max_connections", "N",
     "most connections to the RPC port; 0 means three quarters of the file descriptors that the "
     "process may have",
     SetInteger<&C::max_connections, 0, 1 << 20>, ShowInteger<&C::max_connections>},
    {"max_connections_per_address", "N",
     "most connections of clients from one IP address; 0 means no limit",
     SetInteger<&C::max_connections_per_address, 0, 1 << 20>,
     ShowInteger<&C::max_connections_per_address>},
    {"metrics_max_partitions", "N",
     "most partitions of this node that have metrics of their own; 0 means none",
     SetInteger<&C::metrics_max_partitions, 0, 1 << 20>, ShowInteger<&C::metrics_max_partitions>},
    {"record_schemas", "DIR",
     "the console shows binary records as JSON, by the schemas in this folder: TOPIC.avsc, "
     "TOPIC.desc (Protobuf), TOPIC.msgpack, TOPIC.cbor",
     SetText<&C::record_schemas>, ShowText<&C::record_schemas>},
    {"otlp_endpoint", "URL",
     "send traces and metrics to this collector of OpenTelemetry, as in http://127.0.0.1:4318 "
     "(default: as the OTEL_EXPORTER_OTLP_* variables say; without those, nothing)",
     SetOtlpEndpoint, ShowOtlpEndpoint},
    {"otlp_protocol", "PROTOCOL", "http/protobuf, or grpc (default: http/protobuf)",
     SetOtlpProtocol, ShowOtlpProtocol},
    {"trace_sampler", "SAMPLER",
     "which traces are recorded: always, never, or ratio:R for a part of them (0 to 1). After "
     "\"parent:\" this counts only where the caller has not decided (default: parent:always)",
     SetTraceSampler, ShowTraceSampler},
    {"log_level", "LEVEL,...",
     "least level that is logged: debug, info, warn, error. MODULE=LEVEL sets it for one of "
     "server, rpc, cluster, gossip, security, log. SIGHUP reads it again",
     SetLogLevel, ShowLogLevel},
    {"log_format", "FORMAT", "auto (text on a terminal, otherwise json), json, text", SetLogFormat,
     ShowLogFormat},
    {"log_file", "FILE", "append the log to this file instead of stderr; SIGHUP opens it again",
     SetText<&C::log_file>, ShowText<&C::log_file>},
    {"archive_url", "URL",
     "copy committed records to s3://BUCKET/PREFIX or file:///DIR; keys of a bucket: "
     "AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY and AWS_SESSION_TOKEN",
     SetFile<&C::archive, &A::url>, ShowUrl<&C::archive, &A::url>},
    {"archive_endpoint", "URL", "the bucket's server, when it is not Amazon's: https://HOST[:PORT]",
     SetFile<&C::archive, &A::endpoint>, ShowUrl<&C::archive, &A::endpoint>},
    {"archive_region", "NAME", "the bucket's region (default: us-east-1)",
     SetFile<&C::archive, &A::region>, ShowFile<&C::archive, &A::region>},
    {"archive_ca_file", "FILE", "authorities for the bucket's server (default: the system's)",
     SetFile<&C::archive, &A::ca_file>, ShowFile<&C::archive, &A::ca_file>},
    {"archive_credentials_file", "FILE",
     "keys of the bucket as Amazon's tools have them, profile [default]; read anew for each "
     "request",
     SetFile<&C::archive, &A::credentials_file>, ShowFile<&C::archive, &A::credentials_file>},
    {"archive_delay_ms", "MS", "how long records wait, so that many are archived together",
     SetInteger<&C::archive_delay_ms, 0, 86'400'000>, ShowInteger<&C::archive_delay_ms>},
    {"archive_cache_bytes", "BYTES", "memory for old records that are read from the archive",
     SetInteger<&C::archive_cache_bytes, 0, kMaxBytes>, ShowInteger<&C::archive_cache_bytes>},
    {"shards", "N", "threads that own partitions; 0 means one per hardware thread",
     SetInteger<&C::shards, 0, kMaxShards>, ShowInteger<&C::shards>},
    {"tail_cache_bytes", "BYTES", "memory for the newest records of all partitions",
     SetInteger<&C::tail_cache_bytes, 0, kMaxBytes>, ShowInteger<&C::tail_cache_bytes>},
    {"max_inflight_bytes", "BYTES",
     "most bytes of produce requests that the node has accepted and not answered yet, of all "
     "clients; a quarter of its memory at most",
     SetInteger<&C::max_inflight_bytes, 1 << 20, kMaxBytes>, ShowInteger<&C::max_inflight_bytes>},
    {"retention_interval_ms", "MS", "the node looks for old records to remove this often",
     SetInteger<&C::retention_interval_ms, 10, 86'400'000>, ShowInteger<&C::retention_interval_ms>},
    {"compaction_memory_mib", "MIB",
     "memory for the keys of compacted topics, about 1.6 million short ones at 128; with more "
     "keys, "
     "compaction takes several passes",
     SetInteger<&C::compaction_memory_mib, 1, 1 << 20>, ShowInteger<&C::compaction_memory_mib>},
    {"compaction_rate_mib", "MIB",
     "most that compaction reads and writes in a second, in MiB; 0: as fast as the disk",
     SetInteger<&C::compaction_rate_mib, 0, 1 << 20>, ShowInteger<&C::compaction_rate_mib>},
    {"default_partitions", "N", "partitions of a topic created without a number",
     SetInteger<&C::default_partitions, 1, broker::kMaxPartitionsPerTopic>,
     ShowInteger<&C::default_partitions>},
    {"default_retention_bytes", "BYTES",
     "most bytes of records that a partition keeps; -1 keeps all", SetTopic<&T::retention_bytes>,
     ShowTopic<&T::retention_bytes>},
    {"default_retention_ms", "MS", "how long a partition keeps records; -1 keeps all",
     SetTopic<&T::retention_ms>, ShowTopic<&T::retention_ms>},
    {"default_local_retention_bytes", "BYTES",
     "most bytes of archived records that a partition keeps on disks; -1 keeps all",
     SetTopic<&T::local_retention_bytes>, ShowTopic<&T::local_retention_bytes>},
    {"default_local_retention_ms", "MS", "how long archived records stay on disks; -1 keeps all",
     SetTopic<&T::local_retention_ms>, ShowTopic<&T::local_retention_ms>},
    {"default_segment_bytes", "BYTES", "a partition begins a new segment file at this size",
     SetTopic<&T::segment_bytes>, ShowTopic<&T::segment_bytes>},
    {"default_segment_ms", "MS", "a partition begins a new segment file at this age",
     SetTopic<&T::segment_ms>, ShowTopic<&T::segment_ms>},
    {"default_max_record_bytes", "BYTES", "largest record", SetTopic<&T::max_record_bytes>,
     ShowTopic<&T::max_record_bytes>},
    {"default_max_batch_bytes", "BYTES", "largest batch", SetTopic<&T::max_batch_bytes>,
     ShowTopic<&T::max_batch_bytes>},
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
