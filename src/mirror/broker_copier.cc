#include "mirror/broker_copier.h"

#include <algorithm>

#include "base/error_info.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "broker/compaction_settings.h"
#include "log/loss_gap.h"
#include "mirror/batches.h"
#include "mirror/compare.h"
#include "mirror/fetch_order.h"

namespace cairn::mirror {
namespace {

// Acknowledgements and new assignments are noticed between fetches.
constexpr int32_t kCopyWaitMs = 250;
// One response is in memory while the previous one is being stored.
constexpr int32_t kCopyFetchBytes = 4 << 20;
constexpr int32_t kMinPartitionFetchBytes = 1 << 20;
constexpr int64_t kIdlePauseMs = 20;
constexpr int64_t kFirstRetryMs = 50;
constexpr int kMaxRetryDoublings = 5;
// Limits how long the checks delay the partitions that are being copied.
constexpr size_t kMaxChecksPerRound = 1000;
// A partition spends at most a tenth of its time on comparisons for missed tombstones.
constexpr int64_t kComparePauseFactor = 9;

}  // namespace

BrokerCopier::BrokerCopier(Dependencies dependencies)
    : dependencies_(std::move(dependencies)),
      context_(dependencies_.context),
      kafka_(context_.source),
      writer_(context_.target.client()) {
  thread_.Post([this] { Run(); });
}

void BrokerCopier::Assign(std::vector<Assignment> assignments) {
  const base::MutexLock lock(mutex_);
  if (!assignments.empty()) idle_ = false;
  assigned_ = std::move(assignments);
}

void BrokerCopier::Run() {
  while (!done_ && !context_.stop().is_set()) {
    TakeAssignments();
    TakeAnswers();
    CheckCursors();
    if (!CopyOnce()) context_.stop().Pause(kIdlePauseMs);
  }
}

void BrokerCopier::TakeAssignments() {
  const base::MutexLock lock(mutex_);
  if (assigned_) {
    for (auto& [place, cursor] : cursors_) cursor.is_assigned = false;
    for (Assignment& assignment : *assigned_) {
      Cursor& cursor = cursors_[{assignment.route.topic, assignment.route.partition}];
      if (cursor.of.progress != assignment.progress || cursor.of.route != assignment.route) {
        cursor = {.in_flight = cursor.in_flight};
      }
      cursor.of = std::move(assignment);
      cursor.is_assigned = true;
      cursor.is_stopped = !cursor.of.progress->Get().stopped.ok();
    }
    assigned_.reset();
  }
  std::erase_if(cursors_, [](const auto& entry) {
    return !entry.second.is_assigned && entry.second.in_flight == 0;
  });
  idle_ = cursors_.empty();
}

void BrokerCopier::TakeAnswers() {
  for (const client::MirrorWriter::Answer& answer : writer_.TakeAnswers()) {
    Cursor& cursor = cursors_.at({answer.topic, answer.partition});
    --cursor.in_flight;
    if (!answer.status.ok()) {
      // The batches after a failed one fail, too.
      if (!cursor.position) continue;
      Fail(cursor, absl::IsInvalidArgument(answer.status)
                       ? CannotMirrorBatch(answer.offset, answer.status)
                       : answer.status);
      continue;
    }
    cursor.failures = 0;
    cursor.of.progress->Update([&answer](PartitionProgress::Values& progress) {
      progress.Advance(answer.end_offset);
      progress.records += answer.records;
      progress.bytes += answer.bytes;
    });
  }
}

void BrokerCopier::Fail(Cursor& cursor, const absl::Status& error) {
  cursor.position.reset();
  const std::string name = cursor.of.route.name();
  if (IsStopped(error)) {
    cursor.is_stopped = true;
    cursor.of.progress->Update([&](PartitionProgress::Values& values) { values.stopped = error; });
    dependencies_.notes.Always(base::StrCat(name, ": ", StateOf(error), ": ", error.message()));
  } else if (HasReason(error, base::reason::kUnexpectedOffset)) {
    dependencies_.notes.Retrying(
        name,
        absl::AbortedError(
            "the mirror partition has an unexpected end; another mirror process may be running"));
  } else if (!HasReason(error, base::reason::kNotAMirror) || cursor.failures > 0) {
    dependencies_.notes.Retrying(name, error);
  }
  cursor.retry_at_ms =
      context_.NowMs() + (kFirstRetryMs << std::min(cursor.failures, kMaxRetryDoublings));
  cursor.failures = std::min(cursor.failures + 1, kMaxRetryDoublings);
  dependencies_.on_stale();
}

void BrokerCopier::CheckEpochs(std::vector<Cursor*>& cursors) {
  std::vector<Cursor*> asked;
  std::vector<const Route*> routes;
  std::vector<int32_t> epochs;
  std::vector<uint64_t> offsets;
  std::erase_if(cursors, [&](Cursor* cursor) {
    const auto read = cursor->of.progress->Get().read;
    if (!read || read->epoch < 0 || read->epoch >= cursor->of.route.leader_epoch) return false;
    asked.push_back(cursor);
    routes.push_back(&cursor->of.route);
    epochs.push_back(read->epoch);
    offsets.push_back(read->offset);
    return true;
  });
  const auto ends = ReadEpochEnds(kafka_, routes, epochs);
  for (size_t i = 0; i < asked.size(); ++i) {
    if (!ends[i].ok()) {
      Fail(*asked[i], ends[i].status());
    } else if (*ends[i] >= 0 && std::cmp_less(*ends[i], offsets[i])) {
      Fail(*asked[i], Diverged(base::StrCat("the source was truncated to offset ", *ends[i],
                                            " after the mirror had read up to ", offsets[i])));
    } else {
      cursors.push_back(asked[i]);
    }
  }
}

void BrokerCopier::CheckCursors() {
  std::vector<Cursor*> due;
  const int64_t now_ms = context_.NowMs();
  for (auto& [place, cursor] : cursors_) {
    if (cursor.is_assigned && !cursor.is_stopped && !cursor.position && cursor.in_flight == 0 &&
        now_ms >= cursor.retry_at_ms) {
      due.push_back(&cursor);
    }
  }
  if (due.empty()) return;
  // Those that have waited longest come first, so that failing partitions starve no others.
  std::ranges::stable_sort(due, {}, &Cursor::retry_at_ms);
  due.resize(std::min(due.size(), kMaxChecksPerRound));
  CheckEpochs(due);
  std::map<const broker::TopicInfo*, std::vector<absl::StatusOr<Range>>> ranges;
  std::vector<TailQuery> queries;
  for (const Cursor* cursor : due) {
    if (context_.stop().is_set()) return;
    const broker::TopicInfo* const topic = cursor->of.topic.get();
    if (!ranges.contains(topic)) ranges[topic] = context_.target.Ranges(*topic);
    queries.push_back({.route = &cursor->of.route,
                       .topic = topic,
                       .range = ranges[topic][static_cast<size_t>(cursor->of.route.partition)]});
  }
  const auto tails = CheckTails(context_, kafka_, queries);
  for (size_t i = 0; i < due.size(); ++i) {
    if (tails[i].ok()) {
      Resume(*due[i], *tails[i]);
    } else {
      Fail(*due[i], tails[i].status());
    }
  }
}

void BrokerCopier::FindGaps(const Cursor& cursor, uint64_t from, uint64_t source_end) {
  if (log::NextLossGapEnd(Offset(from)).value() > source_end) return;
  PartitionProgress& progress = *cursor.of.progress;
  if (log::NextLossGapEnd(Offset(progress.Get().gaps_searched_to)).value() > source_end) return;

  const auto gaps = FindSourceGaps(kafka_, cursor.of.route, from, source_end);
  if (!gaps.ok()) return dependencies_.notes.Retrying("the search for offset gaps", gaps.status());
  progress.Update([&](PartitionProgress::Values& values) {
    values.gaps = base::SpansWithin(values.gaps, {0, static_cast<int64_t>(from)});
    for (const base::OffsetSpan gap : *gaps) base::AppendSpan(gap, values.gaps);
    values.gaps_searched_to = source_end;
  });
}

void BrokerCopier::Resume(Cursor& cursor, const Tail& tail) {
  FindGaps(cursor, std::max(tail.mirror.end, tail.source.start), tail.source.end);
  const int64_t now_ms = context_.NowMs();
  // An uncopied tombstone was written after the last copied record, and matters only if the source
  // removed it after the mirror topic was created.
  const int64_t wall_ms = context_.source.clock.WallMs();
  const int64_t safe_wall_ms =
      std::min(wall_ms, std::max(cursor.of.topic->created_ms, tail.last_timestamp_ms.value_or(0)));
  const uint64_t lost = tail.source.start - std::min(tail.source.start, tail.mirror.end);
  cursor.of.progress->Update([&](PartitionProgress::Values& progress) {
    if (!std::exchange(progress.is_known, true)) {
      progress.first_offset = tail.mirror.end;
      progress.first_goal = tail.source.stable_end;
      progress.tombstones_safe_at_ms = now_ms - (wall_ms - safe_wall_ms);
    }
    progress.copied_end = tail.mirror.end;
    progress.Observe({now_ms, tail.source.end});
    progress.lost_offsets += lost;
  });
  cursor.position = tail.mirror.end;
  if (lost == 0) return;
  dependencies_.notes.Always(base::StrCat(cursor.of.route.name(), ": the source deleted offsets ",
                                          tail.mirror.end, " to ", tail.source.start - 1,
                                          " before they were copied; they become a gap"));
  CoverGap(tail.mirror.end, tail.source.start,
           [&](log::StoredBatch gap) { Append(cursor, std::move(gap)); });
}

bool BrokerCopier::CopyOnce() {
  std::vector<Cursor*> ready;
  for (auto& [place, cursor] : cursors_) {
    if (cursor.is_assigned && cursor.position) ready.push_back(&cursor);
  }
  if (ready.empty()) return false;
  std::rotate(ready.begin(), ready.begin() + static_cast<ptrdiff_t>(rotation_ % ready.size()),
              ready.end());
  std::vector<const Route*> routes;
  std::vector<uint64_t> offsets;
  for (const Cursor* cursor : ready) {
    routes.push_back(&cursor->of.route);
    offsets.push_back(*cursor->position);
  }
  const uint64_t rate = dependencies_.rate.bytes_per_second();
  const auto total_bytes = static_cast<int32_t>(
      rate == 0 ? kCopyFetchBytes : std::min<uint64_t>(rate / 4 + 1, kCopyFetchBytes));
  const int32_t share = total_bytes / static_cast<int32_t>(ready.size());
  auto fetched = Fetch(kafka_, routes, offsets,
                       {kCopyWaitMs, std::max(share, kMinPartitionFetchBytes), total_bytes});
  AnnounceRecords(ready, fetched);
  const int64_t now_ms = context_.NowMs();
  uint64_t bytes = 0;
  std::vector<FetchOutcome> outcomes(ready.size(), FetchOutcome::kIdle);
  for (size_t i = 0; i < ready.size(); ++i) {
    absl::Status status = fetched[i].status();
    if (status.ok()) {
      Chunk& chunk = fetched[i]->chunk;
      if (chunk.next > offsets[i]) {
        outcomes[i] = FetchOutcome::kServed;
      } else if (std::cmp_greater(fetched[i]->high_watermark, offsets[i])) {
        outcomes[i] = FetchOutcome::kLeftOut;
      }
      FindGaps(*ready[i], offsets[i],
               static_cast<uint64_t>(std::max<int64_t>(fetched[i]->high_watermark, 0)));
      for (const log::StoredBatch& stored : chunk.batches) bytes += stored.batch.records.size();
      status = CopyChunk(*ready[i], std::move(chunk));
    }
    if (!status.ok()) {
      Fail(*ready[i], status);
    } else if (const int64_t end = fetched[i]->high_watermark; end >= 0) {
      ready[i]->of.progress->Update([&](PartitionProgress::Values& progress) {
        progress.Observe({now_ms, static_cast<uint64_t>(end)});
      });
    }
  }
  rotation_ += RotationAfter(outcomes);
  if (const int64_t pause_ms = dependencies_.rate.PauseMsAfter(bytes, now_ms); pause_ms > 0) {
    context_.stop().Pause(pause_ms);
  }
  return true;
}

// One call covers a whole backlog, so that it does not slow down the copy.
void BrokerCopier::AnnounceRecords(const std::vector<Cursor*>& cursors,
                                   std::vector<absl::StatusOr<Fetched>>& fetched) {
  bool has_new_records = false;
  for (size_t i = 0; i < cursors.size(); ++i) {
    if (!fetched[i].ok() || fetched[i]->chunk.batches.empty()) continue;
    if (std::cmp_greater(fetched[i]->chunk.next, cursors[i]->announced_end)) has_new_records = true;
  }
  if (!has_new_records || !dependencies_.before_records) return;

  const std::set<std::string> held = dependencies_.before_records();
  for (size_t i = 0; i < cursors.size(); ++i) {
    if (held.contains(cursors[i]->of.route.topic)) {
      fetched[i] = Waiting("its new records wait for a check of the topic");
    }
    if (fetched[i].ok()) cursors[i]->announced_end = fetched[i]->high_watermark;
  }
}

absl::Status BrokerCopier::CopyChunk(Cursor& cursor, Chunk chunk) {
  CAIRN_RETURN_IF_ERROR(CheckTombstones(cursor, chunk));
  if (chunk.next == *cursor.position) return absl::OkStatus();
  cursor.of.progress->Update([&chunk](PartitionProgress::Values& progress) {
    progress.read = {chunk.last_epoch, chunk.next};
  });
  const bool has_epoch = cursor.of.topic->settings.mirror->epoch != 0;
  return CoverChunk(std::move(chunk), *cursor.position,
                    has_epoch ? Codecs::kAll : Codecs::kLz4AndZstd,
                    [&](log::StoredBatch batch) { Append(cursor, std::move(batch)); });
}

// A mirror that is more than delete.retention.ms behind may never see a tombstone, and would keep
// the key forever. So before it passes compacted offsets, it compares the last values.
absl::Status BrokerCopier::CheckTombstones(Cursor& cursor, const Chunk& chunk) {
  const broker::TopicInfo& topic = *cursor.of.topic;
  if (!broker::IsCompacted(topic.settings)) return absl::OkStatus();
  const int64_t began_ms = context_.NowMs();
  if (chunk.is_compacted && began_ms - cursor.of.progress->Get().tombstones_safe_at_ms >=
                                broker::CompactionOf(topic.settings).delete_retention_ms) {
    cursor.may_lack_tombstones = true;
  }
  if (!cursor.may_lack_tombstones || began_ms < cursor.compare_at_ms) return absl::OkStatus();
  writer_.Flush();
  CAIRN_ASSIGN_OR_RETURN(const Comparison comparison,
                         ComparePartition(context_, kafka_, cursor.of.route, topic));
  if (comparison.difference) {
    return Diverged(base::StrCat(
        "the mirror was more than delete.retention.ms behind, and has missed a tombstone: ",
        comparison.difference->ToString()));
  }
  const int64_t now_ms = context_.NowMs();
  cursor.may_lack_tombstones = false;
  cursor.compare_at_ms = now_ms + kComparePauseFactor * (now_ms - began_ms);
  cursor.of.progress->Update(
      [&](PartitionProgress::Values& progress) { progress.tombstones_safe_at_ms = began_ms; });
  return absl::OkStatus();
}

void BrokerCopier::Append(Cursor& cursor, log::StoredBatch batch) {
  const broker::TopicInfo& topic = *cursor.of.topic;
  if (batch.batch.removed > 0 && !std::exchange(cursor.has_gaps, true)) {
    dependencies_.notes.Once(base::StrCat(
        topic.name, ": has offset gaps; cairn's own clients need version 0.3 or later to read it"));
  }
  cursor.position = batch.end_offset();
  ++cursor.in_flight;
  writer_.Append(topic.name, topic.id.ToString(), cursor.of.route.partition, std::move(batch));
}

}  // namespace cairn::mirror
