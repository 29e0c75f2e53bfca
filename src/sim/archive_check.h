// What the archive of a simulated cluster must be: the chain of every partition whole, each entry
// the one that was committed there, and nothing missing that is committed.
#pragma once

#include <string>

#include "sim/last_values.h"
#include "sim/sim_cluster.h"

namespace cairn::sim {

// What has not been archived yet; empty: nothing. A chain that is wrong is a finding.
std::string Unarchived(SimCluster& cluster);

// Reads the compacted topic from its newest bases and its chains. A wrong value is a finding.
void CompareArchivedTable(SimCluster& cluster, LastValues& values);

}  // namespace cairn::sim
