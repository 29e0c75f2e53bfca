// Which producer IDs belong to this cluster (docs/adr/0091). Pure functions.
//
// A cluster counts its IDs from 0 until it jumps to a random base, once. So the producers of a
// cluster that it replaces have other IDs than its own.
#pragma once

#include <cstdint>

#include "cluster/plan/command.h"
#include "cluster/plan/metadata.h"

namespace cairn::cluster {

// Above the IDs of every cluster that counts from 0.
inline constexpr int64_t kLowestProducerBase = int64_t{1} << 40;
// IDs stay far below 2^53, above which JavaScript and JSON parsers round them.
inline constexpr int64_t kProducerBaseLimit = int64_t{1} << 52;

inline bool HasProducerBase(const Metadata& metadata) {
  return metadata.skipped_producers.end != 0;
}

// Whether the cluster gives out IDs only from a base, which it may still have to choose.
bool UsesProducerBase(const Metadata& metadata);
// Whether the controller must commit a base before `command`.
bool NeedsProducerBase(const Metadata& metadata, const Command& command);
// `random` is uniformly distributed.
SetProducerBase ChooseProducerBase(const Metadata& metadata, uint64_t random);
// Skips so many IDs that those of a future which a snapshot has undone are not issued again.
// Requires a base.
AllocateProducerIds ChooseProducerIdSkip(uint64_t random);

// Whether a node of this cluster has reserved the ID.
bool HasIssued(const Metadata& metadata, int64_t producer_id);
// Whether no producer of this cluster has the ID, or is going to get it.
bool IsForeignProducer(const Metadata& metadata, int64_t producer_id);

}  // namespace cairn::cluster
