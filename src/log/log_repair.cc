// The half of Log that notes damage, and adopts the files of a repair or a cleaning.
#include <algorithm>
#include <utility>

#include "base/status_macros.h"
#include "base/strings.h"
#include "env/files.h"
#include "env/ownership.h"
#include "log/log.h"

namespace cairn::log {

void Log::NoteDamage(const Segment& segment, const Damage& damage) const {
  base::MutexLock lock(mutex_);
  // A reader may still hold a segment that was deleted or repaired since.
  const bool is_part = std::any_of(segments_.begin(), segments_.end(),
                                   [&](const auto& one) { return one.get() == &segment; });
  // One damage for each file is enough: a repair reads the whole file.
  const bool known = std::any_of(damages_.begin(), damages_.end(),
                                 [&](const Damage& one) { return one.file == segment.path(); });
  if (!is_part || known) return;
  segment.NoteDamaged();
  const auto behind = std::find_if(damages_.begin(), damages_.end(), [&](const Damage& one) {
    return one.first_offset > damage.first_offset;
  });
  damages_.insert(behind, damage);
  damaged_.store(true, std::memory_order_release);
  if (options().damage_counter != nullptr) ++*options().damage_counter;
}

void Log::ForgetOldDamages() {
  const Segments list = segments();
  base::MutexLock lock(mutex_);
  std::erase_if(damages_, [&](const Damage& damage) {
    if (damage.file == options_.directory) return damage.end_offset <= start_.offset;
    if (damage.first_index.value() > 0 && damage.first_index >= active_->end_index()) return true;
    return std::none_of(list.begin(), list.end(),
                        [&](const auto& segment) { return segment->path() == damage.file; });
  });
  damaged_.store(!damages_.empty(), std::memory_order_release);
}

absl::StatusOr<std::optional<RepairTarget>> Log::PrepareRepair() {
  const env::ExclusiveUse writer(this);
  CAIRN_RETURN_IF_ERROR(CheckWritable());
  const std::vector<Damage> known = damages();
  if (known.empty()) return std::nullopt;
  // The journal restores nothing into a repaired file.
  CAIRN_RETURN_IF_ERROR(Sync());
  // A repaired file no longer says which other files it has replaced.
  CAIRN_RETURN_IF_ERROR(RemoveVictims());
  const auto is_damaged = [&](const std::shared_ptr<Segment>& segment) {
    return std::any_of(known.begin(), known.end(),
                       [&](const Damage& damage) { return damage.file == segment->path(); });
  };
  Segments list = segments();
  const auto found = std::find_if(list.begin(), list.end(), is_damaged);
  if (found == list.end()) {
    return absl::UnimplementedError(
        base::StrCat("cannot create a segment to replace the lost data: ", Describe(known[0])));
  }
  const std::shared_ptr<Segment> segment = *found;
  // Roll, so that the log goes on behind the damaged segment. Not for a segment without records,
  // whose successor would get its name. Not for a segment whose last entry is lost, because the
  // successor needs that entry's term.
  if (segment == active_ && !segment->damaged_tail() &&
      segment->end_offset() > segment->base_offset()) {
    CAIRN_RETURN_IF_ERROR(Roll());
    list = segments();
  }
  RepairTarget target;
  target.directory = options_.directory;
  target.segment = segment;
  target.header = segment->header();
  target.header.cleaned_end = {};  // the files that it replaced are gone, and it may become several
  target.end_index = segment->end_index();
  target.end_offset = segment->end_offset();
  target.segment_bytes = options_.segment_bytes;
  target.is_last = segment == active_;
  const auto at = static_cast<size_t>(std::find(list.begin(), list.end(), segment) - list.begin());
  // A lost header has term 0, which is valid only before the log's very first entry.
  const StoreHeader& header = segment->header();
  if (header.base_term.value() > 0 || header.base_index == Index(1)) {
    target.term_before = header.base_term;
  } else if (at > 0) {
    target.term_before = list[at - 1]->last_term();
  }
  if (!target.is_last && list[at + 1]->header().base_term.value() > 0) {
    target.last_term = list[at + 1]->header().base_term;
  }
  return target;
}

// Move the store first: an index with a close mark would vouch for the damaged store.
absl::Status Log::MoveIn(const std::string& from, const Segment& made) {
  for (const std::string& name :
       {StoreFileName(made.base_offset()), IndexFileName(made.base_offset())}) {
    CAIRN_RETURN_IF_ERROR(
        fs_.Rename(env::JoinPath(from, name), env::JoinPath(options_.directory, name)));
    CAIRN_RETURN_IF_ERROR(fs_.SyncDir(options_.directory));
  }
  return absl::OkStatus();
}

absl::Status Log::AdoptRepair(const SegmentRepair& repair) {
  const env::ExclusiveUse writer(this);
  CAIRN_RETURN_IF_ERROR(CheckWritable());
  const RepairTarget& target = repair.target();
  Segments list = segments();
  const auto found = std::find(list.begin(), list.end(), target.segment);
  if (found == list.end() || target.segment->end_index() != target.end_index ||
      target.segment->end_offset() != target.end_offset ||
      (target.segment == active_) != target.is_last) {
    return absl::AbortedError("the log changed during repair");
  }
  const auto at = static_cast<size_t>(found - list.begin());
  const std::string path = target.segment->path();
  const bool moves = target.header.base_offset != target.segment->base_offset();
  if (moves && (at > 0 || target.header.base_offset > start_.offset)) {
    return absl::AbortedError("the log does not begin where its first segment would");
  }
  Segments fresh;
  if (!repair.intact()) {
    repairs_.fetch_add(1, std::memory_order_release);
    // Move from the last file to the first. Until the first file is replaced, the damaged file
    // stands for all, and the later files begin where its own entries end.
    std::optional<Segment::OpenOptions::End> next;
    if (!target.is_last) next = {target.end_offset, target.end_index};
    for (size_t i = repair.made().size(); i-- > 0;) {
      const Segment& made = *repair.made()[i];
      CAIRN_RETURN_IF_ERROR(MoveIn(repair.made_directory(), made));
      RecoveryReport report;
      CAIRN_ASSIGN_OR_RETURN(auto segment,
                             Segment::Open(fs_, {options_.directory, made.header(), next}, report));
      if (!report.damages.empty()) return DamageError(report.damages.front());
      next = {segment->base_offset(), segment->base_index()};
      fresh.insert(fresh.begin(), std::move(segment));
    }
  }
  {
    base::MutexLock lock(mutex_);
    if (!fresh.empty()) {
      const auto place = segments_.begin() + static_cast<std::ptrdiff_t>(at);
      segments_.insert(segments_.erase(place), fresh.begin(), fresh.end());
    }
    std::erase_if(damages_, [&](const Damage& damage) { return damage.file == path; });
    damaged_.store(!damages_.empty(), std::memory_order_release);
  }
  if (target.is_last && !fresh.empty()) active_ = fresh.back();
  PublishBounds();
  if (!moves) return absl::OkStatus();
  // Wholly before the start by now: the next opening would remove it, too.
  CAIRN_RETURN_IF_ERROR(RemoveSegmentFiles(target.segment->base_offset()));
  return fs_.SyncDir(options_.directory);
}

// Replaces the files of the first source, and opens the result. `next` follows the last source.
absl::StatusOr<std::shared_ptr<Segment>> Log::MoveInCleaned(const CleanedFile& cleaned,
                                                            const Segment& next) {
  // The old index would vouch for the old store.
  const std::string index = IndexFileName(cleaned.made->base_offset());
  const absl::Status removed = fs_.RemoveFile(env::JoinPath(options_.directory, index));
  if (!removed.ok() && !absl::IsNotFound(removed)) return removed;
  CAIRN_RETURN_IF_ERROR(fs_.SyncDir(options_.directory));
  CAIRN_RETURN_IF_ERROR(MoveIn(cleaned.directory, *cleaned.made));
  RecoveryReport report;
  CAIRN_ASSIGN_OR_RETURN(
      auto segment,
      Segment::Open(fs_,
                    {options_.directory, cleaned.made->header(),
                     Segment::OpenOptions::End{next.base_offset(), next.base_index()}},
                    report));
  if (!report.damages.empty()) return DamageError(report.damages.front());
  return segment;
}

absl::Status Log::AdoptCleaned(const CleanedFile& cleaned) {
  const env::ExclusiveUse writer(this);
  CAIRN_RETURN_IF_ERROR(CheckWritable());
  Segments list = segments();
  const auto first = std::find(list.begin(), list.end(), cleaned.sources.front());
  const auto count = static_cast<std::ptrdiff_t>(cleaned.sources.size());
  const bool unchanged =
      list.end() - first > count &&  // the last segment is written to
      std::equal(cleaned.sources.begin(), cleaned.sources.end(), first) &&
      std::none_of(first, first + count, [](const auto& segment) { return segment->damaged(); });
  if (!unchanged) return absl::AbortedError("the log changed during compaction");
  auto segment = MoveInCleaned(cleaned, **(first + count));
  // After an error, the segments in memory may not match the disk.
  CAIRN_RETURN_IF_ERROR(FailUnlessOk(segment.status()));
  list.insert(list.erase(first, first + count), *std::move(segment));
  Publish(std::move(list));
  for (size_t i = 1; i < cleaned.sources.size(); ++i) {
    victims_.push_back(cleaned.sources[i]->base_offset());
  }
  return RemoveVictims();
}

absl::Status Log::SealBefore(Offset offset) {
  const env::ExclusiveUse writer(this);
  CAIRN_RETURN_IF_ERROR(CheckWritable());
  const bool holds =
      active_->base_offset() < offset && active_->end_offset() > active_->base_offset();
  return holds ? Roll() : absl::OkStatus();
}

void Log::ForgetCached(Offset offset) {
  const env::ExclusiveUse writer(this);
  if (options_.tail_cache != nullptr) options_.tail_cache->ForgetBefore(cache_id_, offset);
}

}  // namespace cairn::log
