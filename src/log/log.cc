#include "log/log.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "base/error_info.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "env/files.h"
#include "env/ownership.h"
#include "log/journal.h"

namespace cairn::log {

Log::Log(env::FileSystem& fs, env::Clock& clock, const LogOptions& options)
    : fs_(fs), clock_(clock), options_(options) {
  if (options_.tail_cache != nullptr) cache_id_ = options_.tail_cache->NewLog();
}

Log::~Log() {
  if (options_.tail_cache != nullptr) options_.tail_cache->RemoveLog(cache_id_);
}

Log::Segments Log::segments() const {
  base::MutexLock lock(mutex_);
  return segments_;
}

void Log::SetSegments(Segments segments) {
  base::MutexLock lock(mutex_);
  segments_ = std::move(segments);
}

int Log::FindOffset(const Segments& segments, Offset offset) {
  const auto it = std::partition_point(
      segments.begin(), segments.end(),
      [offset](const auto& segment) { return segment->base_offset() <= offset; });
  return static_cast<int>(it - segments.begin()) - 1;
}

int Log::FindIndex(const Segments& segments, Index index) {
  const auto it =
      std::partition_point(segments.begin(), segments.end(),
                           [index](const auto& segment) { return segment->base_index() <= index; });
  return static_cast<int>(it - segments.begin()) - 1;
}

StoreHeader Log::HeaderFor(Offset base_offset, Index base_index, Term base_term) const {
  StoreHeader header;
  header.topic_id = options_.topic_id;
  header.partition = options_.partition;
  header.generation = start_.generation;
  header.base_offset = base_offset;
  header.base_index = base_index;
  header.base_term = base_term;
  header.created_ms = clock_.WallMs();
  return header;
}

// The end comes first, so that a start that moves forward never passes it.
void Log::StoreBounds() {
  end_offset_.store(active_->end_offset().value(), std::memory_order_release);
  end_index_.store(active_->end_index().value(), std::memory_order_release);
  start_offset_.store(start_.offset.value(), std::memory_order_release);
  first_index_.store(segments_.front()->base_index().value(), std::memory_order_release);
}

void Log::PublishBounds() {
  base::MutexLock lock(mutex_);
  StoreBounds();
}

void Log::Publish(Segments segments) {
  base::MutexLock lock(mutex_);
  segments_.swap(segments);  // the old files are closed after the lock is released
  StoreBounds();
}

absl::Status Log::FailUnlessOk(absl::Status status) {
  failed_ = !status.ok();
  return status;
}

absl::Status Log::CheckWritable() {
  if (failed_) return absl::FailedPreconditionError("the log failed; open it again");
  if (overlay_ == nullptr) return absl::OkStatus();
  absl::Status replayed = options_.journal->Restore(options_.group, options_.directory,
                                                    HeaderFor(Offset(), Index(), Term()));
  if (absl::IsResourceExhausted(replayed)) return replayed;
  replayed.Update(absl::UnavailableError("the log was opened read-only on a full disk"));
  return FailUnlessOk(replayed);
}

void Log::SetLimits(uint64_t segment_bytes, int64_t segment_ms) {
  const env::ExclusiveUse writer(this);
  const base::MutexLock lock(mutex_);
  options_.segment_bytes = std::clamp(segment_bytes, kMinSegmentBytes, kMaxSegmentBytes);
  options_.segment_ms = segment_ms;
}

// ---- append ----

// The index has 32 bits for an offset within its segment. Only gaps take that many.
bool Log::MustRoll() const {
  return active_->damaged_tail() || active_->end_offset() - active_->base_offset() > INT32_MAX;
}

bool Log::NeedsRoll(uint64_t more_bytes) const {
  if (MustRoll()) return true;
  // Empty, or with nothing in it that takes an offset: the next one would have its name.
  if (active_->end_offset() == active_->base_offset()) return false;
  if (active_->size_bytes() + more_bytes > options_.segment_bytes) return true;
  return IsActiveOlderThan(options_.segment_ms);
}

WriteCost Log::CostOf(std::span<const Entry> entries) const {
  const env::ExclusiveUse writer(this);
  if (failed_) return WriteCost::kAppend;
  uint64_t size = active_->size_bytes();
  for (const Entry& entry : entries) size += entry.size_bytes();
  if (overlay_ != nullptr || active_->closed() || active_->RaisesFormat(entries) || MustRoll() ||
      size > std::min(2 * options_.segment_bytes, kMaxSegmentBytes)) {
    return WriteCost::kSyncs;
  }
  if (size > options_.segment_bytes) return WriteCost::kOptionalRoll;
  if (!NeedsRoll(0)) return WriteCost::kAppend;
  // A new record delays the expiry and compaction of the segment's older ones.
  constexpr int64_t kToleratedPart = 16;
  const int64_t overdue_ms = clock_.WallMs() - active_->header().created_ms - options_.segment_ms;
  return overdue_ms < options_.segment_ms / kToleratedPart ? WriteCost::kRollAfter
                                                           : WriteCost::kOptionalRoll;
}

absl::Status Log::RollIfDue() {
  const env::ExclusiveUse writer(this);
  CAIRN_RETURN_IF_ERROR(CheckWritable());
  return NeedsRoll(0) ? Roll() : absl::OkStatus();
}

uint64_t Log::NewStamp() const {
  Journal* const journal = options_.journal;
  return journal != nullptr && journal->enabled() ? journal->NewStamp() : 0;
}

// A clock that stepped back gives a negative age, which is not old.
bool Log::IsActiveOlderThan(int64_t age_ms) const {
  return clock_.WallMs() - active_->header().created_ms >= age_ms;
}

absl::StatusOr<std::shared_ptr<Segment>> Log::CreateSegment(Offset base_offset, Index base_index,
                                                            Term base_term) {
  auto created = Segment::Create(fs_, options_.directory,
                                 HeaderFor(base_offset, base_index, base_term), NewStamp());
  // Half a segment must not come back: entries that the previous segment gets instead would be
  // taken for damage.
  if (!created.ok() && !absl::IsAlreadyExists(created.status())) {
    absl::Status removed = RemoveSegmentFiles(base_offset);
    if (removed.ok()) removed = fs_.SyncDir(options_.directory);
    if (!removed.ok()) failed_ = true;
  }
  return created;
}

absl::Status Log::AppendSegment(Offset base_offset, Index base_index, Term base_term) {
  CAIRN_ASSIGN_OR_RETURN(auto segment, CreateSegment(base_offset, base_index, base_term));
  Segments list = segments();
  list.push_back(segment);
  active_ = std::move(segment);
  SetSegments(std::move(list));
  return absl::OkStatus();
}

// Everything before the next segment is durable before that segment exists: damage in any segment
// but the last is therefore never a torn write.
absl::Status Log::Roll() {
  const std::shared_ptr<Segment> old = active_;
  CAIRN_RETURN_IF_ERROR(Sync());
  CAIRN_RETURN_IF_ERROR(AppendSegment(old->end_offset(), old->end_index(), old->last_term()));
  // The seal comes after its successor: a sealed last segment proves that the log's end is missing.
  return old->Close(/*sealed=*/true);
}

absl::Status Log::WriteRuns(std::span<const Entry> entries, Rolls rolls) {
  const uint64_t max_bytes = rolls == Rolls::kWhenDue ? options_.segment_bytes : kMaxSegmentBytes;
  while (!entries.empty()) {
    const uint64_t next_bytes = entries.front().size_bytes();
    const bool is_forced = MustRoll() || active_->size_bytes() + next_bytes > kMaxSegmentBytes;
    const bool may_roll = rolls == Rolls::kWhenDue || (rolls == Rolls::kWhenForced && is_forced);
    if (may_roll && NeedsRoll(next_bytes)) CAIRN_RETURN_IF_ERROR(Roll());
    CAIRN_RETURN_IF_ERROR(active_->Reopen());
    if (const uint64_t stamp = active_->has_stamp() ? 0 : NewStamp(); stamp != 0) {
      CAIRN_RETURN_IF_ERROR(active_->WriteStamp(stamp));
    }
    size_t count = 1;
    uint64_t bytes = active_->size_bytes() + entries.front().size_bytes();
    while (count < entries.size() && bytes + entries[count].size_bytes() <= max_bytes) {
      bytes += entries[count++].size_bytes();
    }
    CAIRN_RETURN_IF_ERROR(active_->Write(entries.first(count)));
    entries = entries.subspan(count);
  }
  return absl::OkStatus();
}

absl::Status Log::Rollback(Index from) {
  if (active_->failed()) return absl::InternalError("the active segment failed");
  return TruncateSuffix(from);
}

absl::Status Log::PrepareToWrite() {
  const env::ExclusiveUse writer(this);
  return failed_ || active_->damaged_tail() ? absl::OkStatus() : active_->Reopen();
}

absl::Status Log::Write(std::span<const Entry> entries, Rolls rolls) {
  const env::ExclusiveUse writer(this);
  CAIRN_RETURN_IF_ERROR(CheckWritable());
  if (entries.empty()) return absl::OkStatus();
  Index index = end_index();
  Offset offset = end_offset();
  Term term = last_term();
  for (const Entry& entry : entries) {
    CAIRN_CHECK(entry.header.index == index && entry.header.base_offset == offset,
                "entries continue the log");
    CAIRN_CHECK(entry.header.term >= term, "terms never go back");
    index = entry.header.end_index();
    offset = entry.header.end_offset();
    term = entry.header.term;
  }
  if (absl::Status status = WriteRuns(entries, rolls); !status.ok()) {
    if (!failed_ && !Rollback(entries.front().header.index).ok()) failed_ = true;
    return status;
  }
  if (options_.tail_cache != nullptr) {
    // The cache holds an entry for each index, so it takes only what follows the last run.
    const auto run = std::find_if(entries.rbegin(), entries.rend(), [](const Entry& entry) {
      return entry.header.kind == EntryKind::kRun;
    });
    options_.tail_cache->Append(cache_id_,
                                entries.last(static_cast<size_t>(run - entries.rbegin())));
  }
  PublishBounds();
  return absl::OkStatus();
}

absl::Status Log::Sync() {
  const env::ExclusiveUse writer(this);
  CAIRN_RETURN_IF_ERROR(CheckWritable());
  return FailUnlessOk(active_->Sync());
}

// ---- truncate, delete, reset, close ----

absl::Status Log::RemoveSegmentFiles(Offset base) {
  // The index first: it is nothing without its store, and must not be found beside another one.
  for (const std::string& name : {IndexFileName(base), StoreFileName(base)}) {
    const absl::Status removed = fs_.RemoveFile(env::JoinPath(options_.directory, name));
    if (!removed.ok() && !absl::IsNotFound(removed)) return removed;
  }
  return absl::OkStatus();
}

// All that can be; the disk may refuse one of them, and let go of it the next time.
absl::Status Log::RemoveVictims() {
  if (victims_.empty()) return absl::OkStatus();
  absl::Status status;
  std::erase_if(victims_, [&](Offset base) {
    const absl::Status removed = RemoveSegmentFiles(base);
    status.Update(removed);
    return removed.ok();
  });
  has_leftovers_ = !victims_.empty();
  status.Update(fs_.SyncDir(options_.directory));
  return status;
}

absl::Status Log::TruncateSuffix(Index from) {
  const env::ExclusiveUse writer(this);
  CAIRN_RETURN_IF_ERROR(CheckWritable());
  if (from < first_index()) {
    return absl::OutOfRangeError(base::StrCat("cannot truncate at index ", from.value(),
                                              ": the log begins at ", first_index().value()));
  }
  if (from >= active_->end_index()) return absl::OkStatus();
  if (options_.tail_cache != nullptr) options_.tail_cache->TruncateSuffix(cache_id_, from);
  ++cut_marks_;
  const absl::Status cut = FailUnlessOk(CutFiles(from));
  if (cut.ok()) PublishBounds();
  ++cut_marks_;
  CAIRN_RETURN_IF_ERROR(cut);
  ForgetOldDamages();
  return absl::OkStatus();
}

// Later segments go first, newest first, each durably: a crash in between leaves a shorter log, no
// hole. Their predecessor loses its seal before that, or it would testify to a successor that is
// gone.
absl::Status Log::CutFiles(Index from) {
  Segments list = segments();
  while (list.back()->base_index() > from ||
         (list.back()->base_index() == from && list.size() > 1)) {
    const Offset base = list.back()->base_offset();
    list.pop_back();
    CAIRN_RETURN_IF_ERROR(list.back()->Reopen());
    active_ = list.back();
    SetSegments(list);
    CAIRN_RETURN_IF_ERROR(RemoveSegmentFiles(base));
    CAIRN_RETURN_IF_ERROR(fs_.SyncDir(options_.directory));
  }
  return active_->TruncateSuffix(from);
}

absl::Status Log::CheckEndCommitted(const Segment& segment) const {
  const Index last = segment.end_index() - 1;
  if (last <= committed_ || damaged()) return absl::OkStatus();
  CAIRN_ASSIGN_OR_RETURN(const std::vector<Entry> entries, ReadByIndex(last, last + 1, 1));
  if (!entries.empty() && entries.back().header.kind == EntryKind::kBatch) return absl::OkStatus();
  return absl::UnavailableError(
      base::StrCat("the segment that ends at offset ", segment.end_offset().value(),
                   " stays until its last entry is known to be committed"));
}

absl::Status Log::DeletePrefix(Offset offset) {
  const env::ExclusiveUse writer(this);
  CAIRN_RETURN_IF_ERROR(CheckWritable());
  for (const auto& segment : sealed_segments()) {
    if (segment->end_offset() != offset) continue;
    if (const absl::Status committed = CheckEndCommitted(*segment); !committed.ok()) {
      CAIRN_RETURN_IF_ERROR(MoveStart(segment->base_offset()));
      return committed;
    }
  }
  return MoveStart(offset);
}

absl::Status Log::MoveStart(Offset offset) {
  if (offset <= start_.offset) return RemoveVictims();
  if (offset > end_offset()) {
    return absl::OutOfRangeError(base::StrCat("cannot start the log at offset ", offset.value(),
                                              ": it ends at ", end_offset().value()));
  }
  Segments list = segments();
  const auto kept = list.begin() + std::max(0, FindOffset(list, offset));
  LogStart start = start_;
  start.offset = offset;
  // What is durable says so before the start does: an entry before it that a flipped bit has made
  // unreadable would be taken for a torn tail otherwise, and the log for one that lost its end.
  if (kept + 1 == list.end()) {
    CAIRN_RETURN_IF_ERROR(Sync());
    CAIRN_RETURN_IF_ERROR(active_->index().Sync());
  }
  // The start is durable before a file goes: a crash in between leaves leftovers, which Open
  // removes.
  start_unsure_ = true;
  if (const absl::Status written = WriteLogStart(fs_, options_.directory, start); !written.ok()) {
    // Until the next clean close has written it again, the next opening has to.
    if (active_->closed()) failed_ = !active_->Reopen().ok();
    return written;
  }
  start_unsure_ = false;
  start_ = start;
  for (auto victim = list.begin(); victim != kept; ++victim) {
    victims_.push_back((*victim)->base_offset());
  }
  list.erase(list.begin(), kept);
  Publish(std::move(list));
  ForgetOldDamages();
  return RemoveVictims();
}

int64_t Log::newest_timestamp_ms() const {
  int64_t newest_ms = 0;
  for (const auto& segment : segments()) {
    newest_ms = std::max(newest_ms, segment->max_timestamp_ms());
  }
  return newest_ms;
}

absl::Status Log::Reset(LogStart start) {
  const env::ExclusiveUse writer(this);
  CAIRN_RETURN_IF_ERROR(CheckWritable());
  CAIRN_RETURN_IF_ERROR(FailUnlessOk(BeginGeneration(start)));
  Publish({active_});
  base::MutexLock lock(mutex_);
  damages_.clear();
  damaged_ = false;
  return absl::OkStatus();
}

// Replaces the files by one empty segment. Readers keep the old segments meanwhile.
absl::Status Log::BeginGeneration(LogStart start) {
  start.generation = start_.generation + 1;
  start.pending = true;
  CAIRN_RETURN_IF_ERROR(WriteLogStart(fs_, options_.directory, start));
  if (options_.tail_cache != nullptr) {
    options_.tail_cache->TruncateSuffix(cache_id_, Index(0));
  }
  // From here on the old files are leftovers of another generation, whether they are removed or
  // not.
  for (const auto& segment : segments()) victims_.push_back(segment->base_offset());
  CAIRN_RETURN_IF_ERROR(RemoveVictims());
  start_ = start;
  CAIRN_ASSIGN_OR_RETURN(active_, CreateSegment(start.offset, start.index, start.term));
  start_.pending = false;
  return WriteLogStart(fs_, options_.directory, start_);
}

absl::Status Log::Close() {
  const env::ExclusiveUse writer(this);
  CAIRN_RETURN_IF_ERROR(CheckWritable());
  if (closed_) return absl::OkStatus();
  for (const auto& segment : segments()) {
    // What reads found since is looked for again by the next opening.
    if (segment->damaged()) CAIRN_RETURN_IF_ERROR(segment->Distrust());
  }
  if (active_->damaged_tail()) return absl::OkStatus();
  if (start_unsure_) CAIRN_RETURN_IF_ERROR(WriteLogStart(fs_, options_.directory, start_));
  CAIRN_RETURN_IF_ERROR(FailUnlessOk(active_->Close(/*sealed=*/false)));
  closed_ = true;
  return absl::OkStatus();
}

}  // namespace cairn::log
