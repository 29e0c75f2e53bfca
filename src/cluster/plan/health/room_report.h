// The payload of calls::Room: the state of a node's disk, and the sizes of the logs that
// the node leads.
#pragma once

#include <cstdint>
#include <vector>

#include "base/types.h"
#include "kafka/fields.h"

namespace cairn::cluster {

struct DiskReport {
  uint64_t used_bytes = 0;
  uint64_t replica_bytes = 0;  // of all logs on it, at the same moment
  int64_t sync_ms = -1;        // the median of the last test writes; -1: too few yet

  static void Fields(auto& self, auto& v) {
    v("used_bytes", self.used_bytes);
    v("replica_bytes", self.replica_bytes);
    v("sync_ms", self.sync_ms);
  }
};

struct RoomReport {
  struct Log {
    GroupId group;
    uint64_t bytes = 0;

    static void Fields(auto& self, auto& v) {
      v("group", self.group);
      v("bytes", self.bytes);
    }
  };
  uint64_t free_bytes = 0;
  std::vector<Log> logs = {};
  kafka::Tagged<DiskReport> disk = {};        // absent before 0.4
  kafka::Tagged<bool> limits_bulk_work = {};  // as log::BulkBudget::IsLimiting; absent: false

  static void Fields(auto& self, auto& v) {
    v("free_bytes", self.free_bytes);
    v("logs", self.logs);
    v("disk", self.disk, kafka::FieldRule().Tag(0));
    v("limits_bulk_work", self.limits_bulk_work, kafka::FieldRule().Tag(1));
  }
};

}  // namespace cairn::cluster
