// Collects a node's metrics for a scrape: its partitions and their groups, the other nodes, gossip,
// connections and the log.
#pragma once

#include "cluster/archive/archive_service.h"
#include "cluster/membership/gossip_membership.h"
#include "cluster/node/node.h"
#include "env/clock.h"
#include "monitoring/logger.h"
#include "port/port_multiplexer.h"
#include "rpc/consumer_positions.h"
#include "telemetry/samples.h"

namespace cairn::monitoring {

// Each function adds its metrics. The first two wait for the loops of the shards and of the
// network, so do not call them on those loops.
void AddNodeMetrics(telemetry::Samples& samples, cluster::Node& node,
                    const rpc::ConsumerLags& consumers,
                    const cluster::ArchiveService::Archived& archived);
void AddGossipMetrics(telemetry::Samples& samples, cluster::GossipMembership& membership);
// `tls_refused`: connections whose handshake failed.
void AddConnectionMetrics(telemetry::Samples& samples, const port::MultiplexerCounters& counters,
                          uint64_t tls_refused);

void AddLogMetrics(telemetry::Samples& samples, const Logger& logger);

}  // namespace cairn::monitoring
