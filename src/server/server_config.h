// ServerConfig: all settings of a server, and their sources. Command line flags override CAIRN_*
// environment variables, which override the YAML file, then OTEL_* variables (for their settings),
// then the defaults below.
//
// One table (ConfigKeys) describes every key; flags, variables, file and help all follow from it. A
// key is written data_dir or data-dir in the file, CAIRN_DATA_DIR in the environment, --data-dir on
// the command line.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "archive/store_url.h"
#include "broker/topic.h"
#include "consensus/raft/raft_timeouts.h"
#include "decoding/registry_http.h"
#include "monitoring/logger.h"
#include "otel/options.h"
#include "security/audit_log.h"
#include "security/tls/tls_context.h"

namespace cairn::server {

struct ServerConfig {
  std::string data_dir = "cairn-data";
  std::string node_name;                     // "" means the machine's host name
  std::string cluster_name;                  // shown by the console; "": its ID
  std::string cluster_identity;              // "": none
  std::string bind_addr = "127.0.0.1:8401";  // gossip, UDP and TCP; port 0 takes a free one
  uint16_t rpc_port = 8400;                  // on the host of bind_addr; 0 takes a free port
  std::vector<std::string> start_join_addrs;
  bool bootstrap = false;
  uint32_t bootstrap_expect = 0;
  bool leave_on_stop = false;  // a stop takes the node out of its cluster
  bool stay_when_drained = false;
  std::vector<std::string> http_hosts;  // further names of this node, for browsers
  std::string advertise_addr;  // host:port for clients and other nodes; "": the bound address
  std::string gossip_advertise_host;  // "": that of advertise_addr
  std::string encrypt;                // key of gossip, base64; "": that of keyring_file, or none
  std::string keyring_file;           // "": gossip-keyring.json in data_dir
  std::string rack;                   // replicas of a partition go to different racks
  int64_t election_timeout_ms = consensus::RaftTimeouts{}.election_ms;
  int64_t heartbeat_ms = consensus::RaftTimeouts{}.heartbeat_ms;
  bool insecure = false;              // listen beyond loopback without TLS
  bool ignore_security_mode = false;  // run with less security than the cluster requires

  // PEM files; "" for none.
  security::TlsFiles server_tls;  // for clients, with the authority of their certificates
  security::TlsFiles peer_tls;    // for other nodes, with the authority of their certificates
  std::vector<std::string> rack_networks;  // RACK=NETWORK: the zones of clients
  std::vector<std::string> peer_names;     // of nodes' certificates; empty: any
  bool passwords = false;                  // clients may log in with a name and a password
  std::string admin_password_file;         // "": admin is an ordinary user
  // Casbin's; both or neither.
  std::string acl_model_file;
  std::string acl_policy_file;
  bool acl_from_cluster = false;  // as soon as the cluster has a policy
  bool acl_rules = false;         // instead of a model and a policy
  std::vector<std::string> super_users = {"admin"};
  std::string oidc_file;            // "": tokens are not accepted
  security::AuditLogOptions audit;  // path "": no audit log
  bool no_reflection = false;
  bool health_without_certificate = false;  // over HTTPS
  bool no_kafka = false;                    // do not serve Kafka's clients
  bool no_kafka_auto_create = false;        // a request for metadata creates no topic
  std::string kafka_gateway_addr;           // "": no gateway
  // host:port that its clients are told; "": the bound address.
  std::string kafka_gateway_advertise_addr;
  // How long the members of a new group wait for more members.
  int64_t group_initial_delay_ms = 500;
  int32_t group_min_session_timeout_ms = 6'000;
  int32_t group_max_session_timeout_ms = 1'800'000;
  int64_t group_offsets_retention_ms = 7LL * 24 * 3600 * 1000;  // of unused groups and offsets
  int64_t transaction_max_timeout_ms = 3'600'000;
  int64_t transactional_id_retention_ms = 7LL * 24 * 3600 * 1000;

  uint32_t max_connections = 0;  // to the RPC port; 0: as many as there are descriptors for
  uint32_t max_connections_per_address = 4096;  // of clients of one IP address; 0: any number
  int64_t grpc_keepalive_time_ms = 30'000;
  int64_t grpc_keepalive_timeout_ms = 300'000;

  uint32_t metrics_max_partitions = 2000;  // that a scrape of /metrics shows; 0: none

  std::string record_schemas;  // folder of schemas by which the console reads records; "": none
  decoding::RegistryOptions schema_registry;

  otel::Settings otel;             // traces and metrics for a collector
  otel::Variables otel_variables;  // the other settings from OTEL_* variables

