// The reading half of Log. Any thread.
#include <algorithm>
#include <utility>

#include "absl/strings/numbers.h"
#include "base/error_info.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "log/log.h"
#include "log/record_time.h"

namespace cairn::log {
namespace {

absl::Status BeforeStart(std::string_view what, uint64_t asked, uint64_t start) {
  return base::MakeError(absl::StatusCode::kOutOfRange,
                         base::StrCat(what, " ", asked, " is before the start of the log, ", start),
                         base::reason::kOffsetOutOfRange, {{"log_start", base::StrCat(start)}});
}

absl::Status CutMeanwhile(Index index) {
  return absl::AbortedError(
      base::StrCat("the log was truncated while index ", index.value(), " was being read"));
}

// From the error of a read at `index`, if only that entry's body is corrupt.
std::optional<TermStart> TermOfCorruptEntry(const absl::Status& error, Index index) {
  auto info = base::GetErrorInfo(error);
  int32_t term = 0;
  uint64_t offset = 0;
  if (!absl::IsDataLoss(error) || !info || !absl::SimpleAtoi(info->metadata["term"], &term) ||
      !absl::SimpleAtoi(info->metadata["first_offset"], &offset)) {
    return std::nullopt;
  }
  return TermStart{Term(term), index, Offset(offset)};
}

// After a failed sync, a store may lack entries until the journal has restored them.
absl::Status UnreadableUntilReopened(const Segment& segment) {
  return base::MakeError(absl::StatusCode::kUnavailable,
                         base::StrCat("the disk failed; ", segment.path(),
                                      " can be read again when its log is reopened"),
                         base::reason::kDiskFailed);
}

}  // namespace

Term Log::last_term() const {
  base::MutexLock lock(mutex_);
  return segments_.back()->last_term();
}

LogStart Log::first() const {
  base::MutexLock lock(mutex_);
  const StoreHeader& header = segments_.front()->header();
  return {.offset = header.base_offset, .index = header.base_index, .term = header.base_term};
}

LogStart Log::next() const {
  base::MutexLock lock(mutex_);
  return {.offset = end_offset(), .index = end_index()};
}

uint64_t Log::size_bytes() const {
  base::MutexLock lock(mutex_);
  uint64_t total = 0;
  for (const auto& segment : segments_) total += segment->size_bytes();
  return total;
}

size_t Log::segment_count() const {
  base::MutexLock lock(mutex_);
  return segments_.size();
}

std::vector<Damage> Log::damages() const {
  base::MutexLock lock(mutex_);
  return damages_;
}

std::vector<std::shared_ptr<const Segment>> Log::sealed_segments() const {
  base::MutexLock lock(mutex_);
  return {segments_.begin(), segments_.end() - 1};
}

uint32_t Log::generation() const {
  base::MutexLock lock(mutex_);
  return segments_.front()->header().generation;
}

absl::StatusOr<std::vector<Entry>> Log::Read(Offset from, Offset limit, size_t max_bytes,
                                             FirstEntry first_entry) const {
  if (from >= start_offset() && from < limit) {
    if (auto cached = ReadCached(from, limit, max_bytes)) return *std::move(cached);
  }
  return ReadFiles(from, limit, max_bytes, /*hollow=*/false, first_entry);
}

absl::StatusOr<std::vector<Entry>> Log::ReadAllBatches(Offset from, Offset limit,
                                                       size_t max_bytes) const {
  return ReadFiles(from, limit, max_bytes, /*hollow=*/true, FirstEntry::kAlways);
}

absl::StatusOr<std::vector<Entry>> Log::ReadFiles(Offset from, Offset limit, size_t max_bytes,
                                                  bool hollow, FirstEntry first_entry) const {
  if (from < start_offset()) return BeforeStart("offset", from.value(), start_offset().value());
  std::vector<Entry> entries;
  if (from >= limit) return entries;
  const Segments list = segments();
  int at = FindOffset(list, from);
  if (at < 0) {
    // The start may have moved since the check above.
    if (from < start_offset()) return BeforeStart("offset", from.value(), start_offset().value());
    return DamageError({options_.directory, 0, 0, from, list.front()->base_offset(),
                        "the store files that held these records are missing"});
  }
  size_t taken = 0;
  for (; static_cast<size_t>(at) < list.size() && taken < max_bytes; ++at) {
    const Segment& segment = *list[static_cast<size_t>(at)];
    if (segment.base_offset() >= limit) break;
    const Offset first = std::max(from, segment.base_offset());
    Segment::ReadOptions options;
    options.from_offset = first;
    options.hollow = hollow;
    options.limit_offset = limit;
    options.max_bytes = max_bytes - taken;
    options.first = entries.empty() ? first_entry : FirstEntry::kIfFits;
    options.index_cache = options_.index_cache.get();
    const size_t before = entries.size();
    Damage damage;
    const absl::Status status = segment.Read(options, entries, &damage);
    if (!status.ok()) {
      if (absl::IsDataLoss(status) && failed()) return UnreadableUntilReopened(segment);
      if (absl::IsDataLoss(status)) NoteDamage(segment, damage);
      if (before > 0) return entries;  // the damage or the large entry is for the next read
      return status;
    }
    for (size_t i = before; i < entries.size(); ++i) taken += entries[i].size_bytes();
    // More only if this segment was read to its end.
    if (!entries.empty() && entries.back().header.end_offset() < segment.end_offset()) break;
  }
  return entries;
}

std::optional<std::vector<Entry>> Log::ReadCached(Offset from, Offset limit,
                                                  size_t max_bytes) const {
  std::vector<Entry> entries;
  if (from < start_offset() || options_.tail_cache == nullptr ||
      !options_.tail_cache->ReadOffsets(cache_id_, from, limit, max_bytes, entries)) {
    return std::nullopt;
  }
  return entries;
}

std::optional<std::vector<Entry>> Log::ReadCachedByIndex(Index from, Index limit,
                                                         size_t max_bytes) const {
  std::vector<Entry> entries;
  if (options_.tail_cache == nullptr ||
      !options_.tail_cache->ReadIndexes(cache_id_, from, limit, max_bytes, entries)) {
    return std::nullopt;
  }
  return entries;
}

absl::StatusOr<std::vector<Entry>> Log::ReadByIndex(Index from, Index limit,
                                                    size_t max_bytes) const {
  if (from < first_index()) return BeforeStart("index", from.value(), first_index().value());
  if (from >= limit) return std::vector<Entry>();
  if (auto cached = ReadCachedByIndex(from, limit, max_bytes)) return *std::move(cached);
  std::vector<Entry> entries;
  const uint64_t cut_marks = cut_marks_;
  const auto met_cut = [&] { return cut_marks % 2 != 0 || cut_marks != cut_marks_; };
  const Segments list = segments();
  const int at = FindIndex(list, from);
  // The start may have moved since the check above.
  if (at < 0) return BeforeStart("index", from.value(), list.front()->base_index().value());
  const Segment& segment = *list[static_cast<size_t>(at)];
  Segment::ReadOptions options;
  options.from_index = from;
  options.limit_offset = Offset(UINT64_MAX);
  options.max_bytes = max_bytes;
  options.index_cache = options_.index_cache.get();
  Damage damage;
  const absl::Status status = segment.Read(options, entries, &damage);
  if (absl::IsDataLoss(status)) {
    if (met_cut()) return CutMeanwhile(from);
    if (failed()) return UnreadableUntilReopened(segment);
    NoteDamage(segment, damage);
  }
  if (!status.ok()) return status;
  while (!entries.empty() && entries.back().header.index >= limit) entries.pop_back();
  if (entries.empty() && from < end_index()) {
    if (met_cut()) return CutMeanwhile(from);
    return absl::DataLossError(base::StrCat(segment.path(), " does not hold index ", from.value()));
  }
  return entries;
}

absl::StatusOr<VerifiedRange> Log::Verify(Index from, size_t max_bytes) const {
  const uint64_t cut_marks = cut_marks_;
  const Index end = end_index();
  const Segments list = segments();
  from = std::max(from, list.front()->base_index());
  if (from >= end) return VerifiedRange{.next = from};
  const auto& segment = list[static_cast<size_t>(FindIndex(list, from))];
  // A reset may have shortened the log since `end` was read.
  if (segment == list.back() && from >= segment->end_index()) return VerifiedRange{.next = from};

  // The descriptor of a file that somebody has deleted stays readable.
  if (const auto found = fs_.Stat(segment->path()); !found.ok()) {
    const Segments now = segments();
    const bool was_replaced = std::ranges::find(now, segment) == now.end();
    if (was_replaced) return VerifiedRange{.next = from};
    return found.status();
  }

  Segment::ReadOptions options;
  options.from_index = from;
  options.limit_offset = Offset(UINT64_MAX);
  options.max_bytes = max_bytes;
  options.uncached = true;
  std::vector<Entry> entries;
  Damage damage{.file = segment->path(),
                .position = segment->size_bytes(),
                .end_position = segment->size_bytes(),
                .first_offset = segment->base_offset(),
                .end_offset = segment->end_offset(),
                .what = base::StrCat("index ", from.value(), " is missing")};
  const absl::Status status = segment->Read(options, entries, &damage);
  if (cut_marks % 2 != 0 || cut_marks != cut_marks_) return CutMeanwhile(from);
  if (failed()) return UnreadableUntilReopened(*segment);
  if (!status.ok() && !absl::IsDataLoss(status)) return status;

  if (entries.empty()) {
    // The repair would find an intact copy in the page cache, and leave the file as it is.
    const absl::Status dropped = segment->DropCachedPages();
    NoteDamage(*segment, damage);
    CAIRN_RETURN_IF_ERROR(dropped);
    return VerifiedRange{.next = std::max(segment->end_index(), from + 1)};
  }

  VerifiedRange range{.next = entries.back().header.end_index()};
  for (const Entry& entry : entries) {
    // Entries without records mostly stand in runs, which take next to no space.
    if (!entry.header.hollow()) range.bytes += entry.size_bytes();
  }
  return range;
}

absl::StatusOr<Offset> Log::OffsetForTimestamp(int64_t timestamp_ms, Offset limit) const {
  CAIRN_ASSIGN_OR_RETURN(const Offset found, FirstReadableAt(timestamp_ms, limit));
  // The record sought may be among lost ones right before: what was lost is not known to be
  // earlier.
  if (found > start_offset()) {
    for (const Damage& damage : damages()) {
      if (damage.first_offset < found && found <= damage.end_offset) return DamageError(damage);
    }
  }
  return found;
}

absl::StatusOr<Offset> Log::FirstReadableAt(int64_t timestamp_ms, Offset limit) const {
  // The first segment whose largest timestamp is late enough holds the record, if it is below the
  // limit.
  const Segments list = segments();
  Offset from = limit;
  for (const auto& segment : list) {
    if (segment->max_timestamp_ms() < timestamp_ms) continue;
    const auto floor = segment->index().FloorTimestamp(timestamp_ms, options_.index_cache.get());
    from = floor ? floor->offset : segment->base_offset();
    break;
  }
  from = std::max(from, start_offset());
  constexpr size_t kStepBytes = 256 << 10;
  while (from < limit) {
    CAIRN_ASSIGN_OR_RETURN(const auto entries, Read(from, limit, kStepBytes));
    if (entries.empty()) break;
    for (const Entry& entry : entries) {
      from = entry.header.end_offset();
      CAIRN_ASSIGN_OR_RETURN(const auto found, FirstRecordAt(entry, timestamp_ms, start_offset()));
      if (found) return *found;
    }
  }
  return limit;
}

absl::StatusOr<Term> Log::TermAt(Index index) const {
  if (index < first_index() || index >= end_index()) {
    return absl::OutOfRangeError(
        base::StrCat("index ", index.value(), " is not in the log, which holds [",
                     first_index().value(), ", ", end_index().value(), ")"));
  }
  CAIRN_ASSIGN_OR_RETURN(const TermStart entry, TermStartAt(index));
  return entry.term;
}

// Terms never go back: between two entries of the same term there is no other. The index is not
// asked, because it may be incomplete or wrong, and what follows from this decides what a replica
// throws away.
absl::StatusOr<std::vector<TermStart>> Log::Terms() const {
  std::vector<TermStart> terms;
  for (const auto& segment : segments()) {
    if (segment->end_index() == segment->base_index()) continue;
    CAIRN_ASSIGN_OR_RETURN(const TermStart first, TermStartAt(segment->base_index()));
    CAIRN_ASSIGN_OR_RETURN(const TermStart last, TermStartAt(segment->end_index() - 1));
    if (terms.empty() || terms.back().term != first.term) terms.push_back(first);
    CAIRN_RETURN_IF_ERROR(AddTermsBetween(first, last, terms));
  }
  return terms;
}

absl::StatusOr<TermStart> Log::TermStartAt(Index index) const {
  const auto entries = ReadByIndex(index, index + 1, 1);
  if (!entries.ok()) {
    // Nothing may be appended after a corrupt last entry, so its log must wait for its repair.
    const auto known =
        index + 1 < end_index() ? TermOfCorruptEntry(entries.status(), index) : std::nullopt;
    if (known) return *known;
    return entries.status();
  }
  if (entries->empty()) return CutMeanwhile(index);
  const EntryHeader& header = entries->front().header;
  return TermStart{header.term, header.index, header.base_offset};
}

// Adds the terms that begin in (low, high].
absl::Status Log::AddTermsBetween(const TermStart& low, const TermStart& high,
                                  std::vector<TermStart>& terms) const {
  if (low.term == high.term) return absl::OkStatus();
  if (low.first_index + 1 == high.first_index) {
    terms.push_back(high);
    return absl::OkStatus();
  }
  const uint64_t distance = high.first_index - low.first_index;
  const Index half = low.first_index + distance / 2;
  auto middle = TermStartAt(half);
  // Any other between the two does as well, the nearest first. When all of them are lost, so is
  // where the term changed.
  for (uint64_t away = 1; absl::IsDataLoss(middle.status()) && away < distance; ++away) {
    if (half - low.first_index > away) middle = TermStartAt(half - away);
    if (absl::IsDataLoss(middle.status()) && high.first_index - half > away) {
      middle = TermStartAt(half + away);
    }
  }
  if (!middle.ok()) return middle.status();
  CAIRN_RETURN_IF_ERROR(AddTermsBetween(low, *middle, terms));
  return AddTermsBetween(*middle, high, terms);
}

}  // namespace cairn::log
