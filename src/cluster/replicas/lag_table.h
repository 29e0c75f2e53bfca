// LagTable: the replicas that are not in sync, as their leaders have announced it. Every node has
// one, because Kafka clients ask any node for the in-sync replicas.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "base/mutex.h"
#include "base/types.h"
#include "kafka/fields.h"

namespace cairn::cluster {

// The payload of calls::Lagging. It replaces the sender's last report.
struct LagReport {
  struct Replica {
    GroupId group;
    NodeId node;

    friend bool operator==(const Replica&, const Replica&) = default;

    static void Fields(auto& self, auto& v) {
      v("group", self.group);
      v("node", self.node);
    }
  };
  std::vector<Replica> replicas;
  bool disk_trouble = false;  // the sender's own disk is full or fails
  // These two are present only if true.
  kafka::Tagged<bool> has_failed_disk = {};  // it takes no write at all
  kafka::Tagged<bool> lacks_metadata = {};   // the sender runs, but cannot catch up with it

  static void Fields(auto& self, auto& v) {
    v("replicas", self.replicas);
    v("disk_trouble", self.disk_trouble);
    v("has_failed_disk", self.has_failed_disk, kafka::FieldRule().Tag(0));
    v("lacks_metadata", self.lacks_metadata, kafka::FieldRule().Tag(1));
  }
};

// Thread-safe. Times are monotonic.
class LagTable {
 public:
  // A node reports each change at once, and repeats its report for nodes that have missed it.
  static constexpr int64_t kRepeatMs = 2'000;

  void Take(NodeId from, const LagReport& report, int64_t now_ms);
  // The replicas of the group that `leader` has recently reported.
  std::vector<NodeId> Find(GroupId group, NodeId leader, int64_t now_ms) const;
  bool HasDiskTrouble(NodeId node, int64_t now_ms) const;
  // For how long all reports of the node have named a failed disk; nullopt: its last one has not.
  std::optional<int64_t> DiskFailedMs(NodeId node, int64_t now_ms) const;
  bool LacksMetadata(NodeId node, int64_t now_ms) const;

 private:
  struct Reported {
    int64_t at_ms = 0;
    bool disk_trouble = false;
    std::optional<int64_t> disk_failed_since_ms;
    bool lacks_metadata = false;
    std::map<GroupId, std::vector<NodeId>> lagging;
  };
  // Null unless the node has reported recently.
  const Reported* FindFresh(NodeId node, int64_t now_ms) const CAIRN_REQUIRES(mutex_);

  mutable base::Mutex mutex_;
  std::map<NodeId, Reported> reports_ CAIRN_GUARDED_BY(mutex_);
};

}  // namespace cairn::cluster
