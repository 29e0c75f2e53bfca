// The metric of the bytes within and between zones. Each byte is counted once in a cluster: by the
// node that receives it from a peer, or that exchanges it with a client.
#pragma once

#include <map>
#include <string_view>

#include "cluster/plan/metadata.h"
#include "consensus/peer/peer_bytes.h"
#include "port/zone_traffic.h"
#include "telemetry/samples.h"

namespace cairn::monitoring {

void AddZoneMetrics(telemetry::Samples& samples, const cluster::Metadata& metadata, NodeId self,
                    const std::map<NodeId, consensus::ReceivedBytes>& from_peers,
                    const port::ZoneTraffic& clients);

}  // namespace cairn::monitoring
