// Segment::Read: entries from the store file, each checked before it is handed out.
#include <algorithm>
#include <utility>

#include "absl/strings/str_format.h"
#include "base/crc32c.h"
#include "base/error_info.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "base/uninitialized.h"
#include "log/entry_run.h"
#include "log/record_time.h"
#include "log/segment.h"
#include "log/store_scanner.h"

namespace cairn::log {
namespace {

// The least that is read at once where the index does not tell how far the walk is. A shorter read
// is not worth a lookup of its end.
constexpr size_t kMinReadBytes = 32 << 10;
// The most, however much the caller would take; a larger entry is read on its own.
constexpr size_t kMaxReadBytes = 4 << 20;

// One walk from the index's answer to the last entry that fits.
class Walk {
 public:
  Walk(const Segment& segment, const env::File& file, const Segment::ReadOptions& options,
       std::vector<Entry>& entries, Damage* met)
      : segment_(segment),
        file_(file),
        options_(options),
        entries_(entries),
        met_(met),
        already_(entries.size()),
        size_(segment.size_bytes()) {}

  absl::Status Run() {
    CAIRN_RETURN_IF_ERROR(FindStart());
    while (position_ < size_) {
      CAIRN_RETURN_IF_ERROR(Fill(kEntryHeaderBytes));
      const auto header = HeaderHere();
      const bool continues = header.ok() && (!expected_ || header->index == *expected_);
      if (!continues) {
        if (Found()) return absl::OkStatus();  // the damage is for the next read
        CAIRN_RETURN_IF_ERROR(StepOverDamage());
        continue;
      }
      const bool is_run = header->kind == EntryKind::kRun;
      if (!is_run && header->end_offset() > options_.limit_offset) return absl::OkStatus();
      if (IsBefore(*header)) {
        Advance(*header);
        continue;
      }
      if (!Found() && Skips(*header)) return HoleBefore(*header);
      const size_t bytes = kEntryHeaderBytes + header->body_bytes;
      if (!is_run && taken_ + bytes > options_.max_bytes) {
        if (Found()) return absl::OkStatus();
        if (options_.first == FirstEntry::kIfFits) {
          return absl::ResourceExhaustedError("the first entry exceeds the limit of the read");
        }
      }
      CAIRN_RETURN_IF_ERROR(Fill(bytes));
      switch (is_run ? TakeRun(*header, bytes) : Take(*header, bytes)) {
        case Taken::kWhole:
          break;
        case Taken::kPart:
          return absl::OkStatus();
        case Taken::kDamaged:
          if (Found()) return absl::OkStatus();
          CAIRN_RETURN_IF_ERROR(StepOverDamage());
      }
    }
    return CheckEnd();
  }

 private:
  enum class Taken { kWhole, kPart, kDamaged };

  bool Found() const { return entries_.size() > already_; }

  // Whether the entry comes before what is asked for, or is of a kind that is not.
  bool IsBefore(const EntryHeader& header) const {
    if (options_.from_index) return header.end_index() <= *options_.from_index;
    if (header.end_offset() <= *options_.from_offset) return true;
    const bool hollow = header.hollow() || header.kind == EntryKind::kRun;
    return hollow ? !options_.hollow : header.kind != EntryKind::kBatch;
  }

  // Whether something asked for should have come before the entry.
  bool IsBeyond(const EntryHeader& header) const {
    if (options_.from_index) return header.index > *options_.from_index;
    return header.base_offset > *options_.from_offset;
  }

  // The same, unless all that came before it was seen: then it had no record that is asked for.
  bool Skips(const EntryHeader& header) const {
    return IsBeyond(header) && !(options_.from_offset && walked_ == header.base_offset);
  }

  // The place that the index names, if the store confirms it; otherwise the beginning, which costs
  // a longer walk and is as right.
  absl::Status FindStart() {
    position_ = kStoreHeaderBytes;
    const SparseIndex& index = segment_.index();
    const auto floor = options_.from_index
                           ? index.FloorIndex(*options_.from_index, options_.index_cache)
                           : index.FloorOffset(*options_.from_offset, options_.index_cache);
    if (!floor || floor->position >= size_) return absl::OkStatus();
    position_ = floor->position;
    indexed_at_ = position_;
    CAIRN_RETURN_IF_ERROR(Fill(kEntryHeaderBytes));
    const auto header = HeaderHere();
    if (!header.ok() || header->index != floor->index) position_ = kStoreHeaderBytes;
    return absl::OkStatus();
  }

