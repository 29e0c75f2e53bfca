// RemovalCheck: no record is removed under a setting that was replaced before the record became
// eligible.
//
// It knows when each record of one partition was sent, and when each committed setting was
// replaced. It finds removals by reading the replicas' logs.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "sim/sim_cluster.h"

namespace cairn::sim {

class RemovalCheck {
 public:
  explicit RemovalCheck(SimCluster& cluster) : cluster_(cluster), world_(cluster.world()) {}

  void Acknowledged(Offset offset, int64_t sent_ms) { sent_ms_[offset] = sent_ms; }
  // Takes the newest committed settings. Call it often.
  void Follow(const broker::TopicSettings& settings);
  void CheckReplicas(GroupId group);

 private:
  struct Setting {
    int64_t retention_ms;
    bool compacts;
    int64_t replaced_ms = INT64_MAX;
  };

  void CheckLog(const std::string& machine, const log::Log& log, Offset committed);
  bool MayRemove(int64_t sent_ms) const;

  SimCluster& cluster_;
  World& world_;
  std::vector<Setting> settings_;
  std::map<Offset, int64_t> sent_ms_;  // of the records that no replica has removed
  bool has_clock_jumped_ = false;      // then a record may look old as soon as it is written
};

}  // namespace cairn::sim