  monitoring::LogLevels log_level = monitoring::LogLevel::kInfo;
  monitoring::LogFormat log_format = monitoring::LogFormat::kAuto;
  std::string log_file;  // "": stderr

  archive::StoreSettings archive;      // url "": no archive. Keys come from the environment
  int64_t archive_delay_ms = 600'000;  // how long records wait to be archived together
  bool archive_password_verifiers = false;
  uint64_t archive_cache_bytes = 256 << 20;

  uint32_t shards = 0;              // 0 means one per hardware thread
  uint64_t memory_limit_bytes = 0;  // 0: that of the cgroup or the machine
  uint64_t tail_cache_bytes = 64 << 20;
  uint64_t journal_bytes = 256 << 20;
  uint64_t max_inflight_bytes = 256 << 20;
  int64_t retention_interval_ms = 30'000;
  uint32_t compaction_memory_mib = 128;  // for keys
  uint32_t compaction_rate_mib = 100;    // read and written a second; 0: as fast as the disk
  int32_t default_partitions = 1;
  broker::TopicSettings default_settings;

  std::string file_digest;  // the SHA-256 of the configuration file's text; "": there is none

  // Whether the node must not form a cluster alone.
  bool is_told_to_join() const {
    if (bootstrap_expect != 0) return bootstrap_expect > 1;
    return !start_join_addrs.empty() && !bootstrap;
  }
  // Whether clients may log in, instead of presenting a certificate.
  bool has_logins() const { return passwords || !oidc_file.empty(); }
  // Whether every client has a name.
  bool names_clients() const { return has_logins() || !server_tls.authorities.empty(); }
};

struct ConfigKey {
  std::string_view name;        // "data_dir"
  std::string_view value_name;  // "DIR"; "" for a switch, whose values are true and false
  std::string_view help;        // a sentence without its period
  // Sets the key from text. Errors: INVALID_ARGUMENT that describes the expected text, but not its
  // source.
  absl::Status (*set)(ServerConfig& config, std::string_view text);
  // The value as text that `set` would take. Secret keys in URLs are left out.
  std::string (*show)(const ServerConfig& config);
  char list_separator = ',';  // joins the elements of a YAML list for `set`

  bool is_switch() const { return value_name.empty(); }
  bool is_path() const { return value_name == "DIR" || value_name == "FILE"; }
  // As `set`, but accepts units, and replaces a leading "~/" of a path by the home directory. A
  // shell replaces it only in some places, and never in a file or a variable.
  absl::Status Set(ServerConfig& config, std::string_view text) const;
};

// The paths of the TLS files that `config` has, by the names of their settings.
std::map<std::string, std::string> TlsFilesBySetting(const ServerConfig& config);

// In the order of the help.
std::span<const ConfigKey> ConfigKeys();

// The key called `name`, whose '-' and '_' count as the same; nullptr when there is none.
const ConfigKey* FindConfigKey(std::string_view name);

// Sets `name` from `text`. `where` stands in front of an error: "--rpc-port", "CAIRN_RPC_PORT",
// "a.yaml:3: rpc_port".
absl::Status SetConfigValue(ServerConfig& config, std::string_view name, std::string_view text,
                            std::string_view where);

// Reads YAML: one mapping of keys to scalars, or to a sequence where a key takes a list. `file`
// names it in errors. Errors: INVALID_ARGUMENT with file and line: syntax, an unknown key (with the
// nearest known one), a key twice, a wrong value.
absl::Status ApplyConfigText(ServerConfig& config, std::string_view yaml, std::string_view file);

struct ConfigSources {
  // For packagers: values for the keys that no other source sets.
  std::optional<std::string> defaults_file;
  std::optional<std::string> config_file;
  // Looks up an environment variable; nullptr where there is none. Usually std::getenv.
  std::function<const char*(const char*)> environment;
  std::vector<std::pair<std::string, std::string>> flags;  // key and text; the last of a key counts
};

// The configuration of all sources together. Variables that a flag overrides are not read:
// Kubernetes sets some of their names for services. Errors: those of ApplyConfigText and
// SetConfigValue; of reading the file, naming it.
absl::StatusOr<ServerConfig> LoadConfig(const ConfigSources& sources);

// Finds the faults that a server would refuse, without touching anything. Errors: INVALID_ARGUMENT
// for values that do not fit together; FAILED_PRECONDITION for an address beyond loopback without
// `insecure`.
absl::Status ValidateConfig(const ServerConfig& config);

}  // namespace cairn::server
