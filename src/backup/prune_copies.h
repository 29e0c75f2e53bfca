// Deletes the superseded copies of a compacted partition from a backup. Blocking.
#pragma once

#include <string>

#include "absl/status/status.h"
#include "archive/chain_base.h"
#include "env/object_store.h"

namespace cairn::backup {

// Keeps the newest full copy of the chain in `folder` and the one before it, which a running
// restore may be reading. May be interrupted at any point. Errors: of the store.
absl::Status PruneCopies(env::ObjectStore& store, const std::string& folder);

// Deletes the objects of a base that has no list. Errors: of the store.
absl::Status DeleteParts(env::ObjectStore& store, const std::string& folder,
                         const archive::ChainBase& base);

}  // namespace cairn::backup
