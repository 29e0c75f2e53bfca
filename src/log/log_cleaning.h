// LogCleaning: one pass of compaction over a log. Of the records with the same key, the last stays.
//
// Sits between Log, which names its sealed segments and takes in the files made of them
// (AdoptCleaned), and its caller, which decides how far a pass goes. Works in bounded steps;
// blocking. One thread at a time; the log may be read and written beside it.
//
//   while (true) {
//     switch (*cleaning->Step()) {
//       case kMore: continue;
//       case kAdopt: log.AdoptCleaned(cleaning->file()); continue;
//       case kDone: remember end() and last_record() for the next pass;
//     }
//   }
//
// Invariant: every entry keeps its index, term, offsets and producer. Invariant: behind every
// offset below end() there is a record below end(), so that readers get on.
// Invariant: below end(), aborted batches are empty and committed ones are not transactional.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "base/types.h"
#include "env/file_system.h"
#include "log/aborted_transactions.h"
#include "log/batch_thinning.h"
#include "log/key_offsets.h"
#include "log/log.h"

namespace cairn::log {

struct CleaningPlan {
  // Where the last pass ended. Below `clean`, each key has at most one record.
  Offset clean;
  std::optional<Offset> last_record = {};  // the last record below `clean`, if it is known
  // The end of a committed batch in a sealed segment: nothing behind it is touched.
  Offset limit;
  // Records without a value delete their key, and may go themselves below this offset.
  Offset deletions_before = {};
  size_t key_bytes = 128 << 20;        // memory for keys; when it is full, the pass ends earlier
  uint64_t segment_bytes = 256 << 20;  // smaller neighbours become one file of up to this size
  // Retention removes a file when its newest record has expired. So a file takes in no neighbour
  // whose records are more than this much younger than the file.
  int64_t merge_span_ms = INT64_MAX;
  // Every transaction with a batch before `limit` has ended. These were aborted.
  SharedAborted aborted = nullptr;
  // Transaction markers may go below this offset, except the last one of each producer.
  Offset markers_before = {};
  std::vector<Offset> last_markers = {};  // sorted
};

class LogCleaning {
 public:
  // Removes the leftovers of an earlier cleaning of the log.
  static absl::StatusOr<std::unique_ptr<LogCleaning>> Begin(env::FileSystem& fs,
                                                            std::shared_ptr<const Log> log,
                                                            const CleaningPlan& plan);

  enum class Progress {
    kMore,   // call Step again
    kAdopt,  // the log has to take in file() first
    kDone,
  };
  // Reads, or writes, about a mebibyte. Errors: those of Log::Read, after which the pass is over;
  // files that were adopted before stay.
  absl::StatusOr<Progress> Step();

  // Ends a pass that has failed, and removes its unfinished file. Errors: those of the file system.
  absl::Status Discard();

  // Whether the log, which has taken in the files, is clean up to end(). It is not when a repair
  // may have brought back records that the pass had removed. Call it as the log's writer. Errors:
  // ABORTED.
  absl::Status CheckClean(const Log& log) const;

  const CleanedFile& file() const { return file_; }
  Offset end() const { return end_; }
  std::optional<Offset> last_record() const { return last_record_; }
  size_t key_bytes() const { return keys_.used_bytes(); }
  uint64_t read_bytes() const { return read_bytes_; }
  uint64_t written_bytes() const { return written_bytes_; }
  uint64_t removed_records() const { return removed_records_; }

 private:
  using Sources = std::vector<std::shared_ptr<const Segment>>;

  LogCleaning(env::FileSystem& fs, std::shared_ptr<const Log> log, const CleaningPlan& plan);

  absl::Status ReadKeys();
  absl::StatusOr<bool> NoteKeys(const Entry& batch);
  void ChooseSources();
  bool Stays(const KeyedRecord& record) const;
  bool MarkerStays(Offset offset) const;
  // Whether Clean would change the batch.
  absl::StatusOr<bool> Changes(const Entry& batch) const;
  absl::StatusOr<Entry> Clean(const Entry& batch) const;
  // Finds out whether the segment loses records.
  absl::Status Scan(const Segment& segment);
  absl::Status BeginFile(const Sources& sources);
  absl::Status CopyEntries(const Sources& sources);
  absl::Status Append(std::vector<Entry> entries);
  void TakeRun(std::vector<Entry>& entries);
  void BeginSources(size_t group);

  env::FileSystem& fs_;
  const std::shared_ptr<const Log> log_;  // shared because readers of the log may outlive it
  const CleaningPlan plan_;
  const uint64_t repairs_;     // of the log, when the pass began
  const uint32_t generation_;  // likewise
  KeyOffsets keys_;
  bool knows_keys_ = false;
  Offset next_offset_;  // the next offset to read, for the keys or in the present segment
  Offset end_;
  std::optional<Offset> last_record_;
  std::vector<Sources> groups_;  // each becomes one file
  size_t group_ = 0;
  bool looks_ = true;
  Index next_index_;               // to be copied
  std::shared_ptr<Segment> made_;  // shared with the log, which takes it in
  std::vector<EntryHeader> run_;   // not written yet
  uint64_t unsynced_bytes_ = 0;
  CleanedFile file_;
  uint64_t read_bytes_ = 0;
  uint64_t written_bytes_ = 0;
  uint64_t removed_records_ = 0;
};

}  // namespace cairn::log
