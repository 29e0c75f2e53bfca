// ClockService: connects the ClockWatch of a node with the other nodes, the archive and operators.
//
// Thread-safe.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "cluster/node/node_core.h"

namespace cairn::cluster {

class ClockService {
 public:
  using DoneCallback = broker::Broker::DoneCallback;

  explicit ClockService(NodeCore& core);

  // Call it once the node has its id. Blocks for the disk.
  absl::StatusOr<std::shared_ptr<ClockWatch>> MakeWatch();
  // An operator confirms the wall clock of a node. `done` runs on any thread. Errors: as
  // Reports::Ask; FAILED_PRECONDITION when other clocks disagree.
  void ConfirmClock(NodeId node, DoneCallback done);
  // Notes how far the archive store's clock is ahead of this machine's, and the uncertainty.
  void TakeStoreClock(int64_t ahead_ms, int64_t uncertainty_ms);

 private:
  std::optional<int64_t> NewestRecordMs() const;
  void OnClock(const std::string& trouble);
  void ConfirmClockHere(DoneCallback done);  // on the controller's loop

  NodeCore& core_;
};

}  // namespace cairn::cluster
