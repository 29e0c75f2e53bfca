// DutyReporter: turns the problems of this node's duties into lines for `cairn cluster why`, and
// logs them.
//
// Belongs to the controller's loop.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "cluster/node/node_core.h"
#include "telemetry/duties.h"

namespace cairn::cluster {

class DutyReporter {
 public:
  explicit DutyReporter(const NodeCore& core) : core_(core) {}

  // Returns one line for each duty that has a problem. Call it every second.
  std::vector<std::string> Poll();

 private:
  struct Logged {
    std::optional<int64_t> problem_ms;  // the time of the last line about a problem
    bool awaits_recovery = false;
  };

  void Log(const telemetry::DutyRow& row);

  const NodeCore& core_;
  std::array<Logged, telemetry::kDutyCount> logged_;
};

}  // namespace cairn::cluster
