// Log: the segmented log of one partition: append, sync, read, truncate, delete.
//
// Sits between a partition's replica, which decides which entries are appended and committed, and
// the Segments. It is at once Raft's log store and the partition's data: there is no second copy.
//
// Threads: the writer functions belong to one thread at a time (the shard's disk executor); the
// reader functions may run on any thread beside it, and never take a half-done step for a failure
// or for damage. Reads by offset must ask only for committed entries, which are never truncated.
//
// Durability: Write is not durable until Sync (or a LogSyncer) has returned OK. Everything else is
// durable on return. After a failed sync the log is failed(): every writer call fails until it is
// opened again.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "base/mutex.h"
#include "base/types.h"
#include "base/uuid.h"
#include "env/clock.h"
#include "env/file_system.h"
#include "log/damage.h"
#include "log/entry.h"
#include "log/log_start.h"
#include "log/segment.h"
#include "log/segment_repair.h"
#include "log/tail_cache.h"

namespace cairn::log {

class BulkBudget;
class Journal;

struct LogOptions {
  std::string directory;
  base::Uuid topic_id;
  PartitionId partition;
  uint64_t segment_bytes = 256 << 20;  // up to kMaxSegmentBytes
  int64_t segment_ms = INT64_MAX;      // roll when the segment is older, by the wall clock
  // nullptr: no cache. Shared because a reader may keep a log longer than the node keeps its cache.
  std::shared_ptr<TailCache> tail_cache;
  std::shared_ptr<IndexCache> index_cache;  // likewise
  std::shared_ptr<std::atomic<uint64_t>>
      damage_counter;          // rises when a read finds damage; may be null
  Journal* journal = nullptr;  // outlives the writer; null: the log is always synced directly
  GroupId group = {};          // names the log in the journal
  // Shared by the logs of a node. Null: bulk work on this log never pauses.
  std::shared_ptr<BulkBudget> bulk_budget = nullptr;
};

// A store file with its header and a few entries.
inline constexpr uint64_t kMinSegmentBytes = 4 << 10;
inline constexpr uint64_t kMaxSegmentBytes = 2ull << 30;  // positions are 32 bits wide

struct RetentionPolicy {
  int64_t bytes = -1;  // of all segments together; -1 keeps all
  int64_t ms = -1;     // by record timestamp; -1 keeps all
  // A client deleted the records before this offset.
  Offset deleted_before = {};
  // An archive may have the records before the log's start. They must expire before any here do.
  bool follows_archive = false;
};

// A folder in the log's directory. The next opening removes its leftovers.
inline constexpr std::string_view kCleaningDirectory = "clean";

// The file that a cleaning has made from neighbouring segments.
struct CleanedFile {
  std::string directory;  // where the file is
  std::shared_ptr<const Segment> made;
  std::vector<std::shared_ptr<const Segment>> sources;  // in order
};

// One run of entries of one term.
struct TermStart {
  Term term;
  Index first_index;
  Offset first_offset;
};

// The result of Log::Verify.
struct VerifiedRange {
  Index next;          // where the verification continues
  uint64_t bytes = 0;  // of the entries that were intact
};

enum class WriteCost : uint8_t {
  kAppend,        // needs no sync of its own
  kRollAfter,     // likewise with Rolls::kNever; the segment has only just reached its age limit
  kOptionalRoll,  // likewise, but the segment then exceeds its size limit, or is well past its age
  kSyncs,
};
enum class Rolls : uint8_t {
  kWhenDue,
  kWhenForced,  // only if the segment cannot take the entries, whatever its configured limits
  kNever,
};

class Log {
 public:
  // Creates an empty log in `options.directory`, which exists and is empty; the first entry gets
  // `start.index` and `start.offset`. Errors: those of the file system; INVALID_ARGUMENT for bad
  // options.
  static absl::Status Create(env::FileSystem& fs, env::Clock& clock, const LogOptions& options,
                             LogStart start = {});
  // The same with its first entries, and with far fewer syncs. A crash before it returns leaves
  // files that must not be opened, so the caller renames the directory afterwards.
  static absl::Status CreateStaged(env::FileSystem& fs, env::Clock& clock,
                                   const LogOptions& options, LogStart start,
                                   std::span<const Entry> entries);

