// The contents of a store that can be restored: clusters, their topics, and the chain of each
// partition.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "archive/topic_list.h"
#include "base/uuid.h"
#include "broker/chain_cut.h"
#include "env/object_store.h"
#include "log/entry.h"

namespace cairn::backup {

// The functions below wait for the store, and return its errors.

// The records of a partition behind its last gap. Only these can be restored, because a log has no
// gaps.
struct ChainPlan {
  std::vector<env::ObjectInfo> objects;
  std::vector<uint64_t> object_ends;  // the offset behind each
  uint64_t first_offset = 0;
  uint64_t end_offset = 0;
  uint64_t records = 0;
  uint64_t bytes = 0;
  uint64_t left_out = 0;  // records before the gap
  // Compaction had removed records whose successors are not in the plan, as after an interrupted
  // backup.
  bool may_lack_keys = false;
  std::optional<broker::LostRange> lost = {};  // at the chain's start
  std::optional<int64_t> newest_ms = {};       // the greatest timestamp of the chain up to its end
  std::vector<archive::ListedChain::Part> parts = {};  // whose markers say what has expired since

  // Whether an entry of the object with that index belongs to the plan. The object after a base may
  // begin within it, and a restore to a point in time may have cut an object anywhere in the chain.
  bool Includes(size_t index, const log::EntryHeader& entry) const {
    const uint64_t from = index == 0 ? 0 : object_ends[index - 1];
    return entry.end_offset().value() > from && entry.base_offset.value() < object_ends[index];
  }
};

// A compacted partition begins with its newest base. Records that a client has deleted are left
// out, so the plan may begin within a batch. Reads the end of every object.
// With `until_ms` the plan ends before the first batch that has a later record. Errors: DATA_LOSS
// naming the object when the chain is not whole; FAILED_PRECONDITION when the store has a compacted
// partition only as it was after `until_ms`.
absl::StatusOr<ChainPlan> PlanChain(env::ObjectStore& store, const std::string& folder,
                                    std::optional<int64_t> until_ms);

// The earlier copies of a compacted partition that a base has replaced since that time, newest
// first. They have the records that compaction has removed since. Errors: as PlanChain.
absl::StatusOr<std::vector<ChainPlan>> PlanReplacedCopies(env::ObjectStore& store,
                                                          const std::string& folder,
                                                          int64_t since_ms);

}  // namespace cairn::backup
