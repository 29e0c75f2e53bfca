// Total loss: a new cluster, with nothing but the archive, goes on where the lost one was.
#pragma once

#include <cstdint>

#include "sim/checks/ledger.h"
#include "sim/sim_cluster.h"

namespace cairn::sim {

// Ends `lost`, whose archive is complete, and restores its topics in `heirs`, which is off. Finds
// what is not as it was: all records are read back, a producer of the lost cluster sends again what
// was stored, and each partition takes a new record. Then the heirs inherit the archive and keep
// little of it, which is read back, too. Returns how many records were restored. Committed reads
// are compared with `ledger`, unless it is null.
uint64_t RestoreInHeirs(SimCluster& lost, SimCluster& heirs, Ledger* ledger);

}  // namespace cairn::sim