  // Makes the bytes [position_, position_ + bytes) available in the buffer, or fewer at the end of
  // the store.
  absl::Status Fill(size_t bytes) {
    const uint64_t wanted = std::min<uint64_t>(bytes, size_ - position_);
    if (buffer_ && position_ >= buffer_at_ && position_ + wanted <= buffer_at_ + buffer_->size()) {
      return absl::OkStatus();
    }
    const uint64_t end = std::max(position_ + bytes, PlannedEnd()) + kEntryHeaderBytes;
    buffer_ = std::make_shared<std::string>(
        base::UninitializedString(static_cast<size_t>(std::min(end, size_) - position_)));
    buffer_at_ = position_;
    const std::span<char> into(*buffer_);
    const auto got =
        options_.uncached ? file_.ReadUncachedAt(position_, into) : file_.ReadAt(position_, into);
    buffer_->resize(got.value_or(0));
    return got.status();
  }

  // The end of the entries that the read may still take.
  uint64_t PlannedEnd() const {
    const size_t room =
        std::min(options_.max_bytes - std::min(options_.max_bytes, taken_), kMaxReadBytes);
    const uint64_t end = position_ + room + (Found() ? 0 : kIndexIntervalBytes);
    const bool is_near_index = indexed_at_ && position_ < *indexed_at_ + kIndexIntervalBytes;
    if (!Found() && !is_near_index) return std::max(end, position_ + kMinReadBytes);
    if (end >= size_ || room < kMinReadBytes) return end;
    // An entry that ends more than an interval after the last indexed one before `end` also ends
    // after `end`. Large batches would otherwise be read in part, and discarded.
    const auto last = segment_.index().FloorPosition(end, options_.index_cache);
    if (!last || last->position < position_) return end;
    return std::min<uint64_t>(end, last->position + kIndexIntervalBytes);
  }

  std::string_view Here() const {
    return std::string_view(*buffer_).substr(static_cast<size_t>(position_ - buffer_at_));
  }

  absl::StatusOr<EntryHeader> HeaderHere() const {
    const std::string_view bytes = Here();
    if (bytes.size() < kEntryHeaderBytes) return absl::DataLossError("entry header is truncated");
    return DecodeEntryHeader(bytes, segment_.header().SeedAt(position_));
  }

  void Advance(const EntryHeader& header) {
    position_ += kEntryHeaderBytes + header.body_bytes;
    expected_ = header.end_index();
    walked_ = header.end_offset();
  }

  // The body of the entry at the position, if it is whole.
  std::optional<Entry> EntryHere(const EntryHeader& header, size_t bytes) const {
    if (Here().size() < bytes) return std::nullopt;
    Entry entry;
    entry.header = header;
    entry.buffer = buffer_;
    entry.body_position = static_cast<size_t>(position_ - buffer_at_) + kEntryHeaderBytes;
    if (base::Crc32c(entry.body()) != header.body_crc) return std::nullopt;
    return entry;
  }

  Taken Take(const EntryHeader& header, size_t bytes) {
    auto entry = EntryHere(header, bytes);
    if (!entry) return Taken::kDamaged;
    Advance(header);
    // Of a batch that holds the offset, compaction may have left only earlier records.
    if (options_.from_offset && !options_.hollow &&
        !HoldsRecordFrom(*entry, *options_.from_offset)) {
      return Taken::kWhole;
    }
    entries_.push_back(*std::move(entry));
    taken_ += bytes;
    return Taken::kWhole;
  }

  // The entries that the run at the position stands for, as far as they are asked for.
  Taken TakeRun(const EntryHeader& run, size_t bytes) {
    const auto entry = EntryHere(run, bytes);
    if (!entry) return Taken::kDamaged;
    const auto headers = UnpackRun(run, entry->body());
    if (!headers.ok()) return Taken::kDamaged;
    for (const EntryHeader& header : *headers) {
      if (header.end_offset() > options_.limit_offset) return Taken::kPart;
      if (IsBefore(header)) continue;
      if (Found() && taken_ + kEntryHeaderBytes > options_.max_bytes) return Taken::kPart;
      entries_.push_back(Bodiless(header));
      taken_ += kEntryHeaderBytes;
    }
    Advance(run);
    return Taken::kWhole;
  }

