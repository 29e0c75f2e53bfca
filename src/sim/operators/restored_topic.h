// Restoring a topic without copying its records, as `cairn restore` does, in a simulation.
#pragma once

#include <vector>

#include "absl/status/statusor.h"
#include "broker/chain_cut.h"
#include "broker/chain_link.h"
#include "broker/topic.h"
#include "sim/world.h"

namespace cairn::sim {

struct RestoredTopic {
  broker::TopicPast past;              // for Node::RestoreTopic
  std::vector<broker::ChainCut> cuts;  // by partition: where each goes on
};

// Writes to the world's store, which answers at once for that, what the topic's chains begin with.
// Errors: of the store.
absl::StatusOr<RestoredTopic> LinkTopic(World& world, const broker::LinkedTopic& topic);

}  // namespace cairn::sim
