// Restores the schemas of the chosen topics, before any of their records. Blocking.
#pragma once

#include <memory>

#include "apps/backup/restore_work.h"

namespace cairn::apps {

enum class StoreKind : uint8_t { kBackup, kArchive };

// A chosen _schemas is copied, or merged into the registry if that has other records. A topic whose
// schemas are missing or different afterwards is refused. Errors: those of the store and the
// cluster.
absl::Status RestoreSchemas(const std::shared_ptr<Client>& client, env::ObjectStore& store,
                            StoreKind kind, const RestoreChoice& choice, RestoreWork& work);

}  // namespace cairn::apps
