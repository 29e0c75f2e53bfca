// A client's connection at the speed that World::paces has for its host.
//
// Belongs to the simulation's thread. As with any connection, callbacks never run inline.
#pragma once

#include <memory>
#include <string>

#include "env/network.h"
#include "sim/world.h"

namespace cairn::sim {

std::unique_ptr<env::Connection> WithPace(World& world, std::string host,
                                          std::unique_ptr<env::Connection> socket);

}  // namespace cairn::sim
