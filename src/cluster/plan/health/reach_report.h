// Which nodes the sender does not reach, or only in part: the payload of calls::Reach, to the
// controller.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

namespace cairn::cluster {

// How one node does not reach another. The numbers are on the wire.
enum class LinkFault : int8_t {
  kSilent = 1,     // nothing is heard of it
  kSmallOnly = 2,  // small packets arrive there, large ones do not
  kNoGossip = 3,   // it answers, and gossip calls it failed
};

struct ReachReport {
  struct Link {
    int32_t node = 0;
    int8_t fault = 0;     // of LinkFault; others are passed over
    std::string address;  // "host:port" where the sender looks for the node
    int64_t for_ms = 0;

    static void Fields(auto& self, auto& v) {
      v("node", self.node);
      v("fault", self.fault);
      v("address", self.address);
      v("for_ms", self.for_ms);
    }
  };
  std::vector<Link> links;

  static void Fields(auto& self, auto& v) { v("links", self.links); }
};

// More are told when these are mended.
inline constexpr size_t kMaxLinksPerReport = 100;

}  // namespace cairn::cluster