  // Opens and recovers a log; its entries are durable then. Damage does not keep it from opening:
  // it is listed in `report` and met by the reads that reach it. Errors: NOT_FOUND when the
  // directory holds no log; DATA_LOSS when the log's end is missing (its length is then unknown) or
  // its start file is damaged; FAILED_PRECONDITION, UNIMPLEMENTED as Segment::Open; those of
  // Journal::Restore.
  static absl::StatusOr<std::unique_ptr<Log>> Open(env::FileSystem& fs, env::Clock& clock,
                                                   const LogOptions& options,
                                                   RecoveryReport& report);

  // For a pinned log that Open cannot recover on a full disk: replays and recovers it in memory,
  // and changes no file. Writer functions fail with RESOURCE_EXHAUSTED. The first one that finds
  // space leaves the log failed(), so that its owner opens it again. Errors: as Open.
  static absl::StatusOr<std::unique_ptr<Log>> OpenReadOnly(env::FileSystem& fs, env::Clock& clock,
                                                           const LogOptions& options,
                                                           RecoveryReport& report);

  // Without Close: as after a crash.
  ~Log();

  // ---- writer ----

  // The end of the log is damaged, and it may have reached further than damages() says.
  bool end_unknown() const { return active_->end_unknown(); }

  // Removes the mark of a clean close, and waits for the disk. Otherwise the first write does that.
  // An error changes nothing: the first write tries again.
  absl::Status PrepareToWrite();

  // Appends entries; indexes, offsets and terms continue the log (checked). All or none.
  // Errors: RESOURCE_EXHAUSTED when the disk is full (the log is unchanged and stays usable);
  // others, after which failed() tells whether the log must be opened again.
  // Rolls::kNever requires a cost below WriteCost::kSyncs.
  absl::Status Write(std::span<const Entry> entries, Rolls rolls = Rolls::kWhenDue);
  // Does not block.
  WriteCost CostOf(std::span<const Entry> entries) const;
  // Begins a new segment if the last one has exceeded a limit.
  absl::Status RollIfDue();

  // Makes everything written durable. Also see LogSyncer.
  absl::Status Sync();

  // Removes the entries with index >= `from` (Raft: a suffix that conflicts with the leader's).
  // Errors: OUT_OF_RANGE when `from` is before the first entry.
  absl::Status TruncateSuffix(Index from);

  // Moves the start to `offset` (at most end_offset()) and removes the segments wholly before it,
  // also those that an earlier call could not remove. After an error of the removal the start has
  // moved, and the log stays usable.
  // UNAVAILABLE: a segment has to stay, so the start moved only up to it; see NoteCommitted.
  absl::Status DeletePrefix(Offset offset);

  // As DeletePrefix. If that leaves no record, it also replaces the last segment by an empty one,
  // after the earlier segments have made room for it.
  absl::Status Trim(Offset offset);
  // Declares the entries up to `index` committed. An offset proves nothing about entries without
  // records. So DeletePrefix and Trim at a segment's end keep that segment if its last entry is one
  // of those and comes after `index`. All entries count as committed before the first call, and in
  // a damaged log, whose repair may need the removal. Only the log's writer may call this.
  void NoteCommitted(Index index) { committed_ = index; }
  // Whether files that are no longer part of the log could not be removed. Trim tries again.
  bool has_leftovers() const { return has_leftovers_.load(std::memory_order_acquire); }

  // Drops everything; the next entry gets start.index and start.offset. start.generation is
  // ignored.
  absl::Status Reset(LogStart start);

  // Syncs and leaves the marks that let the next Open trust the files. Only the destructor may
  // follow.
  absl::Status Close();

