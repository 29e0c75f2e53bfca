// BackUpPartition: brings the chain of a partition in a backup up to where the partition ends.
//
// Reads as any consumer, and writes objects as an archive has them. An object is there whole or not
// at all, and the next run goes on behind the last one: so it may be killed at any time.
#pragma once

#include <cstdint>
#include <string>

#include "absl/status/statusor.h"
#include "archive/object_summary.h"
#include "backup/copy_progress.h"
#include "backup/partition_client.h"
#include "env/clock.h"
#include "env/object_store.h"
#include "env/random.h"

namespace cairn::backup {

struct BackupTarget {
  env::ObjectStore* store;
  const env::Clock* clock;
  env::Random* random;
  std::string folder;               // archive::ChainFolder
  bool verify = false;              // read each written object back
  int64_t delete_retention_ms = 0;  // of the topic
};

struct PartitionBackup {
  uint64_t end_offset = 0;  // the backup has all records below this offset
  // The counts of this run.
  uint64_t records = 0;
  uint64_t objects = 0;
  uint64_t bytes = 0;
  uint64_t skipped = 0;      // offsets whose records were removed before there was a backup of them
  bool copied_anew = false;  // because compaction had dropped deletions that the backup lacked
  std::string not_pruned = {};  // why superseded copies could not be deleted; empty otherwise
};

// Blocking. Thread-safe, for different partitions. Errors: FAILED_PRECONDITION when the backup has
// other records than the partition; DATA_LOSS naming the object that is damaged; as of the store
// and of `source`.
absl::StatusOr<PartitionBackup> BackUpPartition(PartitionClient& source, const BackupTarget& target,
                                                const archive::ChainIdentity& chain,
                                                CopyProgress& progress);

}  // namespace cairn::backup
