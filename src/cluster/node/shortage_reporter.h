// ShortageReporter: tells all nodes when this node lacks a resource, such as disk space or a
// correct clock, or has a problem with a duty.
//
// Belongs to the controller's loop.
#pragma once

#include <string>
#include <vector>

#include "cluster/node/duty_reporter.h"
#include "cluster/node/node_core.h"
#include "cluster/node/tenants.h"

namespace cairn::cluster {

class ShortageReporter {
 public:
  ShortageReporter(NodeCore& core, const Tenants& tenants);

  // Call both functions every second.
  void LookAtDisk();
  void TellShortage(std::vector<std::string> more_lines);

 private:
  std::string Shortage() const;

  NodeCore& core_;
  const Tenants& tenants_;
  DutyReporter duties_{core_};
  bool reported_shortage_ = false;
};

}  // namespace cairn::cluster
