#include "apps/setup/node_address.h"

#include <cstdint>
#include <set>
#include <utility>

#include "base/items.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "security/casbin/ip_address.h"

namespace cairn::apps {
namespace {

constexpr uint16_t kInitRpcPort = 8400;

uint16_t GossipPortOf(const env::HostPort& node) { return static_cast<uint16_t>(node.port + 1); }

}  // namespace

absl::StatusOr<std::vector<env::HostPort>> ParseNodeAddresses(
    const std::vector<std::string>& lists) {
  std::vector<env::HostPort> nodes;
  std::set<std::pair<std::string, int>> ports;
  const std::string all = base::JoinItems(lists, ",");
  for (const std::string_view text : base::ItemsOf(all, ",; \r\n")) {
    env::HostPort node{std::string(text), kInitRpcPort};
    if (text.contains(':') && !security::casbin::ParseIp(text)) {
      CAIRN_ASSIGN_OR_RETURN(node, env::ParseHostPort(text));
    }
    if (node.port == 0 || node.port == UINT16_MAX || node.host == "0.0.0.0" || node.host == "::" ||
        node.host.contains('*')) {
      return absl::InvalidArgumentError(base::StrCat("other nodes cannot connect to ", text));
    }
    if (!ports.emplace(node.host, node.port).second ||
        !ports.emplace(node.host, node.port + 1).second) {
      return absl::InvalidArgumentError(base::StrCat(
          text, " overlaps another address: a node uses its port, and the next one for gossip"));
    }
    nodes.push_back(std::move(node));
  }
  if (nodes.empty()) return absl::InvalidArgumentError("specify the address of each node");
  return nodes;
}

std::string RpcAddressOf(const env::HostPort& node) {
  return env::FormatHostPort(node.host, node.port);
}

std::string GossipAddressOf(const env::HostPort& node) {
  return env::FormatHostPort(node.host, GossipPortOf(node));
}

std::string BindAddressOf(const env::HostPort& node, Listens listens) {
  const bool is_ipv6 = node.host.contains(':');
  const bool may_be_translated =
      listens == Listens::kEverywhere && !is_ipv6 && !env::IsLoopback(node.host);
  if (security::casbin::ParseIp(node.host) && !may_be_translated) return GossipAddressOf(node);

  // A machine may resolve its own name to a loopback address.
  const char* const host = env::IsLoopback(node.host) ? "127.0.0.1" : "0.0.0.0";
  return env::FormatHostPort(host, GossipPortOf(node));
}

}  // namespace cairn::apps
