// Whether a partition has a leader and all its replicas, as the controller judges it. Metrics,
// `cairn cluster status`, `cairn cluster why` and the console all use this judgement. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>

#include "base/types.h"
#include "cluster/plan/metadata.h"
#include "cluster/plan/observed.h"

namespace cairn::cluster {

// The report of a group's leader; null if that leader may have lost its node or its quorum since.
const GroupView* LiveViewOf(GroupId group, const Observed& observed, int64_t now_ms);
// Those of all groups.
std::map<GroupId, GroupView> LiveViews(const Observed& observed, int64_t now_ms, size_t max_groups);

// Whether fewer replicas vote and keep up than should.
bool IsUnderReplicated(const Metadata& metadata, const Topic& topic, size_t partition,
                       const GroupView& view);

struct PartitionTotals {
  int64_t partitions = 0;
  // Without a leader. The first report of a new partition, or to a new controller, gets a moment.
  int64_t offline = 0;
  int64_t under_replicated = 0;  // includes the offline ones
  int64_t moving = 0;
  int64_t pinned = 0;

  friend bool operator==(const PartitionTotals&, const PartitionTotals&) = default;
};

PartitionTotals CountPartitions(const Metadata& metadata, const Observed& observed, int64_t now_ms);

}  // namespace cairn::cluster
