#include "apps/log_verify.h"

#include <algorithm>
#include <limits>
#include <optional>
#include <utility>
#include <vector>

#include "base/status_macros.h"
#include "base/strings.h"
#include "env/overlay_file_system.h"
#include "env/posix.h"
#include "log/entry_run.h"
#include "log/log.h"
#include "log/records.h"
#include "log/synced_bytes.h"

namespace cairn::apps {
namespace {

// What one walk over a log knows.
class Verifier {
 public:
  Verifier(env::FileSystem& fs, const StoredLog& stored, const JournalOverlay& journal,
           VerifyResult& result, const std::function<void(uint64_t)>& on_progress)
      : fs_(fs), stored_(stored), journal_(journal), result_(result), on_progress_(on_progress) {}

  absl::Status Run() {
    if (stored_.whole) CAIRN_RETURN_IF_ERROR(CheckStart());
    for (size_t i = 0; i < stored_.segments.size(); ++i) {
      CAIRN_RETURN_IF_ERROR(CheckSegment(stored_.segments[i], i + 1 < stored_.segments.size()
                                                                  ? &stored_.segments[i + 1]
                                                                  : nullptr));
    }
    return absl::OkStatus();
  }

 private:
  void Find(const std::string& file, uint64_t position, uint64_t offset, std::string what) {
    result_.findings.push_back(
        {.file = file, .position = position, .offset = offset, .what = std::move(what)});
  }

  absl::Status CheckStart() {
    const auto start = log::ReadLogStart(fs_, stored_.directory);
    if (!start.ok() && !absl::IsDataLoss(start.status()) && !absl::IsNotFound(start.status())) {
      return start.status();
    }
    if (!start.ok()) {
      Find(stored_.directory + "/log-start", 0, 0, start.status().ToString());
      return absl::OkStatus();
    }
    if (stored_.segments.empty()) {
      if (!start->pending) {
        Find(stored_.directory, 0, start->offset.value(),
             "expected at least one store file, found none");
      }
      return absl::OkStatus();
    }
    if (const Offset first = stored_.segments.front().base_offset; first > start->offset) {
      Find(stored_.segments.front().path, 0, start->offset.value(),
           base::StrCat("expected a store file that begins at or before offset ",
                        start->offset.value(), ", found the first at ", first.value()));
    }
    return absl::OkStatus();
  }

  // `successor` is null for the last segment.
  absl::Status CheckSegment(const StoredSegment& segment, const StoredSegment* successor) {
    ++result_.files;
    auto store = OpenStoreFile(fs_, segment.path, journal_);
    if (!store.ok()) {
      if (!absl::IsDataLoss(store.status()) && !absl::IsUnimplemented(store.status())) {
        return store.status();
      }
      Find(segment.path, 0, segment.base_offset.value(), store.status().ToString());
      has_next_ = false;
      return absl::OkStatus();
    }
    bytes_before_ = result_.bytes;
    result_.bytes += store->size_bytes;
    if (store->header.base_offset != segment.base_offset) {
      Find(segment.path, 0, segment.base_offset.value(),
           base::StrCat("expected base offset ", segment.base_offset.value(),
                        " as in the file's name, found ", store->header.base_offset.value()));
    }
    Expect(segment.path, 0, store->header.base_offset, store->header.base_index);
    next_offset_ = store->header.base_offset;
    next_index_ = store->header.base_index;
    has_next_ = true;
    return Walk(segment.path, *store, successor);
  }

  // Compares where something begins with where what came before it ended.
  void Expect(const std::string& file, uint64_t position, Offset offset, Index index) {
    if (!has_next_) return;
    if (offset != next_offset_) {
      Find(file, position, next_offset_.value(),
           base::StrCat("expected offset ", next_offset_.value(), ", found ", offset.value(),
                        offset > next_offset_ ? ": records are missing" : ""));
    } else if (index != next_index_) {
      Find(file, position, next_offset_.value(),
           base::StrCat("expected entry number ", next_index_.value(), ", found ", index.value()));
    }
  }

