#include "cluster/loss/gap_recorder.h"

#include <algorithm>
#include <utility>

#include "base/status_macros.h"
#include "cluster/plan/commands/features.h"
#include "consensus/raft/raft_replica.h"
#include "log/loss_gap.h"

namespace cairn::cluster {
namespace {

// GapWriter reports a new gap at once, so this is only the pace of retries and of older gaps.
constexpr int64_t kGapSearchNs = 10'000'000'000;

// Bounds the search through a compacted log, whose empty batches look like markers.
constexpr uint64_t kMaxMarkersInGap = 4'096;

absl::StatusOr<log::EntryHeader> BatchAt(const log::Log& log, Offset offset) {
  CAIRN_ASSIGN_OR_RETURN(const auto batches, log.ReadAllBatches(offset, log.end_offset(), 1));
  if (batches.empty()) return absl::OutOfRangeError("the log has no batch there");
  return batches.front().header;
}

// The start of the gap that ends at `end`, or `end` if there is none.
absl::StatusOr<Offset> FindGapStart(const log::Log& log, Offset end) {
  CAIRN_ASSIGN_OR_RETURN(log::EntryHeader batch, BatchAt(log, end - 1));
  if (!batch.hollow() || batch.end_offset() != end) return end;

  // The markers of the transactions that the loss has settled lie within the gap.
  Offset first = log::IsLossGap(batch) ? batch.base_offset : end;
  while (batch.base_offset > log.start_offset()) {
    CAIRN_ASSIGN_OR_RETURN(batch, BatchAt(log, batch.base_offset - 1));
    const bool is_marker = batch.is_marker() || (batch.hollow() && batch.record_count == 1);
    if (log::IsLossGap(batch)) {
      first = batch.base_offset;
    } else if (!is_marker || first == end || first - batch.base_offset > kMaxMarkersInGap) {
      break;
    }
  }
  return first;
}

Offset LastMultiple(Offset offset) {
  return Offset(offset.value() / log::kLossGapOffsets * log::kLossGapOffsets);
}

}  // namespace

absl::StatusOr<base::OffsetSpans> FindLossGaps(const log::Log& log, Offset from, Offset to) {
  base::OffsetSpans gaps;
  for (Offset end = log::NextLossGapEnd(std::max(from, log.start_offset())); end <= to;
       end = log::NextLossGapEnd(end)) {
    CAIRN_ASSIGN_OR_RETURN(const Offset first, FindGapStart(log, end));
    base::AppendSpan({static_cast<int64_t>(first.value()), static_cast<int64_t>(end.value())},
                     gaps);
  }
  return gaps;
}

void GapRecorder::Start() {
  core_.scope.Every(kGapSearchNs, [this] {
    if (!core_.CheckMember().ok()) return true;
    std::erase_if(examined_,
                  [this](const auto& one) { return core_.host->Find(one.first) == nullptr; });
    for (const auto& hosted : core_.host->All()) {
      const bool may_have_gap = hosted->partition != nullptr &&
                                hosted->partition->high_watermark().value() >= log::kLossGapOffsets;
      if (may_have_gap) Examine(hosted->spec.group);
    }
    return true;
  });
}

void GapRecorder::Examine(GroupId group) {
  const auto hosted = core_.host->Find(group);
  if (hosted == nullptr || hosted->replica == nullptr || !hosted->serves()) return;
  const auto log = hosted->replica->log();
  const Offset to = LastMultiple(hosted->partition->high_watermark());
  if (log == nullptr || !Has(core_.metadata()->metadata, feature::kRecordedGaps)) return;
  const Offset from = std::exchange(examined_[group], to);
  if (to <= from) return;

  auto then = core_.scope.Bind([this, group, from](const absl::StatusOr<base::OffsetSpans>& gaps) {
    // The log's readers report its damage. The next round tries again.
    if (!gaps.ok()) {
      examined_[group] = from;
      return;
    }
    Record(group, from, *gaps);
  });
  const broker::ShardExecutors& shard = core_.host->executors(group);
  env::Executor& reader = shard.reader != nullptr ? *shard.reader : *shard.disk;
  reader.Post(
      [log, from, to, found = std::move(then)]() mutable { found(FindLossGaps(*log, from, to)); });
}

void GapRecorder::Record(GroupId group, Offset examined, const base::OffsetSpans& gaps) {
  const auto view = core_.metadata();
  const PartitionInfo* const partition = view->metadata.FindPartition(group);
  for (const base::OffsetSpan gap : gaps) {
    if (partition == nullptr || base::Covers(partition->gaps, gap)) continue;
    commands_.Run(
        RecordGap{TopicOf(group), PartitionOf(group), gap.first, gap.end},
        core_.scope.Bind([this, group, examined](const absl::StatusOr<CommandResult>& result) {
          if (!result.ok()) examined_[group] = examined;  // the next round tries again
        }));
  }
}

}  // namespace cairn::cluster
