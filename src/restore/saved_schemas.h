// The schemas that a backup keeps for its topics (docs/formats/schemas.md). Blocking.
#pragma once

#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "base/uuid.h"
#include "env/object_store.h"
#include "schemas/transfer/bundle.h"

namespace cairn::restore {

struct SavedSchemas {
  std::set<std::string> topic_ids;
  // nullopt: they are in the backup of _schemas. DATA_LOSS: a corrupt object may have had them.
  absl::StatusOr<std::optional<schemas::Bundle>> bundle;
};

// For each of `topic_ids`, the newest object that covers it, if there is one. Errors: those of the
// store.
absl::StatusOr<std::vector<SavedSchemas>> FindSavedSchemas(env::ObjectStore& store,
                                                           const base::Uuid& cluster,
                                                           std::set<std::string> topic_ids);

// Passes each object that covers one of `topic_ids` to `use`, the newest first, with only those
// IDs. Errors: those of the store and of `use`.
absl::Status ForEachSavedSchemas(env::ObjectStore& store, const base::Uuid& cluster,
                                 const std::set<std::string>& topic_ids,
                                 absl::FunctionRef<absl::Status(SavedSchemas)> use);

// Stores the schemas of the topics with these IDs, unless the backup has the same. Errors: those of
// the store.
absl::Status SaveSchemas(env::ObjectStore& store, const base::Uuid& cluster,
                         const std::set<std::string>& ids,
                         const std::optional<schemas::Bundle>& bundle);

}  // namespace cairn::restore
