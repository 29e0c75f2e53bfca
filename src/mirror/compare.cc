#include "mirror/compare.h"

#include <algorithm>
#include <array>
#include <string_view>
#include <utility>

#include "absl/container/flat_hash_map.h"
#include "base/crc32c.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "mirror/source/source_logs.h"

namespace cairn::mirror {
namespace {

enum Side : uint8_t { kSourceSide, kMirrorSide };

constexpr uint64_t kOffsetsPerProgressCall = 4096;

std::string OnlyIn(Side side) {
  return side == kSourceSide ? "the source has a record that the mirror lacks"
                             : "the mirror has a record that the source lacks";
}

// Returns "" if the records are equal.
std::string_view DifferentField(const log::RecordView& a, const log::RecordView& b,
                                bool has_own_time) {
  if (a.key != b.key) return "the keys differ";
  if (a.value != b.value) return "the values differ";
  if (a.headers != b.headers) return "the headers differ";
  return a.timestamp_ms != b.timestamp_ms && !has_own_time ? "the timestamps differ" : "";
}

// The offset of each key's last value on both sides.
class LastValues {
 public:
  void Add(Side side, const RecordCursor& cursor) {
    // Compaction may drop records without a key.
    if (!cursor.record().key) return;
    last_[HashOf(*cursor.record().key)][side] = cursor.record().value ? cursor.offset() + 1 : 0;
  }

  // Keeps only the keys whose last values differ.
  void DropEqual() {
    absl::erase_if(last_, [](const auto& key) { return key.second[0] == key.second[1]; });
  }

  // A key that was written again after the compared range may have been compacted within it.
  absl::Status DropRewritten(const ComparedLog& log, uint64_t from) {
    if (last_.empty()) return absl::OkStatus();
    CAIRN_ASSIGN_OR_RETURN(const Range now, log.range());
    RecordCursor cursor(log.read, {from, now.end});
    while (true) {
      CAIRN_ASSIGN_OR_RETURN(const bool more, cursor.Next());
      if (!more) return absl::OkStatus();
      if (cursor.record().key) last_.erase(HashOf(*cursor.record().key));
    }
  }

  std::optional<Difference> FirstDifference() const {
    std::optional<Difference> first;
    for (const auto& [key, ends] : last_) {
      const Side later = ends[kSourceSide] > ends[kMirrorSide] ? kSourceSide : kMirrorSide;
      if (first && first->offset < ends[later]) continue;
      first = Difference{ends[later] - 1,
                         base::StrCat("the ", later == kSourceSide ? "source" : "mirror",
                                      " has the last value of a key that is deleted, missing or "
                                      "older on the other side")};
    }
    return first;
  }

 private:
  using KeyHash = std::pair<uint64_t, uint32_t>;

  static KeyHash HashOf(std::string_view key) {
    return {std::hash<std::string_view>()(key), base::Crc32c(key)};
  }

  // By side: the value's offset + 1, or 0 if the key is absent or deleted.
  absl::flat_hash_map<KeyHash, std::array<uint64_t, 2>> last_;
};

}  // namespace

std::string Difference::ToString() const { return base::StrCat("at offset ", offset, ", ", what); }

absl::StatusOr<Comparison> CompareLogs(const ComparedLog& source, const ComparedLog& mirror,
                                       Equality equality,
                                       const std::function<void(uint64_t)>& on_progress) {
  CAIRN_ASSIGN_OR_RETURN(const Range mirror_range, mirror.range());
  CAIRN_ASSIGN_OR_RETURN(const Range source_range, source.range());
  const uint64_t start = std::max(source_range.start, mirror_range.start);
  Comparison result{
      .range = {start, std::max(start, std::min(source_range.end, mirror_range.end))}};
  std::array<RecordCursor, 2> cursors = {RecordCursor(source.read, result.range),
                                         RecordCursor(mirror.read, result.range)};
  std::array<bool, 2> at_offset = {true, true};  // which cursors stood at the last offset
  std::array<bool, 2> has_record = {};
  LastValues last_values;
  for (uint64_t reported = start;;) {
    uint64_t offset = result.range.end;
    for (const Side side : {kSourceSide, kMirrorSide}) {
      if (at_offset[side]) {
        CAIRN_ASSIGN_OR_RETURN(has_record[side], cursors[side].Next());
      }
      if (has_record[side]) offset = std::min(offset, cursors[side].offset());
    }
    const bool at_end = offset == result.range.end;
    if (on_progress && (at_end || offset - reported >= kOffsetsPerProgressCall)) {
      on_progress(offset - std::exchange(reported, offset));
    }
    if (at_end) break;
    for (const Side side : {kSourceSide, kMirrorSide}) {
      at_offset[side] = has_record[side] && cursors[side].offset() == offset;
      if (at_offset[side] && equality == Equality::kLastValues)
        last_values.Add(side, cursors[side]);
    }
    if (at_offset[kSourceSide] && at_offset[kMirrorSide]) {
      const bool has_own_time =
          offset >= mirror.copied_from && cursors[kSourceSide].has_append_time();
      const std::string_view field =
          DifferentField(cursors[0].record(), cursors[1].record(), has_own_time);
      if (!field.empty()) result.difference = Difference{offset, std::string(field)};
      if (field.empty()) ++result.records;
    } else if (equality == Equality::kAllRecords) {
      result.difference =
          Difference{offset, OnlyIn(at_offset[kSourceSide] ? kSourceSide : kMirrorSide)};
    }
    if (result.difference) return result;
  }
  last_values.DropEqual();
  CAIRN_RETURN_IF_ERROR(last_values.DropRewritten(source, result.range.end));
  CAIRN_RETURN_IF_ERROR(last_values.DropRewritten(mirror, result.range.end));
  result.difference = last_values.FirstDifference();
  return result;
}

absl::StatusOr<Comparison> ComparePartition(const Context& context, KafkaClient& kafka,
                                            const Route& route, const broker::TopicInfo& topic,
                                            const std::function<void(uint64_t)>& on_progress) {
  const ComparedLog source{.read = SourceReader(kafka, route),
                           .range = [&]() -> absl::StatusOr<Range> {
                             const auto ranges = ReadSourceRanges(kafka, {&route});
                             if (!ranges[0].ok()) return ranges[0].status();
                             return Range{ranges[0]->start, ranges[0]->stable_end};
                           }};
  return CompareWithMirror(context, source, topic, route.partition, on_progress);
}

absl::StatusOr<Comparison> CompareWithMirror(const Context& context, const ComparedLog& source,
                                             const broker::TopicInfo& topic, int32_t partition,
                                             const std::function<void(uint64_t)>& on_progress) {
  const auto index = static_cast<size_t>(partition);
  ComparedLog mirror{.read = TargetReader(context.target, topic, partition),
                     .range = [&] { return context.target.Ranges(topic)[index]; }};
  if (const auto& mark = topic.settings.mirror; mark && mark->is_promoted()) {
    mirror.copied_from = index < mark->promoted_ends.size() ? mark->promoted_ends[index] : 0;
  }
  return CompareLogs(
      source, mirror,
      broker::IsCompacted(topic.settings) ? Equality::kLastValues : Equality::kAllRecords,
      on_progress);
}

}  // namespace cairn::mirror
