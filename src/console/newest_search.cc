// The part of RecordSearch that returns the newest records first.
#include <algorithm>
#include <functional>
#include <limits>
#include <map>
#include <string>
#include <utility>

#include "base/status_macros.h"
#include "console/record_search.h"
#include "log/entry.h"
#include "log/records.h"

namespace cairn::console {
namespace {

// An answer that has not advanced by its deadline gets this much more time. Otherwise the next
// request would repeat the same work.
constexpr int64_t kFirstStepNs = 4'000'000'000;
// A window stops growing at this size, because the deadline discards an unfinished window.
constexpr uint64_t kWindowBytes = 4 << 20;
constexpr size_t kWindowReadBytes = 256 << 10;

}  // namespace

size_t RecordSearch::MatchesPerPartition() const {
  return std::clamp<size_t>(4 * query_.limit / places_.size(), 1, query_.limit);
}

absl::StatusOr<RecordSearch::Backward> RecordSearch::BeginBackward(PartitionId number,
                                                                   Place& place) const {
  const auto start =
      query_.from_ms ? broker::LogPlace::Time(*query_.from_ms) : broker::LogPlace::Start();
  CAIRN_ASSIGN_OR_RETURN(const auto found, Read(place, start, 0, {.end = broker::EndIs::kKnown}));
  place.end = found.high_watermark;
  const auto earlier = query_.at.find(number);
  return Backward{
      .start = found.from,
      .scanned_from = earlier == query_.at.end() ? place.end : std::min(earlier->second, place.end),
      .window = MatchesPerPartition(),
      .matches = {},
      .oldest_ms = std::numeric_limits<int64_t>::max()};
}

absl::StatusOr<bool> RecordSearch::ScanWindow(PartitionId number, Place& place,
                                              Backward& backward) {
  const uint64_t unscanned = backward.scanned_from.value() - backward.start.value();
  Offset from = backward.scanned_from - std::min(backward.window, unscanned);
  place.next = from;
  place.end = backward.scanned_from;
  place.entries.clear();
  place.at = 0;
  std::deque<Backward::Match> matches;
  size_t held_bytes = 0;
  uint64_t read_bytes = 0;
  int64_t oldest_ms = backward.oldest_ms;
  bool dropped = false;
  std::string scratch;
  log::RecordView record;
  while (place.next < place.end) {
    CAIRN_ASSIGN_OR_RETURN(const bool in_time, Fill(place, kWindowReadBytes));
    if (!in_time) return false;
    if (place.at == place.entries.size()) break;
    const log::Entry& entry = place.entries[place.at++];
    const Offset first = std::exchange(place.next, std::max(place.next, entry.header.end_offset()));
    CAIRN_ASSIGN_OR_RETURN(const std::string_view section,
                           log::UncompressedRecords(entry, scratch));
    read_bytes += section.size();
    if (MaySkip(section, entry.header.base_timestamp_ms)) {
      oldest_ms = std::min(oldest_ms, entry.header.max_timestamp_ms);
      continue;
    }
    log::RecordsReader reader(section, entry.header.base_timestamp_ms);
    while (true) {
      CAIRN_ASSIGN_OR_RETURN(const bool more, reader.Next(record));
      const Offset offset = entry.header.base_offset + reader.offset_delta();
      if (!more || offset >= place.end) break;
      if (offset < first) continue;
      oldest_ms = std::min(oldest_ms, record.timestamp_ms);
      if (!Wants(number, record, offset)) continue;
      matches.push_back({offset, record.timestamp_ms, RowOf(number, record, offset)});
      held_bytes += matches.back().row.size();
      // The oldest matches are dropped, and found again by a later window.
      while (matches.size() > MatchesPerPartition() ||
             (matches.size() > 1 && held_bytes > kMaxFoundBytes / places_.size())) {
        held_bytes -= matches.front().row.size();
        from = matches.front().offset + 1;
        matches.pop_front();
        dropped = true;
      }
    }
  }
  place.entries.clear();
  backward.scanned_from = from;
  backward.oldest_ms = dropped ? matches.front().timestamp_ms : oldest_ms;
  backward.matches = std::move(matches);
  if (dropped) {
    backward.window = MatchesPerPartition();
  } else if (read_bytes < kWindowBytes) {
    backward.window = std::min(backward.window * 4, unscanned);
  }
  return true;
}

void RecordSearch::RunNewestFirst() {
  const int64_t soft_deadline_ns = std::exchange(deadline_ns_, deadline_ns_ + kFirstStepNs);
  std::map<PartitionId, Backward> partitions;
  std::map<PartitionId, Offset> began;
  std::multimap<int64_t, PartitionId, std::greater<>> order;
  const auto line_up = [&](PartitionId number) {
    const Backward& backward = partitions[number];
    if (backward.resume() > backward.start) order.emplace(backward.next_ms(), number);
  };
  for (auto& [number, place] : places_) {
    auto backward = BeginBackward(number, place);
    if (!backward.ok()) {
      errors_[number] = backward.status();
      continue;
    }
    ends_[number] = place.end;
    began[number] = backward->scanned_from;
    partitions[number] = *std::move(backward);
    line_up(number);
  }
  while (!order.empty() && !IsFull() && !IsLate()) {
    const PartitionId number = order.begin()->second;
    order.erase(order.begin());
    Backward& backward = partitions[number];
    bool advanced = true;
    if (!backward.matches.empty()) {
      AddRow(backward.matches.back().row);
      backward.matches.pop_back();
    } else if (const auto scanned = ScanWindow(number, places_[number], backward); !scanned.ok()) {
      errors_[number] = scanned.status();
      continue;
    } else {
      advanced = *scanned && backward.matches.empty();
    }
    if (advanced) deadline_ns_ = soft_deadline_ns;
    line_up(number);
  }
  for (const auto& [time, number] : order) {
    left_[number] = partitions[number].resume();
    unseen_ += left_[number].value() - partitions[number].start.value();
  }
  for (const auto& [number, backward] : partitions) {
    scanned_ += began[number].value() - backward.resume().value();
  }
}

}  // namespace cairn::console
