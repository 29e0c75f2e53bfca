// Checks the archive of a simulated cluster: every partition's chain is whole, each entry equals
// the committed entry, and no committed entry is missing.
#pragma once

#include <functional>
#include <string>
#include <string_view>

#include "sim/checks/last_values.h"
#include "sim/sim_cluster.h"

namespace cairn::sim {

// Names the records that are not archived yet; empty: none. A wrong chain is a finding.
std::string Unarchived(SimCluster& cluster);

// Reads the compacted topic from its newest bases and its chains. A wrong value is a finding.
void CompareArchivedTable(SimCluster& cluster, LastValues& values);

// Reads a partition's archive as a restore does. The records of a batch count from `from` on.
using OnArchivedBatch = std::function<void(const log::Entry& batch, Offset from)>;
absl::Status ReadArchived(SimCluster& cluster, std::string_view name, int32_t partition,
                          const OnArchivedBatch& on_batch);

}  // namespace cairn::sim
