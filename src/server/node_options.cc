#include "server/node_options.h"

#include <algorithm>
#include <utility>

#include "env/host_port.h"
#include "server/local_peers.h"
#include "server/memory_limit.h"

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

cluster::NodeOptions NodeOptionsFor(const ServerConfig& config,
                                    cluster::NodeDescription description) {
  cluster::NodeOptions node;
  node.description = std::move(description);
  node.join_addresses = config.start_join_addrs;
  node.bootstrap = config.bootstrap;
  node.bootstrap_expect = config.bootstrap_expect;
  if (ClusterMayExpect(config, node.description.rpc_address)) node.found_after_ms = kFoundAfterMs;
  node.timeouts = {.election_ms = config.election_timeout_ms, .heartbeat_ms = config.heartbeat_ms};
  node.compaction = {.memory_bytes = size_t{config.compaction_memory_mib} << 20,
                     .bytes_per_second = uint64_t{config.compaction_rate_mib} << 20};
  broker::BrokerOptions& options = node.broker;
  options.data_dir = config.data_dir;
  options.default_settings = config.default_settings;
  options.default_partitions = config.default_partitions;
  // A quarter of the memory is for messages on their way here (StartHttp2), another for these.
  options.max_inflight_bytes = std::min(config.max_inflight_bytes, MemoryLimit() / 4);
  options.tail_cache_bytes = config.tail_cache_bytes;
  options.retention_interval_ms = config.retention_interval_ms;
  return node;
}

}  // namespace cairn::server