  // ---- repair; writer ----
  //
  // A repair calls PrepareRepair, runs a SegmentRepair of the target on any thread, and calls
  // AdoptRepair. It repeats this until nothing is damaged.

  // The first damaged segment, sealed if it was the last segment; nullopt when none is. Errors:
  // UNIMPLEMENTED for damage that no segment holds (the first files are missing); those of the file
  // system.
  absl::StatusOr<std::optional<RepairTarget>> PrepareRepair();

  // Replaces the damaged segment by the segments of a finished repair, durably: a crash leaves the
  // old or the new state. Errors: ABORTED when the log changed meanwhile (prepare again); those of
  // the file system, after which the damaged segment is still in use.
  absl::Status AdoptRepair(const SegmentRepair& repair);

  // ---- compaction; writer ----

  // Replaces the sources of a cleaning (log_cleaning.h) by its file, durably: a crash leaves the
  // old or the new state. Errors: ABORTED when the log changed meanwhile; those of the file system,
  // after which failed() tells whether the log must be opened again.
  absl::Status AdoptCleaned(const CleanedFile& cleaned);

  // Closes the last file when it has records before `offset`, so that they can be cleaned.
  absl::Status SealBefore(Offset offset);

  // Makes readers and peers get the entries before `offset` from the store files.
  void ForgetCached(Offset offset);

  void SetLimits(uint64_t segment_bytes, int64_t segment_ms);

  // ---- any thread ----

  // True only after an error, and never because a writer function is under way.
  bool failed() const { return failed_; }

  Offset start_offset() const { return Offset(start_offset_.load(std::memory_order_acquire)); }
  Offset end_offset() const { return Offset(end_offset_.load(std::memory_order_acquire)); }
  Index first_index() const { return Index(first_index_.load(std::memory_order_acquire)); }
  Index end_index() const { return Index(end_index_.load(std::memory_order_acquire)); }
  Term last_term() const;
  uint64_t size_bytes() const;          // of the store files
  int64_t newest_timestamp_ms() const;  // of all entries; 0 without one
  // The start of the log without its deleted records, and without the oldest sealed segments that
  // expire under the policy. Never beyond `limit`.
  Offset RetentionStart(const RetentionPolicy& policy, Offset limit) const;
  // The same, but the last segment counts as sealed if its roll is due.
  Offset ExpiredEnd(const RetentionPolicy& policy, Offset limit) const;
  // The argument for SealBefore if the last segment's roll is due, else 0. It is due when the
  // segment exceeds its limits or those of the policy, or when half of its records are deleted. So
  // idle and small logs lose their old records, too.
  Offset RollDueBefore(const RetentionPolicy& policy) const;
  size_t segment_count() const;
  // All segments except the last, which takes the writes. They change only by being replaced.
  std::vector<std::shared_ptr<const Segment>> sealed_segments() const;
  // The log's generation: Reset begins a new generation.
  uint32_t generation() const;
  // The known damage that is not repaired yet. The opening or a later read has found it.
  std::vector<Damage> damages() const;
  // How many segments were repaired since the log was opened.
  uint64_t repairs() const { return repairs_.load(std::memory_order_acquire); }
  bool damaged() const { return damaged_.load(std::memory_order_acquire); }

  // Batches with records at or behind `from`, below `limit`, about max_bytes of them and at least
  // one; none when from == limit, or when compaction has left no record there. From the tail cache
  // when it has them, otherwise from the store files. Blocking. Errors: OUT_OF_RANGE with log_start
  // when from < start_offset(); DATA_LOSS (DamageError). `first_entry` applies to the store files.
  absl::StatusOr<std::vector<Entry>> Read(Offset from, Offset limit, size_t max_bytes,
                                          FirstEntry first_entry = FirstEntry::kAlways) const;

  // The same with the batches that compaction has emptied: each offset belongs to one. For their
  // headers. From the store files.
  absl::StatusOr<std::vector<Entry>> ReadAllBatches(Offset from, Offset limit,
                                                    size_t max_bytes) const;

