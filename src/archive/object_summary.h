// ObjectSummary: an object's description of itself, in JSON near its end: docs/formats/archive.md.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "base/types.h"
#include "base/uuid.h"

namespace cairn::archive {

// The partition of a chain.
struct ChainIdentity {
  base::Uuid cluster;
  std::string topic;
  base::Uuid topic_id;
  PartitionId partition;

  bool operator==(const ChainIdentity&) const = default;
};

// Where a chain ends, and the next object begins. The default is an empty chain.
struct ChainEnd {
  Offset offset;
  Index index = Index(1);
  Term term;  // of the last entry; 0: there is none
  // The checksum of the last entry's body. Absent for an empty chain, and after a skip.
  std::optional<uint32_t> body_crc;
  std::optional<int64_t> max_timestamp_ms;  // of all records of the chain; absent: none had one
  // The start of the part without gaps: the end of the last skip, or the chain's beginning.
  Offset log_start = {};
  uint64_t bytes = 0;  // the total size of the chain's store sections
  // The end of the last batch that had lost records to compaction when it was archived.
  Offset lacks_before = {};

  bool operator==(const ChainEnd&) const = default;
};

struct ObjectSummary {
  ChainIdentity chain;
  Offset first_offset;
  Index first_index;
  ChainEnd end;
  uint64_t records = 0;
  std::optional<int64_t> max_timestamp_ms;  // of the records here
  int64_t written_ms = 0;                   // by the writer's clock
  NodeId written_by;                        // 0: `cairn restore`
  // If not empty, the folder of another chain that holds the records of this range.
  std::string origin = {};
  // Compaction removed records from this object in favor of newer ones before this offset, so a
  // restore that ends earlier may lack keys. 0 if there are no gaps, or if it is unknown.
  Offset complete_at = {};
  // In a backup, all records committed before this time precede the object's end. 0 if the backup
  // had more to copy; nullopt if unknown.
  std::optional<int64_t> covers_ms = {};
  // Some entries are markers or belong to transactions. Such an object has format 2.
  bool transactional = false;
  // How many offsets belong to markers and aborted batches, or stand for them.
  uint64_t hidden_records = 0;

  bool has_entries() const { return records > 0; }
  // Retention removed these records before they were archived.
  bool is_skip() const { return !has_entries() && !is_link(); }
  // The first object of a restored partition.
  bool is_link() const { return !origin.empty(); }

  bool operator==(const ObjectSummary&) const = default;
};

std::string EncodeSummary(const ObjectSummary& summary);
// Unknown members are ignored. Errors: DATA_LOSS naming the member.
absl::StatusOr<ObjectSummary> DecodeSummary(std::string_view json);

}  // namespace cairn::archive
