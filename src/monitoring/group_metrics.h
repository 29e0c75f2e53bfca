// GroupMetrics: the members and the lag of the consumer groups that this node coordinates, for a
// scrape.
//
// It stands between the scrape and the coordinators, which have their own executor and may have to
// read a log first. A coordinator that does not answer soon is left out of this scrape.
#pragma once

#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/node/node.h"
#include "groups/coordinators.h"
#include "groups/group_survey.h"
#include "telemetry/samples.h"

namespace cairn::monitoring {

// The name of a group as a label: valid UTF-8, bounded, and unique.
std::string GroupLabel(std::string_view group);

// Used by one thread, which may wait.
class GroupMetrics {
 public:
  // Both outlive the last scrape.
  GroupMetrics(groups::Coordinators& coordinators, cluster::Node& node);

  // Waits for a round to a majority. After a change of leaders it waits up to a second, while the
  // groups' logs are read, and as long for a partition leader that does not respond.
  void AddTo(telemetry::Samples& samples);

 private:
  struct Answers;

  // Returns the groups that answer in time. `complete`: no group is missing.
  std::vector<groups::GroupSummary> Ask(size_t max_offsets, bool& complete);

  groups::Coordinators& coordinators_;
  cluster::Node& node_;
  const std::shared_ptr<Answers> answers_;  // shared with pending requests
};

}  // namespace cairn::monitoring
