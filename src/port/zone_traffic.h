// ZoneTraffic: the bytes that a node exchanges with the clients of each zone.
//
// A zone is a rack of the cluster or of the configured networks. Clients choose their own racks, so
// any other name counts as "other", and never becomes a label. Thread-safe.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "base/mutex.h"
#include "security/casbin/ip_address.h"

namespace cairn::port {

inline constexpr std::string_view kOtherZone = "other";

struct RackNetwork {
  std::string rack;
  security::casbin::IpRange range;
};
// Each text is RACK=ADDRESS/BITS. Errors: INVALID_ARGUMENT naming the text.
absl::StatusOr<std::vector<RackNetwork>> ParseRackNetworks(std::span<const std::string> texts);

// What a connection's bytes are for.
enum class ClientRole : uint8_t { kProducer, kConsumer, kOther };
inline constexpr size_t kClientRoles = 3;

class ZoneTraffic {
 public:
  // The counters are indexed by ClientRole.
  struct Zone {
    std::string name;
    std::array<std::atomic<uint64_t>, kClientRoles> received_bytes{};
    std::array<std::atomic<uint64_t>, kClientRoles> sent_bytes{};
  };
  using IsNodeRack = std::function<bool(std::string_view rack)>;

  ZoneTraffic(std::vector<RackNetwork> networks, IsNodeRack is_node_rack)
      : networks_(std::move(networks)), is_node_rack_(std::move(is_node_rack)) {}

  // The zone of a client at "host:port" that names `rack`, or none. A known rack counts first, and
  // then the narrowest network. The result lives as long as this object.
  Zone& Find(std::string_view address, std::string_view rack);
  std::vector<const Zone*> All() const;

 private:
  std::string_view NameOf(std::string_view address, std::string_view rack) const;

  const std::vector<RackNetwork> networks_;
  const IsNodeRack is_node_rack_;
  mutable base::Mutex mutex_;
  std::map<std::string, Zone, std::less<>> zones_ CAIRN_GUARDED_BY(mutex_);
};

}  // namespace cairn::port
