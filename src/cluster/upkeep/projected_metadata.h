// Returns the metadata that results if every entry in the local log of group 0 commits. Use it for
// addresses and names: after a restart of the whole cluster, no node knows the commit index until
// the nodes have met.
#pragma once

#include "cluster/metadata/controller.h"
#include "cluster/plan/metadata.h"
#include "log/log.h"

namespace cairn::cluster {

// Stops at the first entry that is unreadable or unknown to this program.
Metadata ProjectMetadata(const MetadataView& view, const log::Log& log);

}  // namespace cairn::cluster
