// ShortageTeller: tells all nodes what this node lacks, such as room on its disk or a right clock.
//
// Belongs to the controller's loop.
#pragma once

#include <string>

#include "cluster/node/node_core.h"

namespace cairn::cluster {

class ShortageTeller {
 public:
  explicit ShortageTeller(NodeCore& core);

  // Each every second.
  void LookAtDisk();
  void TellShortage();

 private:
  std::string Shortage() const;
  void OnShortage(PeerRequest request);  // on the network's executor

  NodeCore& core_;
  bool told_shortage_ = false;
};

}  // namespace cairn::cluster
