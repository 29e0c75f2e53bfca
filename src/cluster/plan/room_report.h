// The payload of calls::Room: the free space on a node's disk, and the sizes of the logs that
// the node leads.
#pragma once

#include <cstdint>
#include <vector>

#include "base/types.h"

namespace cairn::cluster {

struct RoomReport {
  struct Log {
    GroupId group;
    uint64_t bytes = 0;

    template <typename Self, typename Visitor>
    static void Fields(Self& self, Visitor& v) {
      v("group", self.group);
      v("bytes", self.bytes);
    }
  };
  uint64_t free_bytes = 0;
  std::vector<Log> logs;

  template <typename Self, typename Visitor>
  static void Fields(Self& self, Visitor& v) {
    v("free_bytes", self.free_bytes);
    v("logs", self.logs);
  }
};

}  // namespace cairn::cluster
