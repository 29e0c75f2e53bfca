// Readmission: brings back a node whose disk went back in time (docs/adr/0087).
//
//   1. The controller confirms that its group works without this node. The node starts again, deletes
//      its copy of the metadata, and receives the current one.
//   2. With confirmed metadata, it marks every partition, also those that its disk never knew.
//   3. The Arranger opens the replicas, and rebuilds each one once its leader has confirmed the same.
//
// `cairn cluster accept-loss` takes the place of a confirmation where no quorum is left.
//
// Belongs to the controller's loop, except the marked function.
#pragma once

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "cluster/node/node_core.h"
#include "cluster/peers/peer_payloads.h"
#include "cluster/rollback/history_check.h"
#include "cluster/rollback/unused_partitions.h"
#include "telemetry/duties.h"

namespace cairn::cluster {

class Readmission {
 public:
  explicit Readmission(NodeCore& core) : core_(core) {}

  // Deletes the controller's log if step 1 has asked for it. Call it before that log is opened.
  // Blocks for the disk.
  absl::Status DiscardOldMetadata();
  // Every second.
  void Poll();

  // True until the replicas of step 3 are open.
  bool is_starting() const;
  // For `cairn cluster why`: a line for each cause, also of replicas with two histories.
  std::vector<std::string> Troubles() const;

 private:
  void AskController();
  void OnConfirmed(const GroupMembers& members);
  void MarkPartitions(const MetadataGate::View& view);

  NodeCore& core_;
  HistoryCheck histories_{core_};
  UnusedPartitions unused_{core_};
  bool is_busy_ = false;  // a step waits for the disk or the controller
  bool opens_replicas_ = false;
  telemetry::DutyItem duty_{core_.duties, telemetry::Duty::kNodeState,
                            "the marks of replicas that went back in time"};
};

}  // namespace cairn::cluster
