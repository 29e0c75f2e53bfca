// Restores consumer groups, and on request users, ACLs and quotas, from the snapshots in a backup
// or an archive. Blocking. Both functions add notes and findings to `work`.
#pragma once

#include <memory>

#include "absl/status/statusor.h"
#include "apps/backup/restore_work.h"
#include "state/cluster_state.h"

namespace cairn::apps {

// The state that goes with the partitions of `work`. The offsets on each topic come from the newest
// snapshot whose log ends all restored partitions reach. Errors: those of the store.
absl::StatusOr<state::ClusterState> ChooseState(env::ObjectStore& store,
                                                const RestoreChoice& choice, RestoreWork& work);

// Deletes nothing. A group keeps its settings, and its offsets on topics to which this run wrote no
// records. With a null `client`, it only lists the changes for an empty cluster. Errors: as Admin.
absl::Status RestoreState(const std::shared_ptr<Client>& client, state::ClusterState wanted,
                          RestoreWork& work);

}  // namespace cairn::apps
