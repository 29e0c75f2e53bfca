// Retention: removes expired records from this node's replicas. A pass chooses the records of all
// logs, confirms the settings with one read barrier, and then removes them (docs/adr/0062).
//
// Belongs to the controller's loop.
#pragma once

#include <memory>
#include <vector>

#include "cluster/node/node_core.h"

namespace cairn::cluster {

class Retention {
 public:
  explicit Retention(NodeCore& core) : core_(core) {}

  // Runs a pass after each retention interval, until the node stops. Any thread.
  void Start();
  void RunPass();

 private:
  struct Expired {
    std::weak_ptr<const broker::HostedReplica> hosted;
    log::RetentionPolicy policy;
    Offset before;
  };

  void ConfirmAndRemove(const MetadataGate::View& chosen_by, std::vector<Expired> expired);

  NodeCore& core_;
  bool is_choosing_ = false;    // later passes are skipped, so that no jobs pile up on a slow disk
  bool is_confirming_ = false;  // later passes still roll logs, but remove nothing
};

}  // namespace cairn::cluster
