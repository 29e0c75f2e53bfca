// cluster::Recover on a data directory of this machine.
#pragma once

#include <string>
#include <vector>

#include "cluster/replicas/recovery.h"
#include "env/lmdb_store.h"
#include "env/posix.h"
#include "env/task_thread.h"

namespace cairn::apps {

struct LocalRecovery {
  std::string data_dir;
  std::vector<std::string> lost = {};
  bool dry_run = false;  // changes no file
  bool without_journal = false;
};

inline absl::StatusOr<cluster::RecoveryPlan> RecoverLocally(const LocalRecovery& recovery) {
  const auto fs = env::NewPosixFileSystem();
  env::TaskThread disk("disk");
  return cluster::Recover(
      {.fs = fs.get(),
       .clock = &env::SystemClock(),
       .random = &env::SystemRandom(),
       .disk = &disk,
       .open_store = recovery.dry_run ? env::CopyLmdbStore : env::OpenLmdbStore},
      recovery.data_dir, recovery.lost, recovery.dry_run, recovery.without_journal);
}

}  // namespace cairn::apps
