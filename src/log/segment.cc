#include "log/segment.h"

#include <algorithm>
#include <charconv>
#include <utility>

#include "absl/strings/str_format.h"
#include "base/check.h"
#include "base/crc32c.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "env/files.h"
#include "log/entry_run.h"

namespace cairn::log {
namespace {

constexpr std::string_view kStoreSuffix = ".store";
constexpr std::string_view kIndexSuffix = ".index";
constexpr size_t kNameDigits = 20;
// Bodies up to this size are copied behind their header into one buffer; larger ones are written
// from where they are. Copying 4 KiB costs less than one more element of the vector passed to the
// kernel.
constexpr size_t kGatherBytes = 4096;

// Only records count: an election must not make old records younger, and its time comes from one
// node's clock.
int64_t RecordTimeOf(const EntryHeader& header) {
  return header.record_count > 0 ? header.max_timestamp_ms : INT64_MIN;
}

// Cuts off a run, and writes its entries before `from` again. Runs hold committed entries, so this
// happens only after a forced recovery of the group. A crash in between leaves a shorter log.
absl::Status TruncateRun(Segment& segment, const EntryHeader& run, Index from) {
  const size_t count = from - run.index;
  std::vector<Entry> entries;
  CAIRN_RETURN_IF_ERROR(segment.Read({.from_offset = std::nullopt,
                                      .from_index = run.index,
                                      .limit_offset = run.end_offset(),
                                      .max_bytes = count * kEntryHeaderBytes},
                                     entries));
  CAIRN_CHECK(entries.size() == count, "an intact run has all its entries");
  std::vector<EntryHeader> kept;
  kept.reserve(count);
  for (const Entry& entry : entries) kept.push_back(entry.header);
  const Entry shorter = MakeRun(kept);
  CAIRN_RETURN_IF_ERROR(segment.TruncateSuffix(run.index));
  CAIRN_RETURN_IF_ERROR(segment.Write({&shorter, 1}));
  return segment.Sync();
}

}  // namespace

std::string StoreFileName(Offset base_offset) {
  return absl::StrFormat("%020d%s", base_offset.value(), kStoreSuffix);
}

std::string IndexFileName(Offset base_offset) {
  return absl::StrFormat("%020d%s", base_offset.value(), kIndexSuffix);
}

std::optional<Offset> ParseStoreFileName(std::string_view name) {
  if (name.size() != kNameDigits + kStoreSuffix.size() || !name.ends_with(kStoreSuffix)) {
    return std::nullopt;
  }
  uint64_t value = 0;
  const auto [end, error] = std::from_chars(name.data(), name.data() + kNameDigits, value);
  if (error != std::errc() || end != name.data() + kNameDigits) return std::nullopt;
  return Offset(value);
}

absl::StatusOr<std::shared_ptr<Segment>> Segment::Create(env::FileSystem& fs,
                                                         const std::string& directory,
                                                         const StoreHeader& header,
                                                         uint64_t stamp) {
  const std::string index_path = env::JoinPath(directory, IndexFileName(header.base_offset));
  // An index that outlived its store must be removed durably before a new store exists. Otherwise
  // it could be taken for the new store's index.
  if (const absl::Status removed = fs.RemoveFile(index_path); removed.ok()) {
    CAIRN_RETURN_IF_ERROR(fs.SyncDir(directory));
  } else if (!absl::IsNotFound(removed)) {
    return removed;
  }
  CAIRN_ASSIGN_OR_RETURN(auto segment, CreateUnsynced(fs, directory, header));
  if (stamp != 0) CAIRN_RETURN_IF_ERROR(segment->WriteStamp(stamp));
  CAIRN_RETURN_IF_ERROR(segment->store_->Sync());
  CAIRN_RETURN_IF_ERROR(fs.SyncDir(directory));
  segment->durable_ = kStoreHeaderBytes;
  segment->stamp_ = stamp;
  return segment;
}

absl::StatusOr<std::shared_ptr<Segment>> Segment::CreateUnsynced(env::FileSystem& fs,
                                                                 const std::string& directory,
                                                                 const StoreHeader& header) {
  const std::string path = env::JoinPath(directory, StoreFileName(header.base_offset));
  const std::string index_path = env::JoinPath(directory, IndexFileName(header.base_offset));
  CAIRN_ASSIGN_OR_RETURN(auto file, fs.Open(path, env::OpenMode::kCreate));
  std::shared_ptr<Segment> segment(new Segment(path, header, std::move(file)));
  const std::string block = EncodeStoreHeader(header);
  const std::string_view buffers[] = {block};
  CAIRN_RETURN_IF_ERROR(segment->store_->WriteAt(0, buffers));
  CAIRN_ASSIGN_OR_RETURN(segment->index_, SparseIndex::Create(fs, index_path, header));
  segment->size_ = kStoreHeaderBytes;
  segment->end_offset_ = header.base_offset.value();
  segment->end_index_ = header.base_index.value();
  segment->last_term_ = header.base_term.value();
  return segment;
}

absl::Status Segment::Write(std::span<const Entry> entries) {
  CAIRN_CHECK(!closed_ && !failed_ && !damaged_tail_, "a write needs an open, intact segment");
  if (RaisesFormat(entries)) CAIRN_RETURN_IF_ERROR(RaiseFormat());
  const uint64_t start = size_bytes();
  // Headers and small bodies go to `gathered`, whose final size is known before the first view is
  // taken.
  size_t gathered_bytes = 0;
  for (const Entry& entry : entries) {
    gathered_bytes += kEntryHeaderBytes;
    if (entry.header.body_bytes <= kGatherBytes) gathered_bytes += entry.header.body_bytes;
  }
  std::string gathered;
  gathered.reserve(gathered_bytes);
  std::vector<std::string_view> buffers;
  uint64_t position = start;
  size_t run_start = 0;
  const auto end_run = [&] {
    if (gathered.size() > run_start) {
      buffers.emplace_back(gathered.data() + run_start, gathered.size() - run_start);
    }
    run_start = gathered.size();
  };
  for (const Entry& entry : entries) {
    EntryHeader header = entry.header;
    header.durable_bytes = static_cast<uint32_t>(durable_);
    char encoded[kEntryHeaderBytes];
    EncodeEntryHeader(header, header_.SeedAt(position), encoded);
    gathered.append(encoded, kEntryHeaderBytes);
    if (header.body_bytes <= kGatherBytes) {
      gathered.append(entry.body());
    } else {
      end_run();
      buffers.push_back(entry.body());
    }
    position += entry.size_bytes();
  }
  end_run();

  if (absl::Status status = store_->WriteAt(start, buffers); !status.ok()) {
    // An unknown part was written: cut it off, so that the file ends with a whole entry again.
    failed_ = !store_->Truncate(start).ok() || !SyncStore().ok();
    return status;
  }
  KeepForJournal(buffers, position);
  position = start;
  for (const Entry& entry : entries) {
    NoteEntry(entry.header, position);
    position += entry.size_bytes();
  }
  size_.store(position, std::memory_order_release);
  return absl::OkStatus();
}

bool Segment::RaisesFormat(std::span<const Entry> entries) const {
  if (raised_ || header_.format >= kCleanedStoreFormat) return false;
  return std::any_of(entries.begin(), entries.end(), [](const Entry& entry) {
    return entry.header.removed > 0 || entry.header.kind == EntryKind::kRun;
  });
}

// Raises the format, so that older programs refuse the file. They would take a batch without its
// records for damage.
absl::Status Segment::RaiseFormat() {
  StoreHeader header = header_;
  header.format = kCleanedStoreFormat;
  const std::string block = EncodeStoreHeader(header);
  // One copy after the other: a power cut leaves one of them whole.
  for (const size_t at : kStoreHeaderCopies) {
    const std::string_view copy[] = {std::string_view(block).substr(at, kStoreHeaderCopyBytes)};
    CAIRN_RETURN_IF_ERROR(store_->WriteAt(at, copy));
    CAIRN_RETURN_IF_ERROR(SyncStore());
  }
  raised_ = true;
  return absl::OkStatus();
}

// ---- the journal ----

absl::Status Segment::WriteStamp(uint64_t stamp) {
  stamp_ = 0;
  written_stamp_ = stamp;
  const std::string bytes = EncodeStoreStamp(stamp);
  const std::string_view buffers[] = {bytes};
  absl::Status status;
  for (const size_t copy : kStoreHeaderCopies) {
    if (status.ok()) status = store_->WriteAt(copy + kStoreHeaderCopyBytes, buffers);
  }
  failed_ = failed_ || !status.ok();
  return status;
}

void Segment::KeepForJournal(std::span<const std::string_view> buffers, uint64_t end) {
  if (stamp_ == 0 || end - std::max(durable_, journaled_) > kMaxJournaledBytes) {
    return unjournaled_.clear();
  }
  for (const std::string_view buffer : buffers) unjournaled_.append(buffer);
}

std::optional<JournalRow> Segment::CopyForJournal(GroupId group, std::string& bytes) const {
  if (unjournaled_.empty()) return std::nullopt;
  const size_t before = bytes.size();
  uint64_t from = journaled_;
  if (from == 0) {
    // A power cut may destroy the whole page that is being written, including its synced entries.
    from = std::max(kStoreHeaderBytes, durable_ / kJournalBlockBytes * kJournalBlockBytes);
    const auto page = env::ReadRange(*store_, from, durable_ - from);
    if (!page.ok() || page->size() != durable_ - from) return std::nullopt;
    bytes.append(*page);
  }
  bytes.append(unjournaled_);
  CAIRN_CHECK(from + bytes.size() - before == size_bytes(), "a row ends where its store does");
  return JournalRow{.group = group,
                    .base_offset = base_offset(),
                    .stamp = stamp_,
                    .position = static_cast<uint32_t>(from),
                    .length = static_cast<uint32_t>(size_bytes() - from),
                    .end_offset = end_offset(),
                    .end_index = end_index(),
                    .crc = base::Crc32c(std::string_view(bytes).substr(before))};
}

void Segment::NoteJournaled() {
  journaled_ = size_bytes();
  std::string().swap(unjournaled_);  // a node has thousands of segments
}

// ---- bounds, syncs and cuts ----

// Takes an entry at `position` into the segment's bounds and the index.
void Segment::NoteEntry(const EntryHeader& header, uint64_t position) {
  max_timestamp_.store(std::max(max_timestamp_ms(), RecordTimeOf(header)),
                       std::memory_order_relaxed);
  const bool first = index_->entry_count() == 0;
  if (first || position - last_indexed_ >= kIndexIntervalBytes || header.term != last_term()) {
    const bool added =
        index_->Append({header.base_offset, header.index, static_cast<uint32_t>(position),
                        header.term, max_timestamp_ms()});
    if (added) last_indexed_ = position;
  }
  last_term_.store(header.term.value(), std::memory_order_relaxed);
  end_offset_.store(header.end_offset().value(), std::memory_order_release);
  end_index_.store(header.end_index().value(), std::memory_order_release);
}

absl::Status Segment::Sync() {
  return durable_ < size_bytes() || stamp_ != written_stamp_ ? SyncStore() : absl::OkStatus();
}

// Every sync of an open store ends here. The kernel reports a lost write only once, so an error
// that is not kept would let the next sync vouch for bytes that are not on disk.
absl::Status Segment::FinishSync(absl::Status synced) {
  if (!synced.ok()) {
    failed_ = true;
    return synced;
  }
  durable_ = size_bytes();
  stamp_ = written_stamp_;
  journaled_ = 0;
  std::string().swap(unjournaled_);
  index_->SetDurableMark({static_cast<uint32_t>(durable_), end_offset(), end_index()});
  return absl::OkStatus();
}

absl::Status Segment::Close(bool sealed) {
  if (closed_ && sealed_ == sealed) return absl::OkStatus();
  CAIRN_RETURN_IF_ERROR(Sync());
  if (damaged()) return absl::OkStatus();  // no mark: the next opening scans the segment
  if (padded_) {
    // If the cut does not reach the disk, the next opening scans the whole segment.
    CAIRN_RETURN_IF_ERROR(store_->Truncate(size_bytes()));
    padded_ = false;
  }
  CloseMark mark;
  mark.store_bytes = static_cast<uint32_t>(size_bytes());
  mark.entry_count = index_->entry_count();
  mark.end_offset = end_offset();
  mark.end_index = end_index();
  mark.last_term = last_term();
  mark.max_timestamp_ms = max_timestamp_ms();
  mark.sealed = sealed;
  // From here on the mark may reach the disk, even if Sync fails. So Reopen must remove it.
  index_->SetCloseMark(mark);
  closed_ = true;
  sealed_ = sealed;
  return index_->Sync();
}

absl::Status Segment::Distrust() {
  index_->ClearCloseMark();
  index_->TruncateTo(0);
  return index_->Sync();
}

absl::Status Segment::Reopen() {
  if (!closed_) return absl::OkStatus();
  index_->ClearCloseMark();
  CAIRN_RETURN_IF_ERROR(index_->Sync());
  closed_ = false;
  sealed_ = false;
  return absl::OkStatus();
}

absl::Status Segment::TruncateSuffix(Index from) {
  if (from >= end_index()) return absl::OkStatus();
  CAIRN_CHECK(from >= base_index(), "the log truncates only segments that hold the index");
  CAIRN_RETURN_IF_ERROR(Reopen());

  // Walk from the last index entry before `from` to its position, and collect the state of the
  // entries that stay.
  uint32_t keep = index_->entry_count();
  std::optional<IndexEntry> start;
  while (keep > 0 && (!(start = index_->At(keep - 1)) || start->index >= from)) --keep;
  if (keep == 0) start.reset();
  uint64_t position = start ? start->position : kStoreHeaderBytes;
  Offset cut_offset = start ? start->offset : base_offset();
  int64_t max_timestamp = start ? start->max_timestamp_ms : INT64_MIN;
  Term term = start ? start->term : header_.base_term;
  Index index = start ? start->index : base_index();
  char bytes[kEntryHeaderBytes];
  while (index < from) {
    CAIRN_ASSIGN_OR_RETURN(const size_t got, store_->ReadAt(position, bytes));
    if (got < kEntryHeaderBytes) {
      return absl::DataLossError(base::StrCat(path_, " ends before index ", from.value()));
    }
    CAIRN_ASSIGN_OR_RETURN(const EntryHeader header,
                           DecodeEntryHeader({bytes, got}, header_.SeedAt(position)));
    if (header.end_index() > from) return TruncateRun(*this, header, from);
    position += kEntryHeaderBytes + header.body_bytes;
    cut_offset = header.end_offset();
    max_timestamp = std::max(max_timestamp, RecordTimeOf(header));
    term = header.term;
    index = header.end_index();
  }

  // The journal must not bring back what is cut. Without the stamp it restores nothing, so the
  // entries that stay are synced first.
  CAIRN_RETURN_IF_ERROR(Sync());
  CAIRN_RETURN_IF_ERROR(WriteStamp(0));
  CAIRN_RETURN_IF_ERROR(SyncStore());

  // Lower the marks before the bytes are cut: with a mark above the end, the cut would look like
  // rot.
  durable_ = std::min(durable_, position);
  index_->TruncateTo(keep);
  index_->SetDurableMark({static_cast<uint32_t>(durable_), cut_offset, from});
  CAIRN_RETURN_IF_ERROR(index_->Sync());
  end_offset_.store(cut_offset.value(), std::memory_order_release);
  end_index_.store(from.value(), std::memory_order_release);
  size_.store(position, std::memory_order_release);
  max_timestamp_.store(max_timestamp, std::memory_order_relaxed);
  last_term_.store(term.value(), std::memory_order_relaxed);
  last_indexed_ = start ? start->position : 0;
  damaged_tail_ = false;  // the file ends behind an entry again
  padded_ = false;
  const absl::Status cut = store_->Truncate(position);
  return cut.ok() ? SyncStore() : FinishSync(cut);
}

}  // namespace cairn::log
