// RecordSearch: looks through partitions of a topic for the records that somebody wants, for a
// moment, and says where to go on.
//
// Reads batch by batch, always from the partition whose next batch is the oldest: so what is found
// comes about in the order of time.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "base/types.h"
#include "broker/partition.h"
#include "console/search_query.h"
#include "decoding/record_decoder.h"
#include "env/clock.h"

namespace cairn::console {

// Made for one answer, on a thread that may block.
class RecordSearch {
 public:
  // All outlive the search. It ends at `deadline_ns` of the monotonic clock, about.
  RecordSearch(const SearchQuery& query, const decoding::RecordDecoder& decoder,
               const env::Clock& clock, int64_t deadline_ns)
      : query_(query), decoder_(decoder), clock_(clock), deadline_ns_(deadline_ns) {}

  void Add(PartitionId number, std::shared_ptr<broker::Partition> partition);
  void Run();

  // {"topic":"orders","done":false,"at":"0:17,1:4","scanned":9000,"left":200,"records":[
  //  {"partition":0,"offset":7,…}],"errors":[{"partition":2,"error":"…","leader_addr":"…"}]}
  //
  // `at`: where to go on; `scanned`: records that were looked at now; `left`: those that are behind
  // `at`, about.
  std::string Json() const;

 private:
  struct Place {
    std::shared_ptr<broker::Partition> partition;
    Offset next;
    Offset end;  // when the search began
    std::vector<log::Entry> entries;
    size_t at = 0;  // of the entries
  };

  bool IsLate() const { return clock_.MonotonicNs() >= deadline_ns_; }
  // Where the search begins in a partition, and until where.
  absl::Status FindEnds(PartitionId number, Place& place) const;
  // Until its next entry is there, or its end is reached. False: it has to be left for now.
  absl::StatusOr<bool> Fill(Place& place, size_t bytes) const;
  absl::Status Scan(PartitionId number, Place& place);
  // Partition::Read on this thread. Errors: also DEADLINE_EXCEEDED.
  absl::StatusOr<broker::FetchResult> Read(const Place& place, broker::LogPlace where,
                                           size_t max_bytes, broker::ReadUntil until) const;

  const SearchQuery& query_;
  const decoding::RecordDecoder& decoder_;
  const env::Clock& clock_;
  const int64_t deadline_ns_;
  std::map<PartitionId, Place> places_;
  std::map<PartitionId, Offset> left_;  // where to go on
  std::map<PartitionId, absl::Status> errors_;
  std::string rows_;
  size_t found_ = 0;
  uint64_t scanned_ = 0;
  uint64_t unseen_ = 0;
};

}  // namespace cairn::console
