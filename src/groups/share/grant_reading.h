// Turns the offsets that one worker was granted into the batches of its response.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "groups/share/job_reader.h"
#include "groups/share/share_agents.h"

namespace cairn::groups {

struct GrantsToRead {
  // The grants of each partition ascend.
  std::vector<ShareGrant> grants;
  // The key is the partition. The agent shares the readers.
  std::map<int32_t, std::shared_ptr<JobReader>> readers;
  // Maps a partition to the offset below which records are in an unreachable archive.
  std::map<int32_t, int64_t> unreachable_below = {};
  int64_t ticket = 0;
  int32_t max_records = 0;
  size_t max_bytes = 0;
  size_t max_record_bytes = SIZE_MAX;  // It applies even to the first record.
  // Otherwise a batch goes out as stored if the worker has acquired at least half of it.
  bool only_acquired = false;
  int64_t wall_ms = 0;
  bool schedules = false;      // The coordinator accepts notes with due times.
  bool fails_by_time = false;  // It accepts notes with a failure, too.
  // Maps a partition to its retention. A job that is due after that fails.
  std::map<int32_t, int64_t> retention_ms = {};
  base::PoolUser user = {};
  // Records that take longer to read are returned, because an expired lock counts as a delivery.
  int64_t patience_ns = 0;
};

// Each granted offset is either acquired, or in a note.
struct ReadGrants {
  std::map<int32_t, ShareResult::Partition> partitions;
  std::vector<ReadNote> notes;
  // Maps a partition to its first offset that was not read in time, or needs an unreachable
  // archive.
  std::map<int32_t, int64_t> late;
  bool too_large = false;  // The first record exceeds max_record_bytes.
  int64_t records = 0;
  size_t bytes = 0;
  base::MemoryPool::Share memory;
};

// Call it on the readers' executor, where `done` runs, too.
void ReadGrantedRecords(GrantsToRead wanted, base::MemoryPool& memory,
                        absl::AnyInvocable<void(ReadGrants)> done);

}  // namespace cairn::groups
