// Log: which records have expired, and their removal.
#include <algorithm>
#include <optional>
#include <vector>

#include "base/status_macros.h"
#include "env/ownership.h"
#include "log/log.h"

namespace cairn::log {

absl::Status Log::Trim(Offset offset) {
  const env::ExclusiveUse writer(this);
  CAIRN_RETURN_IF_ERROR(CheckWritable());

  const Offset last_base = active_->base_offset();
  const bool empties_last = offset > last_base && offset == active_->end_offset();
  if (!empties_last) return DeletePrefix(offset);

  // A file that cannot be removed must not keep the later ones.
  absl::Status status = MoveStart(last_base);
  if (failed_) return status;
  CAIRN_RETURN_IF_ERROR(CheckEndCommitted(*active_));
  CAIRN_RETURN_IF_ERROR(Roll());
  status.Update(MoveStart(offset));
  return status;
}

Offset Log::RollDueBefore(const RetentionPolicy& policy) const {
  const base::MutexLock lock(mutex_);
  const Segment& last = *segments_.back();
  const Offset base = last.base_offset();
  const uint64_t records = last.end_offset() - base;
  if (records == 0) return {};

  // A clock that stepped back gives a negative age, which is not old.
  const int64_t age_ms = clock_.WallMs() - last.header().created_ms;
  const bool is_old = age_ms >= options_.segment_ms || (policy.ms >= 0 && age_ms >= policy.ms);
  const uint64_t size = last.size_bytes();
  const bool is_large = size > options_.segment_bytes ||
                        (policy.bytes > 0 && size >= static_cast<uint64_t>(policy.bytes));
  // Waiting for half of the records keeps rolls rare. Deleted records are then removed before as
  // many new ones have arrived.
  const bool is_half_deleted =
      policy.deleted_before > base && policy.deleted_before - base >= records / 2;
  return is_old || is_large || is_half_deleted ? base + 1 : Offset();
}

Offset Log::RetentionStart(const RetentionPolicy& policy, Offset limit) const {
  return FindRetained(policy, limit, LastSegment::kStays);
}

Offset Log::ExpiredEnd(const RetentionPolicy& policy, Offset limit) const {
  const bool rolls = RollDueBefore(policy) != Offset();
  return FindRetained(policy, limit, rolls ? LastSegment::kMayExpire : LastSegment::kStays);
}

Offset Log::FindRetained(const RetentionPolicy& policy, Offset limit, LastSegment last) const {
  const Segments list = segments();
  const size_t candidates = last == LastSegment::kMayExpire ? list.size() : list.size() - 1;
  // The last segment may be growing, so each size is read once.
  std::vector<uint64_t> sizes;
  sizes.reserve(list.size());
  uint64_t total = last == LastSegment::kMayExpire ? kStoreHeaderBytes : 0;
  for (const auto& segment : list) {
    sizes.push_back(segment->size_bytes());
    total += sizes.back();
  }

  const std::optional<int64_t> now_ms = clock_.ExpiryMs();
  Offset start = start_offset();
  // The archived records were written before the first segment was created.
  const bool has_earlier = policy.follows_archive && list.front()->base_offset() > Offset();
  const int64_t earlier_ms = has_earlier ? list.front()->header().created_ms : INT64_MIN;
  for (size_t i = 0; i < candidates; ++i) {
    // The end is read first, so that the timestamp covers all records before it.
    const Offset end = list[i]->end_offset();
    if (end > limit) break;

    int64_t newest_ms = list[i]->max_timestamp_ms();
    // Records without timestamps were written before the next segment was created.
    const bool lacks_timestamps = newest_ms < 0 && newest_ms != INT64_MIN;
    if (lacks_timestamps) {
      newest_ms = i + 1 < list.size() ? list[i + 1]->header().created_ms : INT64_MAX;
    }

    total -= sizes[i];
    const bool is_excess = policy.bytes >= 0 && total >= static_cast<uint64_t>(policy.bytes);
    const bool is_old =
        policy.ms >= 0 && now_ms && std::max(newest_ms, earlier_ms) < *now_ms - policy.ms;
    if (!is_excess && !is_old) break;
    start = std::max(start, end);
  }
  return std::max(start, std::min(policy.deleted_before, limit));
}

}  // namespace cairn::log
