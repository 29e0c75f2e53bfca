// Checks the archive of a simulated cluster: every partition's chain is whole, each entry equals
// the committed entry, and no committed entry is missing.
#pragma once

#include <string>

#include "sim/last_values.h"
#include "sim/sim_cluster.h"

namespace cairn::sim {

// Names the records that are not archived yet; empty: none. A wrong chain is a finding.
std::string Unarchived(SimCluster& cluster);

// Reads the compacted topic from its newest bases and its chains. A wrong value is a finding.
void CompareArchivedTable(SimCluster& cluster, LastValues& values);

}  // namespace cairn::sim
