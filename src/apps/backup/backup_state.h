// Adds a snapshot of the cluster's state, and the schemas of the topics, to a backup. Blocking.
#pragma once

#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "apps/output/command_result.h"
#include "archive/topic_list.h"
#include "cairn/admin.h"
#include "env/object_store.h"
#include "state/document.h"
#include "state/state_reading.h"

namespace cairn::apps {

struct StateBackup {
  base::Uuid cluster;
  const std::vector<TopicInfo>& topics;  // of this run
  const archive::TopicList& list;        // of all runs
  bool is_whole = false;                 // the user has named no topics
  bool with_verifiers = false;
  bool verify = false;  // read the snapshot back
};

struct BackupOmissions {
  std::vector<std::string> warnings;  // each names something that is left out
  CommandResult outcome;              // what another run could add

  void LeaveOut(std::string_view what, const absl::Status& why);
};

// Call it before the records are copied. It stores a snapshot unless the newest one has the same
// state, and waits a few seconds for the transactions that are open before its log ends.
//
// A state that cannot be read is left out, so that the records are still copied; the result is
// then empty. Errors: those of the store; those of the cluster if verifiers are requested.
absl::StatusOr<state::Document> BackUpState(const std::shared_ptr<Client>& client,
                                            env::ObjectStore& store, const StateBackup& backup,
                                            BackupOmissions& omissions);

// A registry that cannot be read is left out. Errors: those of the store.
absl::Status BackUpSchemas(const std::shared_ptr<Client>& client, env::ObjectStore& store,
                           const StateBackup& backup, BackupOmissions& omissions);

}  // namespace cairn::apps
