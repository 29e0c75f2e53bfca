// SparseIndex: the companion of a store file: where to start reading for an offset, an index or a
// timestamp. docs/formats/index.md.
//
// It is a cache. Nothing is decided from it alone: a looked-up position is checked against the
// store, and a missing, short, damaged or unreadable index is rebuilt. What is written to it
// reaches the disk whenever the kernel likes; every entry and mark therefore carries its own CRC.
//
// It is read and written by calls that return errors, never through memory: behind a mapping, a bad
// sector or a full disk ends the process. One that cannot be written is removed, and the segment
// does without: lookups then walk the store, and the next opening scans it.
//
// It also remembers two marks. The durable mark says how far an fdatasync had confirmed the store:
// damage below it is rot. The close mark says that the log was closed cleanly at that size, so that
// opening need not scan. Both are lower bounds: an old or lost mark costs a scan, never a record.
//
// Written by the log's writer thread; lookups by any thread beside it.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "base/types.h"
#include "env/file_system.h"
#include "log/store_header.h"

namespace cairn::log {

class IndexCache;

// The first entry at or behind a multiple of the index interval.
struct IndexEntry {
  Offset offset;  // first offset of the entry
  Index index;
  uint32_t position = 0;  // in the store file
  Term term;
  int64_t max_timestamp_ms = 0;  // largest of the segment up to and including this entry

  friend bool operator==(const IndexEntry&, const IndexEntry&) = default;
};

// How far the store was known to be on disk.
struct DurableMark {
  uint32_t store_bytes = 0;
  Offset end_offset;  // first offset behind
  Index end_index;
};

// Where the store ended when it was closed.
struct CloseMark {
  uint32_t store_bytes = 0;
  uint32_t entry_count = 0;  // of the index
  Offset end_offset;
  Index end_index;
  Term last_term;
  int64_t max_timestamp_ms = 0;
  bool sealed = false;  // a later segment exists: the log does not end here
};

class SparseIndex {
 public:
  // Creates the index file, replacing one that is there. Errors: RESOURCE_EXHAUSTED when the disk
  // is full.
  static absl::StatusOr<std::unique_ptr<SparseIndex>> Create(env::FileSystem& fs, std::string path,
                                                             const StoreHeader& store);
  // Opens an existing one and keeps its intact prefix of entries: CRCs hold, strictly ascending.
  // Errors: NOT_FOUND; DATA_LOSS when it is not an index of this store; INTERNAL when it cannot be
  // read. Whoever has the store does without it then, or makes a new one.
  static absl::StatusOr<std::unique_ptr<SparseIndex>> Open(env::FileSystem& fs, std::string path,
                                                           const StoreHeader& store);

  // For a segment that has to do without: takes no entry, and forgets its marks.
  static std::unique_ptr<SparseIndex> None(env::FileSystem& fs, const StoreHeader& store);

  // Fills in the generation and the base index of a `header` whose other fields are known: the
  // index remembers them when the store file has lost its own. False when there is no index of that
  // store. Blocking. Errors: those of the file system, but for a missing file.
  static absl::StatusOr<bool> CompleteHeader(env::FileSystem& fs, const std::string& path,
                                             StoreHeader& header);

  // ---- writer ----

  // Adds an entry behind the last one. A disk that refuses makes the index incomplete, never wrong:
  // the entry is then left out and false returned.
  bool Append(const IndexEntry& entry);
  // Keeps the first `count` entries.
  void TruncateTo(uint32_t count);
  void SetDurableMark(const DurableMark& mark);
  void SetCloseMark(const CloseMark& mark);
  void ClearCloseMark();
  // Makes entries and marks durable; when the disk refuses, removes the index, durably. So what is
  // on disk afterwards is never older than this call. Blocking. Errors: those of the removal.
  absl::Status Sync();
  // The same for several indexes in parallel; returns the result of each.
  static std::vector<absl::Status> SyncAll(env::FileSystem& fs,
                                           std::span<SparseIndex* const> indexes);
  bool removed() const { return removed_; }

  const std::optional<DurableMark>& durable_mark() const { return durable_mark_; }
  const std::optional<CloseMark>& close_mark() const { return close_mark_; }

  // ---- any thread ----

  uint32_t entry_count() const { return count_.load(std::memory_order_acquire); }
  // `i` < entry_count(). nullopt when the entry's bytes are damaged.
  std::optional<IndexEntry> At(uint32_t i) const;

  // Store position to start at to find the entry that holds the offset (or has the index): that of
  // the last index entry at or before it, or nullopt to start at the beginning of the store. All
  // lookups of an index use the same `cache`, or none.
  std::optional<IndexEntry> FloorOffset(Offset offset, IndexCache* cache = nullptr) const;
  std::optional<IndexEntry> FloorIndex(Index index, IndexCache* cache = nullptr) const;
  std::optional<IndexEntry> FloorPosition(uint64_t position, IndexCache* cache = nullptr) const;
  // The last index entry with max_timestamp_ms < timestamp_ms: no record before it is late enough.
  std::optional<IndexEntry> FloorTimestamp(int64_t timestamp_ms, IndexCache* cache = nullptr) const;

 private:
  class PageReader;

  SparseIndex(env::FileSystem& fs, std::string path, std::unique_ptr<env::File> file,
              const StoreHeader& store)
      : fs_(fs), path_(std::move(path)), file_(std::move(file)), store_(store) {}

  absl::Status Load();
  void LoadEntries(uint32_t capacity);
  std::string FirstPage() const;
  bool Write(uint64_t position, std::string_view bytes);
  absl::Status Remove();
  template <typename Before>
  std::optional<IndexEntry> LastWhere(IndexCache* cache, Before before) const;

  env::FileSystem& fs_;
  const std::string path_;
  const std::unique_ptr<env::File> file_;  // null: there is none
  const StoreHeader store_;
  std::atomic<uint32_t> count_{0};
  // Of its pages in the cache; 0 until a lookup needs one. A cut resets it after count_.
  mutable std::atomic<uint64_t> cache_id_{0};

  // The writer's.
  std::optional<DurableMark> durable_mark_;
  std::optional<CloseMark> close_mark_;
  uint32_t clears_ = 0;
  bool removed_ = false;
  bool write_failed_ = false;  // so the file may differ from what is known here
};

}  // namespace cairn::log
