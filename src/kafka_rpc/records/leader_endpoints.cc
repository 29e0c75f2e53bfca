#include "kafka_rpc/records/leader_endpoints.h"

#include <algorithm>
#include <utility>

#include "env/host_port.h"

namespace cairn::kafka_rpc {

void LeaderEndpoints::Add(const cluster::Node& node, NodeId leader, List& list) {
  if (!list) list.emplace();
  if (std::ranges::find(*list, leader.value(), &kafka::NodeEndpoint::id) != list->end()) return;

  auto address = env::ParseHostPort(node.AddressOf(leader));
  if (!address.ok()) return;
  const std::string& host = texts_.emplace_back(std::move(address->host));
  list->push_back({.id = leader.value(), .host = host, .port = address->port});

  const auto view = node.metadata();
  const cluster::NodeInfo* const info = view->metadata.FindNode(leader);
  if (info != nullptr && !info->description.rack.empty()) {
    list->back().rack = texts_.emplace_back(info->description.rack);
  }
}

}  // namespace cairn::kafka_rpc
