// Retention: removes expired records from this node's replicas. A pass chooses the records of its
// logs, confirms the settings with one read barrier, and then removes them (docs/adr/0062).
//
// All logs get a pass after each retention interval, and more often while the disk is nearly full.
// A log that exceeds its size limit gets one of its own.
//
// Belongs to the controller's loop.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <vector>

#include "base/gather.h"
#include "cluster/node/node_core.h"
#include "telemetry/duties.h"

namespace cairn::cluster {

// The time between two passes while the disk is nearly full.
inline constexpr int64_t kLowSpacePassMs = 2'000;

class Retention {
 public:
  explicit Retention(NodeCore& core);

  // Runs the periodic passes until the node stops. Any thread.
  void Start();
  void RunPass();
  // Runs a pass over one log. Any thread.
  void RequestPass(GroupId group);

 private:
  struct Expired {
    std::weak_ptr<const broker::HostedReplica> hosted;
    MetadataGate::View chosen_by;
    log::RetentionPolicy policy;
    Offset before;
  };
  using Choices = std::map<GroupId, Expired>;

  static void Choose(const std::shared_ptr<const broker::HostedReplica>& hosted,
                     const MetadataGate::View& view, const base::Gather<Choices>& pass);
  void OnChosen(Choices choices);
  void ConfirmAndRemove();

  NodeCore& core_;
  telemetry::DutyItem pass_duty_;
  bool is_choosing_ = false;     // a pass over all logs is; further ones are skipped
  std::set<GroupId> requested_;  // their own passes are choosing
  bool is_confirming_ = false;
  Choices unconfirmed_;  // for the next barrier; the newest choice of each log
};

}  // namespace cairn::cluster
