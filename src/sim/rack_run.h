// One seed of the simulation of balancing: a cluster with racks and disks of different fullness
// grows under a light load and faults, and must then come to rest in a balanced state.
#pragma once

#include "sim/sim_run.h"

namespace cairn::sim {

// Chooses the nodes and the faults by the seed, whatever `options.nodes` and `options.faults` say.
SimResult RunRackSim(const SimOptions& options);

}  // namespace cairn::sim
