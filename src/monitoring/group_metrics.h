// GroupMetrics: the consumer groups that this node coordinates, for a scrape: who is in them, and
// how far behind they are.
//
// Between the scrape and the coordinators, which live on an executor of their own and may have to
// read a log first. Whoever does not answer soon is left out of this scrape.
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

// The name of a group as a label: UTF-8, bounded, and of this group alone.
std::string GroupLabel(std::string_view group);

// Used by one thread, which may wait.
class GroupMetrics {
 public:
  // Both outlive the last scrape.
  GroupMetrics(groups::Coordinators& coordinators, const cluster::Node& node);

  // Waits for up to a second while logs of groups are read, which is once after each change of
  // their leaders; otherwise for a round to a majority.
  void AddTo(telemetry::Samples& samples);

 private:
  struct Answers;

  // All that answer in time. `complete`: nobody is missing.
  std::vector<groups::GroupSummary> Ask(size_t max_offsets, bool& complete);
  void Add(telemetry::Samples& samples, const groups::GroupSummary& group) const;

  groups::Coordinators& coordinators_;
  const cluster::Node& node_;
  const std::shared_ptr<Answers> answers_;  // shared with what is on its way
};

}  // namespace cairn::monitoring
