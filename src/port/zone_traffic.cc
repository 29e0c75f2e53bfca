#include "port/zone_traffic.h"

#include <algorithm>

#include "base/strings.h"
#include "env/host_port.h"

namespace cairn::port {

absl::StatusOr<std::vector<RackNetwork>> ParseRackNetworks(std::span<const std::string> texts) {
  std::vector<RackNetwork> networks;
  for (const std::string_view text : texts) {
    const size_t equals = text.rfind('=');
    const bool has_rack = equals != std::string_view::npos && equals > 0;
    const auto range = security::casbin::ParseIpRange(base::Trim(text.substr(equals + 1)));
    if (!has_rack || !range) {
      return absl::InvalidArgumentError(
          base::StrCat("\"", text, "\" is not a rack with a network, such as zone-a=10.0.1.0/24"));
    }
    networks.push_back({std::string(base::Trim(text.substr(0, equals))), *range});
  }
  return networks;
}

std::string_view ZoneTraffic::NameOf(std::string_view address, std::string_view rack) const {
  const bool has_network = std::ranges::contains(networks_, rack, &RackNetwork::rack);
  if (!rack.empty() && (has_network || is_node_rack_(rack))) return rack;

  const auto parsed = env::ParseHostPort(address);
  const auto ip = parsed.ok() ? security::casbin::ParseIp(parsed->host) : std::nullopt;
  const RackNetwork* narrowest = nullptr;
  for (const RackNetwork& network : networks_) {
    if (!ip || !network.range.Contains(*ip)) continue;
    if (narrowest == nullptr || network.range.prefix > narrowest->range.prefix)
      narrowest = &network;
  }
  return narrowest == nullptr ? kOtherZone : narrowest->rack;
}

ZoneTraffic::Zone& ZoneTraffic::Find(std::string_view address, std::string_view rack) {
  const std::string name(NameOf(address, rack));
  const base::MutexLock lock(mutex_);
  const auto [found, is_new] = zones_.try_emplace(name);
  if (is_new) found->second.name = name;
  return found->second;
}

std::vector<const ZoneTraffic::Zone*> ZoneTraffic::All() const {
  const base::MutexLock lock(mutex_);
  std::vector<const Zone*> zones;
  zones.reserve(zones_.size());
  for (const auto& [name, zone] : zones_) zones.push_back(&zone);
  return zones;
}

}  // namespace cairn::port
