// cluster::Recover on a data directory of this machine.
#pragma once

#include "cluster/replicas/recovery.h"
#include "env/lmdb_store.h"
#include "env/posix.h"
#include "env/task_thread.h"

namespace cairn::apps {

inline absl::StatusOr<cluster::RecoveryPlan> RecoverLocally(
    const cluster::RecoveryRequest& recovery) {
  const auto fs = env::NewPosixDataFileSystem();
  env::TaskThread disk("disk");
  return cluster::Recover(
      {.fs = fs.get(),
       .clock = &env::SystemClock(),
       .random = &env::SystemRandom(),
       .disk = &disk,
       .open_store = recovery.dry_run ? env::CopyLmdbStore : env::OpenLmdbStore},
      recovery);
}

}  // namespace cairn::apps