  // The same without touching the disk: nullopt when the tail cache does not have the first of
  // them, or `from` is outside of the log.
  std::optional<std::vector<Entry>> ReadCached(Offset from, Offset limit, size_t max_bytes) const;

  // Entries of every kind with indexes [from, limit), about max_bytes of them and at least one.
  // From the tail cache or the store files, as Read. Blocking. Errors: as Read; ABORTED when
  // TruncateSuffix has cut the file during the read.
  absl::StatusOr<std::vector<Entry>> ReadByIndex(Index from, Index limit, size_t max_bytes) const;

  // The same without touching the disk: nullopt when the tail cache does not have the first of
  // them.
  std::optional<std::vector<Entry>> ReadCachedByIndex(Index from, Index limit,
                                                      size_t max_bytes) const;

  // Checks about `max_bytes` of entries from `from` on, as the disk holds them: it neither uses nor
  // fills a cache. Damage is no error: it is added to damages(), and the rest of its segment is
  // left to the repair. Entries that are no longer in the log are skipped. Blocking. Errors: those
  // of the file system; ABORTED as ReadByIndex; UNAVAILABLE while the log is failed().
  absl::StatusOr<VerifiedRange> Verify(Index from, size_t max_bytes) const;

  // First offset in [start_offset(), limit) whose record has a timestamp >= timestamp_ms; `limit`
  // when there is none. Blocking. Errors: as Read; DATA_LOSS also when the record may be among lost
  // ones.
  absl::StatusOr<Offset> OffsetForTimestamp(int64_t timestamp_ms, Offset limit) const;

  // The position of the first entry, and the term of the entry before it. A snapshot carries this:
  // all earlier entries are gone.
  LogStart first() const;
  // end_offset() and end_index() of the same moment.
  LogStart next() const;

  // The term of the entry. Errors: OUT_OF_RANGE outside [first_index(), end_index()); DATA_LOSS.
  absl::StatusOr<Term> TermAt(Index index) const;

  // The runs of entries by term, first to last. Reads two entries of each segment and a few for
  // every change of term. Blocking. Errors: DATA_LOSS.
  absl::StatusOr<std::vector<TermStart>> Terms() const;

  const LogOptions& options() const { return options_; }

 private:
  friend class BulkStep;
  friend class LogSyncer;

  using Segments = std::vector<std::shared_ptr<Segment>>;

  Log(env::FileSystem& fs, env::Clock& clock, const LogOptions& options);

  absl::Status OpenSegments(RecoveryReport& report);
  absl::StatusOr<bool> IsTornRoll(Offset before, Offset base, bool is_last) const;
  absl::Status RemoveTornRolls(std::vector<Offset>& bases, RecoveryReport& report);
  absl::StatusOr<Segments> LoadSegments(std::vector<Offset> bases, RecoveryReport& report);
  absl::StatusOr<std::string> ReadHeaderBlock(Offset base) const;
  absl::StatusOr<std::vector<Entry>> ReadFiles(Offset from, Offset limit, size_t max_bytes,
                                               bool hollow, FirstEntry first_entry) const;
  // kMayStay: no later segment can be mistaken for the leftover, so the log opens beside it.
  enum class Leftover : uint8_t { kMustGo, kMayStay };
  absl::Status RemoveLeftovers(std::vector<Offset>& bases, std::vector<Offset> kept, Leftover kind,
                               std::string_view why, RecoveryReport& report);
  absl::Status RemoveReplaced(std::vector<Offset>& bases, RecoveryReport& report);
  absl::Status RemoveBeforeStart(std::vector<Offset>& bases, RecoveryReport& report);
  absl::Status CheckEnds(RecoveryReport& report);
  absl::Status RemoveOrphanIndexes(const std::vector<env::DirectoryEntry>& names);
  absl::Status RemoveSegmentFiles(Offset base);
  absl::Status RemoveVictims();
  absl::Status MoveStart(Offset offset);
  absl::Status CheckEndCommitted(const Segment& segment) const;
  absl::StatusOr<std::shared_ptr<Segment>> CreateSegment(Offset base_offset, Index base_index,
                                                         Term base_term);
  absl::Status AppendSegment(Offset base_offset, Index base_index, Term base_term);
  absl::Status Roll();
  bool MustRoll() const;
  uint64_t NewStamp() const;  // 0 without a journal
  bool NeedsRoll(uint64_t more_bytes) const;
  enum class LastSegment : uint8_t { kStays, kMayExpire };
  Offset FindRetained(const RetentionPolicy& policy, Offset limit, LastSegment last) const;
  bool IsActiveOlderThan(int64_t age_ms) const;
  absl::Status WriteRuns(std::span<const Entry> entries, Rolls rolls);
  absl::Status Rollback(Index from);
  absl::Status CutFiles(Index from);
  absl::Status BeginGeneration(LogStart start);
  absl::Status CheckWritable();
  // Takes the result of steps that must not be left half done.
  absl::Status FailUnlessOk(absl::Status status);
  void StoreBounds() CAIRN_REQUIRES(mutex_);
  void PublishBounds();
  // Shows new segments and their bounds to readers in one step.
  void Publish(Segments segments);
  StoreHeader HeaderFor(Offset base_offset, Index base_index, Term base_term) const;

