#include "server/node_options.h"

#include <utility>

#include "env/host_port.h"
#include "server/local_peers.h"
#include "server/node_security.h"

namespace cairn::server {
namespace {

// Nodes that know an address where nobody answers try it again after 1 s at most
// (PeerTransport::Options::backoff_max_ns).
constexpr int64_t kFoundAfterMs = 1'500;

bool ClusterMayExpect(const ServerConfig& config, const std::string& advertised) {
  if (!config.start_join_addrs.empty()) return true;
  if (config.rpc_port == 0) return false;
  const auto address = env::ParseHostPort(advertised);
  return !address.ok() || !env::IsLoopback(address->host) || AnyLocalNodeHasPeers();
}

}  // namespace

cluster::NodeOptions NodeOptionsFor(const ServerConfig& config, const MemoryBudget& memory,
                                    cluster::NodeDescription description) {
  cluster::NodeOptions node;
  node.description = std::move(description);
  node.join_addresses = config.start_join_addrs;
  node.cluster_identity = config.cluster_identity;
  node.bootstrap = config.bootstrap;
  node.has_archive = !config.archive.url.empty();
  node.bootstrap_expect = config.bootstrap_expect;
  // A node that leaves waits for its removal.
  node.stay_when_drained = config.stay_when_drained && !config.leave_on_stop;
  if (ClusterMayExpect(config, node.description.rpc_address)) node.found_after_ms = kFoundAfterMs;
  node.timeouts = {.election_ms = config.election_timeout_ms, .heartbeat_ms = config.heartbeat_ms};
  node.compaction = {.memory_bytes = memory.compaction,
                     .bytes_per_second = uint64_t{config.compaction_rate_mib} << 20};
  node.super_users = security::SuperUsers(config.super_users);
  node.security = SecurityModeOf(config);
  node.ignores_security_mode = config.ignore_security_mode;
  node.response_bytes = memory.responses;
  node.forwarded_bytes = memory.forwarded_reads;
  broker::BrokerOptions& options = node.broker;
  options.data_dir = config.data_dir;
  options.default_settings = config.default_settings;
  options.default_partitions = config.default_partitions;
  options.max_inflight_bytes = memory.writes;
  options.replication_bytes = memory.replication;
  options.tail_cache_bytes = memory.tail_cache;
  options.index_cache_bytes = memory.index_cache;
  options.producer_state_bytes = memory.producer_state;
  options.retention_interval_ms = config.retention_interval_ms;
  return node;
}

}  // namespace cairn::server
