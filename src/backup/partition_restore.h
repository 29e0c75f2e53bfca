// RestorePartition: writes the records of a chain to a partition, as they were: the same offsets,
// timestamps, keys and headers.
#pragma once

#include <cstdint>
#include <string>

#include "absl/status/statusor.h"
#include "backup/copy_progress.h"
#include "backup/partition_client.h"
#include "backup/restore_plan.h"
#include "env/object_store.h"

namespace cairn::backup {

struct RestoreTarget {
  std::string topic;
  int32_t partition = 0;
};

// What the partition has already is compared, not written: so a restore that was interrupted goes
// on. Returns how many records were written. Blocking. Thread-safe, for different partitions.
// Errors: ALREADY_EXISTS when the partition has other records; DATA_LOSS naming the object that is
// damaged; of the store; as the broker says.
absl::StatusOr<uint64_t> RestorePartition(PartitionClient& partition, env::ObjectStore& store,
                                          const RestoreTarget& target, const ChainPlan& chain,
                                          CopyProgress& progress);

}  // namespace cairn::backup
