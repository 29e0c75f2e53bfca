// Log::Create and Log::Open: which files belong to the log, and in which order they are believed.
#include <algorithm>
#include <array>
#include <set>
#include <utility>

#include "base/status_macros.h"
#include "base/strings.h"
#include "env/files.h"
#include "env/overlay_file_system.h"
#include "log/journal.h"
#include "log/log.h"

namespace cairn::log {
namespace {

// Durably removes a close mark that does not fit its store. Recovery does so too, but only after it
// has cut the store: a seal would then fit again, and report a removed successor as missing.
absl::Status ClearStaleCloseMark(env::FileSystem& fs, const std::string& directory,
                                 StoreHeader header) {
  const std::string path = env::JoinPath(directory, IndexFileName(header.base_offset));
  CAIRN_ASSIGN_OR_RETURN(const auto store,
                         fs.Stat(env::JoinPath(directory, StoreFileName(header.base_offset))));
  const absl::StatusOr<bool> complete = SparseIndex::CompleteHeader(fs, path, header);
  if (complete.ok() && !*complete) return absl::OkStatus();
  const auto index = complete.ok() ? SparseIndex::Open(fs, path, header) : complete.status();
  // A corrupt or unreadable index is rebuilt, without marks.
  if (absl::IsDataLoss(index.status()) || absl::IsInternal(index.status())) return absl::OkStatus();
  CAIRN_RETURN_IF_ERROR(index.status());
  const auto mark = (*index)->close_mark();
  if (mark && mark->store_bytes == store.size_bytes) return absl::OkStatus();
  (*index)->ClearCloseMark();
  return (*index)->Sync();
}

absl::Status ValidateOptions(const LogOptions& options) {
  if (options.segment_bytes < kMinSegmentBytes || options.segment_bytes > kMaxSegmentBytes) {
    return absl::InvalidArgumentError(base::StrCat("segment_bytes is ", options.segment_bytes,
                                                   ", expected ", kMinSegmentBytes, " to ",
                                                   kMaxSegmentBytes));
  }
  if (options.segment_ms <= 0) {
    return absl::InvalidArgumentError(
        base::StrCat("segment_ms is ", options.segment_ms, ", expected at least 1"));
  }
  return absl::OkStatus();
}

// Names in a partition's directory that are not segments and are no surprise. Other layers add
// theirs here by the suffix ".snapshot" (broker: producer states).
bool IsKnownName(const std::string& name) {
  return name == "log-start" || name == kRepairDirectory || name == kCleaningDirectory ||
         name.ends_with(".new") || name.ends_with(".snapshot") ||
         (name.ends_with(".index") &&
          ParseStoreFileName(name.substr(0, name.size() - 6) + ".store"));
}

absl::Status CopySynced(env::FileSystem& fs, const std::string& from, const std::string& to) {
  constexpr size_t kPieceBytes = 1 << 20;
  CAIRN_ASSIGN_OR_RETURN(const auto source, fs.Open(from, env::OpenMode::kReadOnly));
  CAIRN_ASSIGN_OR_RETURN(const auto copy, fs.Open(to, env::OpenMode::kCreate));
  for (uint64_t position = 0;;) {
    CAIRN_ASSIGN_OR_RETURN(const std::string piece, env::ReadRange(*source, position, kPieceBytes));
    if (piece.empty()) return copy->Sync();
    const std::string_view pieces[] = {piece};
    CAIRN_RETURN_IF_ERROR(copy->WriteAt(position, pieces));
    position += piece.size();
  }
}

// Makes the name of a cleaned store durable. If the sync after its rename has failed, another sync
// proves nothing, so a copy is renamed over it. A full disk must still open, and only gets the
// sync.
absl::Status MoveInAgain(env::FileSystem& fs, const std::string& directory, Offset base) {
  const std::string staging = env::JoinPath(directory, kCleaningDirectory);
  const std::string store = env::JoinPath(directory, StoreFileName(base));
  const std::string copy = env::JoinPath(staging, StoreFileName(base));
  absl::Status moved = fs.CreateDir(staging);
  if (moved.ok()) moved = CopySynced(fs, store, copy);
  if (moved.ok()) moved = fs.Rename(copy, store);
  if (!absl::IsResourceExhausted(moved)) CAIRN_RETURN_IF_ERROR(moved);
  CAIRN_RETURN_IF_ERROR(fs.SyncDir(directory));
  return env::RemoveTree(fs, staging);
}

}  // namespace

absl::Status Log::Create(env::FileSystem& fs, env::Clock& clock, const LogOptions& options,
                         LogStart start) {
  CAIRN_RETURN_IF_ERROR(ValidateOptions(options));
  Log log(fs, clock, options);
  log.start_ = start;
  log.start_.pending = true;
  CAIRN_RETURN_IF_ERROR(WriteLogStart(fs, options.directory, log.start_));
  CAIRN_RETURN_IF_ERROR(log.AppendSegment(start.offset, start.index, start.term));
  log.start_.pending = false;
  CAIRN_RETURN_IF_ERROR(WriteLogStart(fs, options.directory, log.start_));
  log.PublishBounds();
  return log.Close();
}

// Everything is written before the first sync, so a journaling file system commits it at once.
absl::Status Log::CreateStaged(env::FileSystem& fs, env::Clock& clock, const LogOptions& options,
                               LogStart start, std::span<const Entry> entries) {
  CAIRN_RETURN_IF_ERROR(ValidateOptions(options));
  Log log(fs, clock, options);
  log.start_ = start;
  CAIRN_ASSIGN_OR_RETURN(const auto start_file, CreateLogStart(fs, options.directory, start));
  CAIRN_ASSIGN_OR_RETURN(
      log.active_, Segment::CreateUnsynced(fs, options.directory,
                                           log.HeaderFor(start.offset, start.index, start.term)));
  log.Publish({log.active_});
  CAIRN_RETURN_IF_ERROR(log.Write(entries));
  const std::array<env::File*, 2> files = {&log.active_->store_file(), start_file.get()};
  std::array<absl::Status, 2> synced;
  fs.SyncAll(files, synced);
  CAIRN_RETURN_IF_ERROR(log.active_->FinishSync(synced[0]));
  CAIRN_RETURN_IF_ERROR(synced[1]);
  CAIRN_RETURN_IF_ERROR(log.Close());
  return fs.SyncDir(options.directory);
}

absl::StatusOr<std::unique_ptr<Log>> Log::Open(env::FileSystem& fs, env::Clock& clock,
                                               const LogOptions& options, RecoveryReport& report) {
  CAIRN_RETURN_IF_ERROR(ValidateOptions(options));
  std::unique_ptr<Log> log(new Log(fs, clock, options));
  if (options.journal != nullptr) {
    CAIRN_RETURN_IF_ERROR(options.journal->Restore(options.group, options.directory,
                                                   log->HeaderFor(Offset(), Index(), Term())));
  }
  CAIRN_RETURN_IF_ERROR(log->OpenSegments(report));
  return log;
}

absl::StatusOr<std::unique_ptr<Log>> Log::OpenReadOnly(env::FileSystem& fs, env::Clock& clock,
                                                       const LogOptions& options,
                                                       RecoveryReport& report) {
  auto overlay = env::NewOverlayFileSystem(fs, options.directory);
  std::unique_ptr<Log> log(new Log(*overlay, clock, options));
  log->overlay_ = std::move(overlay);
  CAIRN_RETURN_IF_ERROR(options.journal->ReplayInto(log->fs_, options.group, options.directory,
                                                    log->HeaderFor(Offset(), Index(), Term())));
  CAIRN_RETURN_IF_ERROR(log->OpenSegments(report));
  // A killed process may have left entries that only the page cache has.
  CAIRN_RETURN_IF_ERROR(env::SyncFile(fs, log->active_->path()));
  report.notes.push_back(base::StrCat(options.directory, " is read-only until the disk has space"));
  return log;
}

absl::StatusOr<std::string> Log::ReadHeaderBlock(Offset base) const {
  CAIRN_ASSIGN_OR_RETURN(
      const auto file,
      fs_.Open(env::JoinPath(options_.directory, StoreFileName(base)), env::OpenMode::kReadOnly));
  return env::ReadRange(*file, 0, kStoreHeaderBytes);
}

// Removes the segments of `bases` that are not in `kept`, and leaves `kept` in it.
absl::Status Log::RemoveLeftovers(std::vector<Offset>& bases, std::vector<Offset> kept,
                                  Leftover kind, std::string_view why, RecoveryReport& report) {
  if (kept.size() == bases.size()) return absl::OkStatus();
  for (const Offset base : bases) {
    if (std::binary_search(kept.begin(), kept.end(), base)) continue;
    const absl::Status removed = RemoveSegmentFiles(base);
    if (removed.ok()) {
      report.notes.push_back(
          base::StrCat("removed ", options_.directory, "/", StoreFileName(base), ": ", why));
      continue;
    }
    if (kind == Leftover::kMustGo) return removed;
    report.notes.push_back(base::StrCat("an unused file stays for now: ", removed.message()));
    victims_.push_back(base);
    has_leftovers_ = true;
  }
  bases = std::move(kept);
  return fs_.SyncDir(options_.directory);
}

// Files that a reset did not get to remove, or a cleaning that has made another one of them.
absl::Status Log::RemoveReplaced(std::vector<Offset>& bases, RecoveryReport& report) {
  std::vector<Offset> of_this_life;
  std::vector<Offset> kept;
  Offset cleaned_end;            // of the cleaned file before
  std::optional<Offset> unsure;  // its base, until its name is known to be durable
  for (const Offset base : bases) {
    CAIRN_ASSIGN_OR_RETURN(const std::string block, ReadHeaderBlock(base));
    const auto header = DecodeStoreHeader(block);
    const bool ours = header.ok() && header->topic_id == options_.topic_id;
    if (ours && header->generation < start_.generation) continue;
    of_this_life.push_back(base);
    if (base < cleaned_end && (ours || !header.ok())) {
      if (unsure) CAIRN_RETURN_IF_ERROR(MoveInAgain(fs_, options_.directory, *unsure));
      unsure.reset();
      continue;
    }
    kept.push_back(base);
    if (ours && header->cleaned_end > cleaned_end) {
      cleaned_end = header->cleaned_end;
      unsure = base;
    }
  }
  CAIRN_RETURN_IF_ERROR(RemoveLeftovers(bases, std::move(of_this_life), Leftover::kMustGo,
                                        "it predates a reset of the log", report));
  return RemoveLeftovers(bases, std::move(kept), Leftover::kMayStay,
                         "a cleaned file has its entries", report);
}

// Segments wholly before the start: their removal was under way when the process ended. Torn rolls
// are gone by now: one in the middle of a segment would look like the segment behind it.
absl::Status Log::RemoveBeforeStart(std::vector<Offset>& bases, RecoveryReport& report) {
  // The last one that begins at or before the start, and whose header can be read, is the first.
  size_t first = 0;
  for (size_t i = bases.size(); i-- > 1 && first == 0;) {
    if (bases[i] > start_.offset) continue;
    CAIRN_ASSIGN_OR_RETURN(const std::string block, ReadHeaderBlock(bases[i]));
    if (DecodeStoreHeader(block).ok()) first = i;
  }
  return RemoveLeftovers(bases, {bases.begin() + static_cast<std::ptrdiff_t>(first), bases.end()},
                         Leftover::kMayStay, "the log starts after it", report);
}

// Whether the segment at `base`, which is not the first, is what a roll has left that failed:
// empty, and its name may not be durable although it is there. Nothing was acknowledged in it, and
// it must not take any: it goes, and a roll that succeeds makes it anew.
absl::StatusOr<bool> Log::IsTornRoll(Offset before, Offset base, bool is_last) const {
  const std::string store_path = env::JoinPath(options_.directory, StoreFileName(base));
  CAIRN_ASSIGN_OR_RETURN(const auto store, fs_.Stat(store_path));
  if (store.size_bytes > kStoreHeaderBytes) return false;
  // Null when there is none.
  const auto index_of = [this](Offset offset) -> absl::StatusOr<std::unique_ptr<SparseIndex>> {
    const std::string path = env::JoinPath(options_.directory, IndexFileName(offset));
    StoreHeader header = HeaderFor(offset, start_.index, start_.term);
    CAIRN_ASSIGN_OR_RETURN(const bool complete, SparseIndex::CompleteHeader(fs_, path, header));
    if (!complete) return nullptr;
    auto index = SparseIndex::Open(fs_, path, header);
    if (absl::IsDataLoss(index.status())) return nullptr;
    return index;
  };
  // An index that cannot be read now may say one day that a successor was there: the file stays,
  // and gets a name that is durable.
  const auto unsure = [this, &store_path]() -> absl::StatusOr<bool> {
    CAIRN_ASSIGN_OR_RETURN(const std::string header,
                           env::ReadFile(fs_, store_path, kStoreHeaderBytes));
    CAIRN_RETURN_IF_ERROR(env::ReplaceFile(fs_, store_path, header));
    return false;
  };
  const auto own = index_of(base);
  if (absl::IsInternal(own.status())) return unsure();
  if (!own.ok()) return own.status();
  if (*own != nullptr) {
    const auto mark = (*own)->durable_mark();
    if (mark && mark->store_bytes > kStoreHeaderBytes) return false;  // it has lost them
  }
  // The seal comes after a successor that is durable.
  const auto index = index_of(before);
  if (absl::IsInternal(index.status())) return is_last ? unsure() : true;
  if (!index.ok()) return index.status();
  // A segment that is deleted loses its index first: then the one behind it is what is left.
  if (is_last && *index == nullptr && base <= start_.offset) return false;
  const auto mark = *index != nullptr ? (*index)->close_mark() : std::nullopt;
  if (!mark || !mark->sealed || mark->end_offset != base) return true;
  // A seal that was to go when the segment went on, but is still there, says nothing.
  CAIRN_ASSIGN_OR_RETURN(const auto sealed,
                         fs_.Stat(env::JoinPath(options_.directory, StoreFileName(before))));
  return sealed.size_bytes > mark->store_bytes;
}

absl::Status Log::RemoveTornRolls(std::vector<Offset>& bases, RecoveryReport& report) {
  std::vector<Offset> kept;
  for (size_t i = 0; i < bases.size(); ++i) {
    bool torn = false;
    if (i > 0) {
      // The last one is judged by the one before it.
      CAIRN_ASSIGN_OR_RETURN(torn, IsTornRoll(kept.back(), bases[i], i + 1 == bases.size()));
    }
    if (!torn) kept.push_back(bases[i]);
  }
  if (kept.back() != bases.back()) {
    CAIRN_RETURN_IF_ERROR(ClearStaleCloseMark(fs_, options_.directory,
                                              HeaderFor(kept.back(), start_.index, start_.term)));
  }
  return RemoveLeftovers(bases, std::move(kept), Leftover::kMustGo, "a failed segment roll",
                         report);
}

// Opens the segments from the last to the first, because each one's end is where the next begins.
absl::StatusOr<Log::Segments> Log::LoadSegments(std::vector<Offset> bases, RecoveryReport& report) {
  Segments list;
  std::optional<Segment::OpenOptions::End> next;
  for (size_t i = bases.size(); i-- > 0;) {
    auto segment = Segment::Open(
        fs_, {options_.directory, HeaderFor(bases[i], start_.index, start_.term), next}, report);
    if (!segment.ok() && absl::IsNotFound(segment.status()) && !next && i > 0) {
      // A roll that did not finish: nothing was acknowledged in this file.
      report.notes.push_back(base::StrCat("removed ", segment.status().message()));
      CAIRN_RETURN_IF_ERROR(RemoveSegmentFiles(bases[i]));
      CAIRN_RETURN_IF_ERROR(fs_.SyncDir(options_.directory));
      continue;
    }
    if (!segment.ok()) return segment.status();
    next = Segment::OpenOptions::End{(*segment)->base_offset(), (*segment)->base_index()};
    list.push_back(*std::move(segment));
  }
  std::reverse(list.begin(), list.end());
  return list;
}

absl::Status Log::OpenSegments(RecoveryReport& report) {
  const std::string& directory = options_.directory;
  CAIRN_ASSIGN_OR_RETURN(start_, ReadLogStart(fs_, directory));
  CAIRN_ASSIGN_OR_RETURN(const auto names, fs_.List(directory));
  std::vector<Offset> bases;
  for (const auto& entry : names) {
    if (const auto base = ParseStoreFileName(entry.name); base && !entry.is_directory) {
      bases.push_back(*base);
    } else if (!IsKnownName(entry.name)) {
      report.notes.push_back(
          base::StrCat(directory, "/", entry.name, " is not one of cairn's files; ignored"));
    }
  }
  std::sort(bases.begin(), bases.end());
  CAIRN_RETURN_IF_ERROR(env::RemoveTree(fs_, env::JoinPath(directory, kRepairDirectory)));
  CAIRN_RETURN_IF_ERROR(env::RemoveTree(fs_, env::JoinPath(directory, kCleaningDirectory)));
  CAIRN_RETURN_IF_ERROR(RemoveReplaced(bases, report));

  Segments list;
  if (start_.pending) {
    // Creation or reset was interrupted: nothing was acknowledged since. Make the first segment
    // again.
    for (const Offset base : bases) CAIRN_RETURN_IF_ERROR(RemoveSegmentFiles(base));
    CAIRN_RETURN_IF_ERROR(AppendSegment(start_.offset, start_.index, start_.term));
    start_.pending = false;
    CAIRN_RETURN_IF_ERROR(WriteLogStart(fs_, directory, start_));
    list = segments();
  } else {
    if (bases.empty()) {
      return absl::DataLossError(base::StrCat(
          directory, " has no store file; the log began at offset ", start_.offset.value()));
    }
    CAIRN_RETURN_IF_ERROR(RemoveTornRolls(bases, report));
    CAIRN_RETURN_IF_ERROR(RemoveBeforeStart(bases, report));
    CAIRN_ASSIGN_OR_RETURN(list, LoadSegments(std::move(bases), report));
    SetSegments(list);
    active_ = list.back();
    // An earlier life may have failed to make its last change durable; what it left looks as if it
    // were.
    // On a full disk it has to wait for the next clean close.
    if (!active_->closed()) {
      const absl::Status written = WriteLogStart(fs_, directory, start_);
      start_unsure_ = absl::IsResourceExhausted(written);
      if (!start_unsure_) CAIRN_RETURN_IF_ERROR(written);
    }
  }
  CAIRN_RETURN_IF_ERROR(CheckEnds(report));
  CAIRN_RETURN_IF_ERROR(RemoveOrphanIndexes(names));
  PublishBounds();
  return absl::OkStatus();
}

// What is missing before the first segment and behind the last one.
absl::Status Log::CheckEnds(RecoveryReport& report) {
  const std::string& directory = options_.directory;
  if (active_->sealed_on_disk()) {
    return absl::DataLossError(
        base::StrCat("the store file that follows ", active_->path(),
                     " is missing; restore it, or the length of the log is unknown"));
  }
  const auto first = segments().front();
  if (first->base_offset() > start_.offset) {
    report.damages.push_back(
        {directory, 0, 0, start_.offset, first->base_offset(),
         base::StrCat("the store files before ", first->path(), " are missing")});
  }
  std::sort(report.damages.begin(), report.damages.end(),
            [](const Damage& a, const Damage& b) { return a.first_offset < b.first_offset; });
  {
    base::MutexLock lock(mutex_);
    damages_ = report.damages;
    damaged_ = !damages_.empty();
  }
  if (start_.offset > active_->end_offset()) {
    return absl::DataLossError(base::StrCat(directory, " ends at offset ",
                                            active_->end_offset().value(), ", before its start ",
                                            start_.offset.value()));
  }
  return absl::OkStatus();
}

// An index that outlived its store must not be met by a new store of the same base offset: its
// marks would testify to records that were never in it.
absl::Status Log::RemoveOrphanIndexes(const std::vector<env::DirectoryEntry>& names) {
  std::set<std::string> known;
  for (const auto& segment : segments()) known.insert(IndexFileName(segment->base_offset()));
  for (const Offset base : victims_) known.insert(IndexFileName(base));
  bool removed = false;
  for (const auto& entry : names) {
    if (entry.is_directory || !entry.name.ends_with(".index") || !IsKnownName(entry.name) ||
        known.contains(entry.name)) {
      continue;
    }
    const absl::Status status = fs_.RemoveFile(env::JoinPath(options_.directory, entry.name));
    if (!status.ok() && !absl::IsNotFound(status)) return status;
    removed = true;
  }
  return removed ? fs_.SyncDir(options_.directory) : absl::OkStatus();
}

}  // namespace cairn::log
