// RecordSearch: searches the partitions of a topic for a short time, and returns the place to
// continue.
//
// It always reads the partition whose next batch is the oldest, so matches come roughly in time
// order. newest_search.cc implements the opposite order.
#pragma once

#include <cstdint>
#include <deque>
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
#include "log/records.h"

namespace cairn::console {

inline constexpr size_t kMaxFoundBytes = 8 << 20;  // approximate limit of an answer

// Created for one answer, on a thread that may block.
class RecordSearch {
 public:
  // All arguments outlive the search. It ends at about `deadline_ns` of the monotonic clock.
  RecordSearch(const SearchQuery& query, const decoding::RecordDecoder& decoder,
               const env::Clock& clock, int64_t deadline_ns)
      : query_(query), decoder_(decoder), clock_(clock), deadline_ns_(deadline_ns) {}

  void Add(PartitionId number, std::shared_ptr<broker::Partition> partition);
  void Run();

  // {"topic":"orders","done":false,"at":"0:17,1:4","scanned":9000,"left":200,"records":[
  //  {"partition":0,"offset":7,…}],"errors":[{"partition":2,"error":"…","leader_addr":"…"}]}
  //
  // `at`: where to continue. `scanned`: records checked by this call. `left`: about how many
  // records follow `at`. "ends" has the end of each partition in the form of `at`, and "note" says
  // why a record could not be searched, if there was one. Its partition is then in "errors".
  std::string Json() const;

 private:
  struct Place {
    std::shared_ptr<broker::Partition> partition;
    Offset next;
    Offset end;  // at the start of the search
    std::vector<log::Entry> entries;
    size_t at = 0;  // index into the entries
  };

  // A partition that is searched from its end. Logs can only be read forwards, so it is scanned in
  // windows, each of which ends where the previous one began.
  struct Backward {
    struct Match {
      Offset offset;
      int64_t timestamp_ms = 0;
      std::string row;
    };
    Offset start;
    Offset scanned_from;        // the offsets from here on have been scanned
    uint64_t window = 0;        // offsets of the next window
    std::deque<Match> matches;  // scanned, but not in the answer yet; the newest is last
    int64_t oldest_ms = 0;      // of the scanned records

    // No record that is still to be returned is expected to be newer.
    int64_t next_ms() const { return matches.empty() ? oldest_ms : matches.back().timestamp_ms; }
    Offset resume() const { return matches.empty() ? scanned_from : matches.back().offset + 1; }
  };

  void RunOldestFirst();
  void RunNewestFirst();
  void NoteOpenTransactions();
  absl::StatusOr<Backward> BeginBackward(PartitionId number, Place& place) const;
  // False: the deadline has passed, and `backward` is unchanged.
  absl::StatusOr<bool> ScanWindow(PartitionId number, Place& place, Backward& backward);
  // The number of matches that each partition may hold back.
  size_t MatchesPerPartition() const;

  // True if no record of the batch needs to be matched.
  bool MaySkip(std::string_view section, int64_t base_timestamp_ms) const;
  // A record that cannot be searched becomes an error of its partition, whose search continues.
  bool Wants(PartitionId number, const log::RecordView& record, Offset offset);
  std::string RowOf(PartitionId number, const log::RecordView& record, Offset offset) const;
  void AddRow(const std::string& row);
  bool IsFull() const;
  bool IsLate() const { return clock_.MonotonicNs() >= deadline_ns_; }
  // Finds where the search begins and ends in a partition.
  absl::Status FindEnds(PartitionId number, Place& place) const;
  // Reads until the partition has a next entry or is at its end. False: skip it for now.
  absl::StatusOr<bool> Fill(Place& place, size_t bytes) const;
  absl::Status Scan(PartitionId number, Place& place);
  // Partition::Read on this thread. Errors: also DEADLINE_EXCEEDED.
  absl::StatusOr<broker::FetchResult> Read(const Place& place, broker::LogPlace where,
                                           size_t max_bytes, broker::ReadUntil until) const;

  const SearchQuery& query_;
  const decoding::RecordDecoder& decoder_;
  const env::Clock& clock_;
  int64_t deadline_ns_;
  std::map<PartitionId, Place> places_;
  std::map<PartitionId, Offset> left_;  // where to continue
  std::map<PartitionId, absl::Status> errors_;
  std::map<PartitionId, Offset> ends_;
  std::string note_;
  std::string rows_;
  size_t found_ = 0;
  uint64_t scanned_ = 0;
  uint64_t unseen_ = 0;
};

}  // namespace cairn::console
