// ClockDesk: connects the ClockWatch of a node with the other nodes, the archive and operators.
//
// Thread-safe.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "cluster/node/node_core.h"

namespace cairn::cluster {

class ClockDesk {
 public:
  using DoneCallback = broker::Broker::DoneCallback;

  explicit ClockDesk(NodeCore& core);

  // For a node that has its number. Blocking for the disk.
  absl::StatusOr<std::shared_ptr<ClockWatch>> MakeWatch();
  // An operator says that the wall clock of a node is right. `done` runs on some thread. Errors: as
  // Reports::Ask; FAILED_PRECONDITION when other clocks disagree.
  void ConfirmClock(NodeId node, DoneCallback done);
  // How far the clock of the archive's store is ahead of the machine's, and how far off that may
  // be.
  void TakeStoreClock(int64_t ahead_ms, int64_t uncertainty_ms);

 private:
  std::optional<int64_t> NewestRecordMs() const;
  void OnClock(const std::string& trouble);
  void ConfirmClockHere(DoneCallback done);

  NodeCore& core_;
};

}  // namespace cairn::cluster