  // Whether the entries so far lead to `successor`. Its own check reports an unreadable header.
  bool Reaches(const StoredSegment& successor) const {
    if (!has_next_ || next_offset_ != successor.base_offset) return false;
    const auto store = OpenStoreFile(fs_, successor.path);
    return store.ok() && store->header.base_index == next_index_;
  }

  // Judges as recovery does: in the last file, damage beyond the synced bytes is a torn write, and
  // synced bytes that are missing are damage. In other files, the padding after all entries does
  // not count.
  absl::Status Walk(const std::string& path, const OpenStore& store,
                    const StoredSegment* successor) {
    const bool is_last = successor == nullptr;
    const std::string index_path = path.substr(0, path.rfind('.')) + ".index";
    CAIRN_ASSIGN_OR_RETURN(uint64_t durable, log::ReadSyncedBytes(fs_, index_path, store.header));
    durable = std::max(durable, store.journaled_bytes);
    // After the mark, because a running node may have appended meanwhile.
    CAIRN_ASSIGN_OR_RETURN(const uint64_t size, store.file->Size());
    log::StoreScanner scanner(*store.file, store.header, log::kStoreHeaderBytes, size,
                              log::StoreScanner::Tail::kBlank);
    std::vector<Finding> damages;
    while (true) {
      CAIRN_ASSIGN_OR_RETURN(const log::StoreScanner::Step step, scanner.Next());
      switch (step.kind) {
        case log::StoreScanner::Kind::kEnd:
          if (is_last && damages.empty() && scanner.position() < durable) {
            Find(path, scanner.position(), next_offset_.value(),
                 base::StrCat("the entries end at byte ", scanner.position(), ", but ", durable,
                              " bytes were synced: records are missing"));
          }
          for (Finding& damage : damages) {
            const bool torn = is_last && damage.position >= durable;
            (torn ? result_.torn_tails : result_.findings).push_back(std::move(damage));
          }
          return absl::OkStatus();
        case log::StoreScanner::Kind::kEntry:
          durable = std::max<uint64_t>(durable, step.header.durable_bytes);
          CAIRN_RETURN_IF_ERROR(CheckEntry(path, store, step));
          on_progress_(bytes_before_ + step.next_position);
          break;
        case log::StoreScanner::Kind::kDamage: {
          if (step.header_intact) durable = std::max<uint64_t>(durable, step.header.durable_bytes);
          Finding finding{.file = path,
                          .position = step.position,
                          .offset = next_offset_.value(),
                          .what = std::string(base::StdView(step.damage.message()))};
          if (!is_last && step.next_position == size && Reaches(*successor)) {
            result_.torn_tails.push_back(std::move(finding));
            break;
          }
          damages.push_back(std::move(finding));
          // What is behind it cannot be compared with what is before it, unless the header says.
          has_next_ = step.header_intact;
          if (step.header_intact) {
            next_offset_ = step.header.end_offset();
            next_index_ = step.header.end_index();
          }
        }
      }
    }
  }

  absl::Status CheckEntry(const std::string& path, const OpenStore& store,
                          const log::StoreScanner::Step& step) {
    const log::EntryHeader& header = step.header;
    ++result_.entries;
    Expect(path, step.position, header.base_offset, header.index);
    has_next_ = true;
    next_offset_ = header.end_offset();
    next_index_ = header.end_index();
    if (header.kind == log::EntryKind::kRun) return CheckRun(path, store, step);
    if (header.kind != log::EntryKind::kBatch) return absl::OkStatus();
    result_.records += header.records_left();
    CAIRN_ASSIGN_OR_RETURN(std::string body, ReadBody(*store.file, step));
    const log::Batch batch{.records = std::move(body),
                           .record_count = header.record_count,
                           .removed = header.removed,
                           .codec = header.codec(),
                           .base_timestamp_ms = header.base_timestamp_ms,
                           .max_timestamp_ms = header.max_timestamp_ms,
                           .producer_id = header.producer_id,
                           .producer_epoch = header.producer_epoch,
                           .base_sequence = header.base_sequence};
    // Of any size: the topic's limits may have been others when it was written.
    constexpr log::BatchLimits kNoLimits{
        .max_record_bytes = std::numeric_limits<uint64_t>::max(),
        .max_batch_bytes = log::kMaxBodyBytes,
        .max_records = std::numeric_limits<uint32_t>::max(),
        .max_headers_per_record = std::numeric_limits<uint32_t>::max(),
        .may_lack_records = true};
    if (const absl::Status valid = log::ValidateBatch(batch, kNoLimits); !valid.ok()) {
      Find(path, step.position, header.base_offset.value(),
           std::string(base::StdView(valid.message())));
    }
    return absl::OkStatus();
  }