  // OffsetForTimestamp among the records that can be read.
  absl::StatusOr<Offset> FirstReadableAt(int64_t timestamp_ms, Offset limit) const;

  // A read met damage in `segment`.
  void NoteDamage(const Segment& segment, const Damage& damage) const;
  // Forgets damage in files that no longer belong to the log, and damage outside of the log's
  // range.
  void ForgetOldDamages();
  absl::Status MoveIn(const std::string& from, const Segment& made);
  absl::StatusOr<std::shared_ptr<Segment>> MoveInCleaned(const CleanedFile& cleaned,
                                                         const Segment& next);

  absl::StatusOr<TermStart> TermStartAt(Index index) const;
  absl::Status AddTermsBetween(const TermStart& low, const TermStart& high,
                               std::vector<TermStart>& terms) const;

  Segments segments() const;
  void SetSegments(Segments segments);
  // The last segment whose base is at or before the argument, or -1.
  static int FindOffset(const Segments& segments, Offset offset);
  static int FindIndex(const Segments& segments, Index index);

  std::unique_ptr<env::FileSystem> overlay_;  // fs_ of a read-only log; otherwise null
  env::FileSystem& fs_;
  env::Clock& clock_;
  LogOptions options_;  // the writer changes the limits under mutex_
  LogStart start_;
  std::shared_ptr<Segment> active_;
  std::atomic<bool> failed_{false};
  bool closed_ = false;
  bool awaits_checkpoint_ = false;  // set and cleared by LogSyncer
  // A write of the start failed: the old or the new start may be durable.
  bool start_unsure_ = false;
  Index committed_{UINT64_MAX};
  std::vector<Offset> victims_;  // bases of segments that are out of the log, and to be removed
  std::atomic<bool> has_leftovers_{false};  // whether victims_ is not empty
  TailCache::LogId cache_id_ = 0;

  std::atomic<uint64_t> start_offset_{0};
  std::atomic<uint64_t> end_offset_{0};
  std::atomic<uint64_t> first_index_{0};
  std::atomic<uint64_t> end_index_{0};
  std::atomic<uint64_t> repairs_{0};
  std::atomic<uint64_t> cut_marks_{0};  // counts beginnings and ends of cuts: odd during a cut

  mutable base::Mutex mutex_;
  Segments segments_ CAIRN_GUARDED_BY(mutex_);  // shared because readers outlive deletion
  mutable std::vector<Damage> damages_ CAIRN_GUARDED_BY(mutex_);  // readers add to it
  mutable std::atomic<bool> damaged_{false};                      // whether damages_ is not empty
};

}  // namespace cairn::log
