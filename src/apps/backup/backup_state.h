// Adds a snapshot of the cluster's state to a backup. Blocking.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "apps/state/state_reading.h"
#include "archive/topic_list.h"
#include "cairn/admin.h"
#include "env/object_store.h"
#include "state/document.h"

namespace cairn::apps {

struct StateBackup {
  base::Uuid cluster;
  const std::vector<TopicInfo>& topics;  // of this run
  const archive::TopicList& list;        // of all runs
  bool is_whole = false;                 // the user has named no topics
  bool with_verifiers = false;
  bool verify = false;  // read the snapshot back
};

// Call it before the records are copied. It stores a snapshot unless the newest one has the same
// state, and waits a few seconds for the transactions that are open before its log ends.
//
// A state that cannot be read is a warning, so that the records are still copied; the result is
// then empty. Errors: those of the store; those of the cluster if verifiers are requested.
absl::StatusOr<state::Document> BackUpState(const std::shared_ptr<Client>& client,
                                            env::ObjectStore& store, const StateBackup& backup,
                                            std::vector<std::string>& warnings);

}  // namespace cairn::apps