  absl::Status CheckRun(const std::string& path, const OpenStore& store,
                        const log::StoreScanner::Step& step) {
    CAIRN_ASSIGN_OR_RETURN(const std::string body, ReadBody(*store.file, step));
    if (const auto entries = log::UnpackRun(step.header, body); !entries.ok()) {
      Find(path, step.position, step.header.base_offset.value(),
           std::string(base::StdView(entries.status().message())));
    }
    return absl::OkStatus();
  }

  env::FileSystem& fs_;
  const StoredLog& stored_;
  const JournalOverlay& journal_;
  VerifyResult& result_;
  const std::function<void(uint64_t)>& on_progress_;
  uint64_t bytes_before_ = 0;  // of the files before this one
  bool has_next_ = false;      // whether the next two are known
  Offset next_offset_;
  Index next_index_;
};

// Names the log by its newest readable header; nullopt if it has none.
std::optional<log::LogOptions> OptionsOf(env::FileSystem& fs, const StoredLog& stored) {
  for (auto segment = stored.segments.rbegin(); segment != stored.segments.rend(); ++segment) {
    const auto store = OpenStoreFile(fs, segment->path);
    if (!store.ok()) continue;  // the verifier reports it, unless it is a leftover
    log::LogOptions options;
    options.directory = stored.directory;
    options.topic_id = store->header.topic_id;
    options.partition = store->header.partition;
    return options;
  }
  return std::nullopt;
}

// Opens the log in memory, as a start would, and leaves out the files that this removes. If the log
// does not open, all its files stay, so that the verifier can describe the damage.
StoredLog WithoutLeftovers(env::FileSystem& fs, const StoredLog& stored,
                           const JournalOverlay& journal, VerifyResult& result) {
  const auto options = stored.whole ? OptionsOf(fs, stored) : std::nullopt;
  if (!options) return stored;
  const auto overlay = env::NewOverlayFileSystem(fs, stored.directory);
  log::RecoveryReport report;
  const auto opened = log::Log::Open(*overlay, env::SystemClock(), *options, report);
  if (!opened.ok()) return stored;

  StoredLog kept = stored;
  std::erase_if(kept.segments, [&](const StoredSegment& segment) {
    if (!absl::IsNotFound(overlay->Stat(segment.path).status())) return false;
    // A start replays the journal first, which may give an empty file its records.
    const auto store = OpenStoreFile(fs, segment.path, journal);
    const bool is_refilled = store.ok() && store->journaled_bytes > log::kStoreHeaderBytes &&
                             segment.base_offset >= (*opened)->end_offset();
    if (!is_refilled) result.leftovers.push_back(segment.path);
    return !is_refilled;
  });
  return kept;
}

}  // namespace

absl::Status VerifyLog(env::FileSystem& fs, const StoredLog& stored, const JournalOverlay& journal,
                       VerifyResult& result, const std::function<void(uint64_t)>& on_progress) {
  const StoredLog kept = WithoutLeftovers(fs, stored, journal, result);
  return Verifier(fs, kept, journal, result, on_progress).Run();
}

}  // namespace cairn::apps
