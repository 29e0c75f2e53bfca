// SegmentRepair: rebuilds a damaged segment beside the original. It takes the intact entries, and
// replaces the damaged entries by those of another replica.
//
// Sits between Log, which names the segment (PrepareRepair) and adopts the new segment
// (AdoptRepair), and the caller, which asks other replicas. Works in bounded steps; blocking. One
// thread at a time; the log may be read and written beside it.
//
//   while (true) {
//     switch (*repair->Step()) {
//       case kMore: continue;
//       case kEntries: fetch [next_index(), wanted_limit()) elsewhere, repair->Take(…); continue;
//       case kDone: log.AdoptRepair(*repair);
//     }
//   }
//
// The new files are in a directory of their own within the log's, whose content the next opening
// removes. The new file has the entries of the damaged file; compaction elsewhere may have left
// other records in them.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "base/types.h"
#include "env/file_system.h"
#include "log/log_start.h"
#include "log/segment.h"

namespace cairn::log {

inline constexpr std::string_view kRepairDirectory = "repair";

// The entries to rebuild: [segment->base_index(), end_index).
struct RepairTarget {
  std::string directory;                   // of the log
  std::shared_ptr<const Segment> segment;  // shared because retention may remove it meanwhile
  StoreHeader header;                      // of the new segment
  // Where the next segment begins.
  Index end_index;
  Offset end_offset;
  // The terms of the entry before the segment, and of its last entry; nullopt: unknown here.
  std::optional<Term> term_before;
  std::optional<Term> last_term;
  bool is_last = false;  // the segment is the log's last
  // A segment that must also hold the entries of a lost file is split at this size.
  uint64_t segment_bytes = 0;
};

class SegmentRepair {
 public:
  // Removes the leftovers of an earlier repair of the log. Blocking.
  static absl::StatusOr<std::unique_ptr<SegmentRepair>> Begin(env::FileSystem& fs,
                                                              RepairTarget target);

  enum class Progress {
    kMore,     // call Step again
    kEntries,  // the next entries are damaged: call Take
    kDone,     // for Log::AdoptRepair
  };
  // Reads, checks and copies about a mebibyte. First the whole segment is read without writing:
  // most of it is intact, and all of it may be (a read that met a truncation takes it for damage).
  // Errors: those of the file system; FAILED_PRECONDITION when the entries do not lead to the next
  // segment (the log here will be cut by its leader).
  absl::StatusOr<Progress> Step();

  // Takes committed entries of another replica, from next_index() on. `term_before` is the term of
  // that replica's entry before them. The entries are checked. Errors: FAILED_PRECONDITION when
  // they do not follow the local entries, DATA_LOSS when a body does not fit its checksum; nothing
  // is taken then. An error of the file system ends the repair, and leaves made() empty. Blocking.
  absl::Status Take(std::span<const Entry> entries, Term term_before);

  // Restarts the repair at `first`, which is in the segment. Use it when the other replicas have
  // deleted the entries before `first`, and this log has, too (Log::DeletePrefix, at least to
  // first.offset). Blocking.
  absl::Status StartAt(const LogStart& first);

  Index next_index() const { return next_index_; }
  Offset next_offset() const { return next_offset_; }
  // Intact entries resume at this index, at the latest.
  Index wanted_limit() const { return wanted_limit_; }
  const RepairTarget& target() const { return target_; }
  // Every entry could be read after all, so there are no new files to adopt.
  bool intact() const { return done_ && made_.empty(); }
  uint64_t fetched_entries() const { return fetched_entries_; }

  // The directory of the new files.
  std::string made_directory() const;
  const std::vector<std::shared_ptr<Segment>>& made() const { return made_; }

 private:
  SegmentRepair(env::FileSystem& fs, RepairTarget target);

  void Rewind();
  absl::Status Create();
  // Reads entries of the damaged segment, from next_index_ on; empty: it has no such entry. Sets
  // wanted_limit_.
  absl::StatusOr<std::vector<Entry>> ReadOld();
  absl::Status CheckFollows(const EntryHeader& header) const;
  absl::Status Append(std::span<const Entry> entries);
  absl::Status Roll();
  absl::Status Finish();
  absl::Status CheckEnd() const;

  env::FileSystem& fs_;
  RepairTarget target_;
  Index next_index_;
  Offset next_offset_;
  std::optional<Term> last_term_;
  Index wanted_limit_;
  bool done_ = false;
  std::vector<std::shared_ptr<Segment>> made_;  // empty: still looking
  uint64_t unsynced_bytes_ = 0;
  uint64_t fetched_entries_ = 0;
};

}  // namespace cairn::log
