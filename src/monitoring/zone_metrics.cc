#include "monitoring/zone_metrics.h"

#include <array>
#include <tuple>

#include "cluster/peers/peer_calls.h"

namespace cairn::monitoring {
namespace {

namespace calls = cluster::calls;

// By kind, source and destination.
using ZoneSums =
    std::map<std::tuple<std::string_view, std::string_view, std::string_view>, uint64_t>;

// Indexed by port::ClientRole.
constexpr std::array<std::string_view, port::kClientRoles> kRoleKinds = {"producer", "consumer",
                                                                         "control"};

std::string_view KindOfCall(size_t method) {
  switch (method) {
    case calls::Produce::kMethod:
    case calls::ProduceTransactional::kMethod:
    case calls::ProduceWithSender::kMethod:
    case calls::ProduceInChain::kMethod:
    case calls::Read::kMethod:
    case calls::ReadWithEnds::kMethod:
    case calls::Kafka::kMethod:
      return "forwarding";
    case calls::Entries::kMethod:
    case calls::LoadEntries::kMethod:
      return "copy";
    default:
      return "control";
  }
}

std::string_view ZoneOfNode(const cluster::Metadata& metadata, NodeId node) {
  const cluster::NodeInfo* const info = metadata.FindNode(node);
  const bool has_rack = info != nullptr && !info->description.rack.empty();
  return has_rack ? info->description.rack : port::kOtherZone;
}

std::string_view PathOf(std::string_view from, std::string_view to) {
  if (from == port::kOtherZone || to == port::kOtherZone) return "unknown";
  return from == to ? "local" : "cross";
}

}  // namespace

void AddZoneMetrics(telemetry::Samples& samples, const cluster::Metadata& metadata, NodeId self,
                    const std::map<NodeId, consensus::ReceivedBytes>& from_peers,
                    const port::ZoneTraffic& clients) {
  const std::string_view here = ZoneOfNode(metadata, self);
  ZoneSums sums;
  for (const auto& [peer, bytes] : from_peers) {
    const std::string_view there = ZoneOfNode(metadata, peer);
    sums[{"replication", there, here}] += bytes.replication;
    sums[{"copy", there, here}] += bytes.copies;
    for (size_t method = 0; method < bytes.calls.size(); ++method) {
      sums[{KindOfCall(method), there, here}] += bytes.calls[method];
    }
  }
  for (const port::ZoneTraffic::Zone* const zone : clients.All()) {
    for (size_t role = 0; role < port::kClientRoles; ++role) {
      sums[{kRoleKinds[role], zone->name, here}] += zone->received_bytes[role];
      sums[{kRoleKinds[role], here, zone->name}] += zone->sent_bytes[role];
    }
  }

  for (const auto& [labels, bytes] : sums) {
    const auto& [kind, from, to] = labels;
    samples.Add(telemetry::Metric::kZoneBytes, bytes, {kind, from, to, PathOf(from, to)});
  }
}

}  // namespace cairn::monitoring
