// What several messages have in common. As messages_produce.h.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "kafka/fields.h"

namespace cairn::kafka {

inline constexpr int64_t kNoOffset = -1;
inline constexpr int64_t kNoTimestamp = -1;
inline constexpr int32_t kNoEpoch = -1;

// Who leads a partition now, for a client that asked another node.
struct CurrentLeader {
  int32_t id = -1;
  int32_t epoch = kNoEpoch;

  static void Fields(auto& self, auto& v) {
    v("leader_id", self.id);
    v("leader_epoch", self.epoch);
  }
};

struct NodeEndpoint {
  int32_t id = -1;
  std::string_view host;
  int32_t port = 0;
  std::optional<std::string_view> rack;

  static void Fields(auto& self, auto& v) {
    v("id", self.id);
    v("host", self.host);
    v("port", self.port);
    v("rack", self.rack);
  }
};

}  // namespace cairn::kafka
