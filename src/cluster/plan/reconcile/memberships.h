// Which groups still count on a node that is to be removed. A node that goes before they have let
// it go may take their majority with it, and with that all that they hold. Pure.
#pragma once

#include <cstddef>
#include <string>

#include "absl/status/status.h"
#include "base/types.h"
#include "cluster/plan/metadata.h"
#include "cluster/plan/observed.h"

namespace cairn::cluster {

// The leader of a group may learn so much later than the controller that a node is to leave it.
inline constexpr int64_t kLeaderLearnsMs = 1'000;

struct Memberships {
  size_t members = 0;  // groups that have it; of group 0 only as a voter
  size_t unsure = 0;   // groups in which it may vote, and whose leader has not denied that
  GroupId first;       // one of them

  bool none() const { return members + unsure == 0; }
};

Memberships MembershipsOf(const Metadata& metadata, const Observed& observed, NodeId node);

// "it is still a member of 2 groups": why a node with memberships stays.
std::string Describe(const Metadata& metadata, const Memberships& memberships);

}  // namespace cairn::cluster