  // At the end of the file: whether it has all that it should.
  absl::Status CheckEnd() const {
    if (Found() || !options_.from_offset) return absl::OkStatus();
    const Offset end = std::min(segment_.end_offset(), options_.limit_offset);
    const Offset seen = walked_.value_or(segment_.base_offset());
    if (*options_.from_offset >= end || seen >= end) return absl::OkStatus();
    return Lost({segment_.path(), size_, size_, std::max(*options_.from_offset, seen),
                 segment_.end_offset(), "the records are missing"});
  }

  absl::Status HoleBefore(const EntryHeader& header) const {
    return Lost({segment_.path(), position_, position_,
                 options_.from_offset.value_or(header.base_offset), header.base_offset,
                 base::StrCat("index ", header.index.value(), " is not what follows"),
                 options_.from_index.value_or(Index()), header.index});
  }

  // For Log::TermStartAt: the intact header of a corrupt entry still proves its term.
  static absl::Status WithTerm(const absl::Status& lost, Term term) {
    auto info = base::GetErrorInfo(lost);
    if (!info) return lost;
    info->metadata["term"] = base::StrCat(term.value());
    return base::WithErrorInfo(lost, *info);
  }

  absl::Status Lost(const Damage& damage) const {
    if (met_ != nullptr) *met_ = damage;
    return DamageError(damage);
  }

  // Something at the position is damaged. Fails when it may hide what is asked for; otherwise goes
  // on behind.
  absl::Status StepOverDamage() {
    StoreScanner scanner(file_, segment_.header(), position_, size_, StoreScanner::Tail::kEntries);
    CAIRN_ASSIGN_OR_RETURN(const StoreScanner::Step bad, scanner.Next());
    if (bad.kind != StoreScanner::Kind::kDamage) return HoleBefore(bad.header);
    Damage damage{segment_.path(),       position_,
                  bad.next_position,     options_.from_offset.value_or(segment_.base_offset()),
                  segment_.end_offset(), std::string(bad.damage.message())};
    bool hides = true;
    if (bad.header_intact) {
      hides = !IsBefore(bad.header);
      damage.first_offset = bad.header.base_offset;
      damage.end_offset = bad.header.end_offset();
      damage.first_index = bad.header.index;
      damage.end_index = bad.header.end_index();
    } else {
      // The range ends where the next intact header begins; what that says tells what was lost.
      char bytes[kEntryHeaderBytes];
      CAIRN_ASSIGN_OR_RETURN(const size_t got, file_.ReadAt(bad.next_position, bytes));
      if (bad.next_position < size_ && got == kEntryHeaderBytes) {
        const auto next =
            DecodeEntryHeader({bytes, got}, segment_.header().SeedAt(bad.next_position));
        hides = !next.ok() || IsBeyond(*next);
        if (next.ok()) {
          damage.end_offset = next->base_offset;
          damage.first_index = options_.from_index.value_or(Index());
          damage.end_index = next->index;
        }
      }
    }
    const bool is_asked_for = bad.header_intact && options_.from_index == damage.first_index &&
                              damage.end_index == damage.first_index + 1;
    if (hides) return is_asked_for ? WithTerm(Lost(damage), bad.header.term) : Lost(damage);
    position_ = bad.next_position;
    expected_.reset();
    walked_.reset();
    return absl::OkStatus();
  }

  const Segment& segment_;
  const env::File& file_;
  const Segment::ReadOptions& options_;
  std::vector<Entry>& entries_;
  Damage* const met_;
  const size_t already_;
  const uint64_t size_;
  uint64_t position_ = 0;
  std::optional<uint64_t> indexed_at_;  // where the index has the walk begin
  size_t taken_ = 0;
  std::optional<Index> expected_;  // index of the next entry, once one was seen
  std::optional<Offset> walked_;   // where that one begins
  std::shared_ptr<std::string> buffer_;
  uint64_t buffer_at_ = 0;
};

}  // namespace

absl::Status Segment::Read(const ReadOptions& options, std::vector<Entry>& entries,
                           Damage* damage) const {
  return Walk(*this, *store_, options, entries, damage).Run();
}

}  // namespace cairn::log
