#include "mirror/back/back_copier.h"

#include <algorithm>
#include <utility>

#include "absl/strings/numbers.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "mirror/source/source_gaps.h"
#include "mirror/tail_check.h"
#include "mirror/topic_selection.h"

namespace cairn::mirror {
namespace {

// One request per topic must stay well below a broker's socket.request.max.bytes.
constexpr size_t kBackRequestBytes = 16 << 20;
// What all partitions together read ahead, and the bounds for each one.
constexpr size_t kReadAheadBytes = 128 << 20;
constexpr size_t kMinReadAheadBytes = 16 << 10;
constexpr size_t kMaxReadAheadBytes = 1 << 20;
constexpr size_t kKafkaMaxMessageBytes = 1'048'588;
constexpr int64_t kPartitionCountIntervalMs = 5'000;
// A transaction that ends within this time is not worth a line in the log.
constexpr int64_t kUsualTransactionMs = 1'000;

}  // namespace

BackCopier::BackCopier(const Context& context, const std::vector<broker::TopicInfo>& topics,
                       uint64_t max_gap)
    : context_(context),
      notes_(context),
      kafka_(context.source),
      groups_here_(TargetGroups(context.target)),
      groups_there_(SourceGroups(kafka_, PendingCommits::kIgnore)),
      groups_(*groups_there_, *groups_here_, Direction::kBack, context.source.clock),
      groups_due_ms_(context.NowMs() + GroupSync::kIntervalMs),
      groups_synced_ms_(context.NowMs()) {
  size_t partitions = 1;
  for (const broker::TopicInfo& topic : topics)
    partitions += static_cast<size_t>(topic.partition_count);
  const size_t share =
      std::clamp(kReadAheadBytes / partitions, kMinReadAheadBytes, kMaxReadAheadBytes);
  for (const broker::TopicInfo& topic : topics) {
    topics_.emplace(topic.name, Topic{.info = topic,
                                      .gaps = GapWriter(kafka_, topic.name),
                                      .max_gap = max_gap,
                                      .format = {.read_ahead_bytes = share}});
  }
}

absl::Status BackCopier::Start() { return ReadMetadata(kafka_, {topics_.begin()->first}).status(); }

absl::Status BackCopier::Prepare(Topic& topic) {
  const std::string name = topic.info.name;
  CAIRN_ASSIGN_OR_RETURN(SourceTopic source, ReadSourceTopic(kafka_, topic.info));
  CAIRN_ASSIGN_OR_RETURN(Configs configs, ReadConfigs(kafka_, {name}).at(name));
  size_t limit = 0;
  const bool has_limit = absl::SimpleAtoi(configs["max.message.bytes"], &limit);
  topic.format.max_message_bytes = has_limit ? limit : kKafkaMaxMessageBytes;
  const bool expires = configs["cleanup.policy"].find("delete") != std::string::npos;
  if (!expires || !absl::SimpleAtoi(configs["retention.ms"], &topic.retention_ms))
    topic.retention_ms = -1;
  topic.has_append_time = configs["message.timestamp.type"] == "LogAppendTime";
  if (topic.has_append_time) {
    notes_.Once(base::StrCat(name, ": the source has LogAppendTime, and replaces the timestamps"));
  }
  if (topic.info.settings.mirror->back_producer_id < 0) {
    broker::TopicMirror mirror = *topic.info.settings.mirror;
    CAIRN_ASSIGN_OR_RETURN(mirror.back_producer_id, NewProducerId(kafka_));
    // The result has the id of a concurrent run, if that was faster.
    CAIRN_ASSIGN_OR_RETURN(topic.info, context_.target.AlterTopic(name, {.mirror = mirror}));
  }
  topic.format.producer_id = topic.info.settings.mirror->back_producer_id;
  if (std::cmp_less(source.partitions.size(), topic.info.partition_count)) {
    const std::string why = base::StrCat("the topic has ", topic.info.partition_count,
                                         " partitions; add the missing ones to the source topic");
    // A running copy waits, because the operator changes one cluster after the other.
    return topic.partitions.empty() ? Stopped(why) : Waiting(why);
  }
  topic.partitions.resize(static_cast<size_t>(topic.info.partition_count),
                          {.complete_at_ms = context_.NowMs(), .seen_at_ms = context_.NowMs()});
  topic.source = std::move(source);
  return absl::OkStatus();
}

void BackCopier::Fail(Topic& topic, const Route& route, const absl::Status& error) {
  Partition& partition = topic.partitions[static_cast<size_t>(route.partition)];
  topic.has_failed = true;
  partition.is_located = false;
  if (!IsStopped(error)) return notes_.Retrying(route.name(), error);
  partition.stopped = About(route.name(), error);
  notes_.Always(base::StrCat(route.name(), ": stopped: ", error.message()));
}

absl::Status BackCopier::Locate(Topic& topic, const Route& route, const Range& here,
                                const SourceRange& there) {
  Partition& partition = topic.partitions[static_cast<size_t>(route.partition)];
  partition.end = here.end;
  partition.gaps = here.gaps;
  partition.position.source.start = there.start;
  if (partition.is_located && partition.position.source.end == there.end) return absl::OkStatus();
  partition.ahead.clear();
  CAIRN_ASSIGN_OR_RETURN(BackPosition position, BackLog(kafka_, route, topic.info).Locate(there));
  // An empty log does not show that its offsets have shifted.
  const BackPosition& known = partition.position;
  if (there.start == there.end && known.is_shifted && known.source.end == there.end) {
    position.is_shifted = true;
    position.next = known.next;
  }
  absl::Status same = position.next <= here.end ? absl::OkStatus() : Stopped("");
  if (same.ok() && !position.is_shifted && here.start < position.next) {
    same = CheckTails(context_, kafka_,
                      {{.route = &route,
                        .topic = &topic.info,
                        .range = Range{here.start, position.next},
                        .ignores_timestamps = topic.has_append_time,
                        .is_prefix = true}})[0]
               .status();
  }
  if (IsStopped(same))
    return SourceHasOtherRecords(PromotedEnd(topic.info, route.partition), there.end);
  CAIRN_RETURN_IF_ERROR(same);
  partition.position = position;
  partition.is_located = true;
  partition.copied = position.next;
  if (!partition.first_offset) {
    const uint64_t skipped_from = std::max(here.start, PromotedEnd(topic.info, route.partition));
    if (position.is_unproven && skipped_from < position.next) {
      notes_.Once(base::StrCat(route.name(), ": offsets ", skipped_from, " to ", position.next - 1,
                               " may never have been copied back: the source has deleted its "
                               "records there, and does not remember who wrote them"));
      topic.lost_offsets += position.next - skipped_from;
    }
    partition.first_offset = position.next;
    partition.first_goal = here.end;
  }
  return absl::OkStatus();
}

absl::Status BackCopier::ReadAhead(Topic& topic, const Route& route, const Range& here) {
  Partition& partition = topic.partitions[static_cast<size_t>(route.partition)];
  BackPosition& position = partition.position;
  const uint64_t end = std::max(here.start, here.open_transaction.value_or(here.end));
  if (!partition.ahead.empty() || partition.copied >= end) return absl::OkStatus();
  const uint64_t passed = std::max(partition.copied, position.is_shifted ? 0 : position.source.end);
  if (passed < here.start) {
    notes_.Once(base::StrCat(route.name(), ": offsets ", passed, " to ", here.start - 1,
                             " were deleted here before they were copied back"));
    topic.lost_offsets += here.start - passed;
  }
  position.next = std::max(position.next, here.start);
  const auto read = [&] {
    return ReadBackBatches(TargetReader(context_.target, topic.info, route.partition), position,
                           end, topic.format);
  };
  CAIRN_ASSIGN_OR_RETURN(partition.ahead, read());
  if (partition.ahead.empty()) {
    // Equal ends let the topic be adopted after the rollback, but are no reason to shift.
    if (!position.is_shifted && position.source.end < end &&
        end - position.source.end <= topic.max_gap) {
      partition.ahead.push_back({.first = end, .end = end});
    } else {
      partition.copied = end;
    }
  } else if (!position.is_shifted &&
             !CanKeepOffsets(partition.ahead, position.source.end, topic.max_gap)) {
    notes_.Once(base::StrCat(
        route.name(), ": warning: the offset gaps cannot be written, so the records from offset ",
        partition.ahead.front().first,
        " on get other offsets at the source; group offsets are translated"));
    const bool is_emptied = position.source.start == position.source.end &&
                            position.source.end > PromotedEnd(topic.info, route.partition);
    if (is_emptied) CAIRN_RETURN_IF_ERROR(SkipExpired(topic, route, end, partition));
    position.is_shifted = true;
    CAIRN_ASSIGN_OR_RETURN(partition.ahead, read());
  }
  return absl::OkStatus();
}

absl::Status BackCopier::SkipExpired(const Topic& topic, const Route& route, uint64_t end,
                                     Partition& partition) {
  if (topic.retention_ms < 0) return absl::OkStatus();

  const int64_t oldest_ms = context_.source.clock.WallMs() - topic.retention_ms;
  const uint64_t first = partition.ahead.front().first;
  uint64_t next = first;
  RecordCursor cursor(TargetReader(context_.target, topic.info, route.partition), {first, end});
  while (true) {
    CAIRN_ASSIGN_OR_RETURN(const bool more, cursor.Next());
    if (!more || cursor.record().timestamp_ms < 0 || cursor.record().timestamp_ms >= oldest_ms)
      break;
    next = cursor.offset() + 1;
  }
  if (next == first) return absl::OkStatus();

  notes_.Once(base::StrCat(route.name(), ": offsets ", first, " to ", next - 1,
                           " are older than the source's retention, and are not copied, because it "
                           "may have had them already"));
  partition.position.next = next;
  partition.copied = next;
  return absl::OkStatus();
}

void BackCopier::WriteGaps(Topic& topic, const std::vector<GapWriter::Gap>& gaps) {
  const absl::StatusOr<bool> written = topic.gaps.Write(gaps);
  const bool is_impossible =
      absl::IsPermissionDenied(written.status()) || absl::IsUnimplemented(written.status());
  if (is_impossible) {
    topic.max_gap = 0;
    notes_.Once(base::StrCat(topic.info.name, ": warning: offset gaps need the transactional ID ",
                             topic.gaps.transactional_id(), ": ", written.status().message()));
  }
  for (const GapWriter::Gap& gap : gaps) {
    Partition& partition = topic.partitions[static_cast<size_t>(gap.route->partition)];
    if (!written.ok() && !is_impossible) Fail(topic, *gap.route, written.status());
    partition.is_located = written.ok() && *written;
    if (!partition.is_located) continue;
    partition.copied = partition.position.source.end = gap.to;
    if (partition.ahead.front().end == gap.to) partition.ahead.pop_front();
  }
}

void BackCopier::WriteBatches(Topic& topic, const std::vector<const Route*>& routes,
                              const std::vector<std::string>& batches) {
  const auto offsets = Produce(kafka_, routes, batches);
  for (size_t i = 0; i < routes.size(); ++i) {
    Partition& partition = topic.partitions[static_cast<size_t>(routes[i]->partition)];
    BackPosition& position = partition.position;
    if (!offsets[i].ok()) {
      Fail(topic, *routes[i],
           About(base::StrCat("offset ", partition.ahead.front().first), offsets[i].status()));
    } else if (std::cmp_not_equal(*offsets[i], position.source.end)) {
      Fail(topic, *routes[i],
           Stopped(base::StrCat("the source stored offset ", position.source.end, " at ",
                                *offsets[i], ", so it has another writer")));
    } else {
      const uint32_t records = partition.ahead.front().batch.record_count;
      partition.copied = position.next = partition.ahead.front().end;
      position.source.end += records;
      position.sequence = SequenceAfter(position.sequence, records);
      partition.ahead.pop_front();
      topic.records += records;
      topic.bytes += batches[i].size();
    }
  }
}

bool BackCopier::CopyTopic(Topic& topic, const SourceTopic& source) {
  const int64_t now_ms = context_.NowMs();
  // The source is read first, so that it cannot seem to be ahead.
  const auto sources = ReadSourceRanges(kafka_, source);
  const auto ranges = context_.target.Ranges(topic.info);
  std::vector<GapWriter::Gap> gaps;
  std::vector<const Route*> routes;
  std::vector<std::string> batches;
  size_t request_bytes = 0;
  const auto plan = [&](size_t index) -> absl::Status {
    const Route& route = source.partitions[index];
    const Partition& partition = topic.partitions[index];
    const BackPosition& position = partition.position;
    CAIRN_ASSIGN_OR_RETURN(const Range here, ranges[index]);
    CAIRN_ASSIGN_OR_RETURN(const SourceRange there, sources[index]);
    CAIRN_RETURN_IF_ERROR(Locate(topic, route, here, there));
    CAIRN_RETURN_IF_ERROR(ReadAhead(topic, route, here));
    if (partition.ahead.empty()) {
      if (!here.open_transaction || now_ms - partition.complete_at_ms < kUsualTransactionMs)
        return absl::OkStatus();
      notes_.Retrying(route.name(), Waiting("an open transaction holds back the records after it"));
    } else if (!position.is_shifted && position.source.end < partition.ahead.front().first) {
      gaps.push_back({&route, position.source.end, partition.ahead.front().first});
    } else {
      CAIRN_ASSIGN_OR_RETURN(std::string batch, EncodeBackBatch(partition.ahead.front(),
                                                                position.sequence, topic.format));
      request_bytes += batch.size();
      routes.push_back(&route);
      batches.push_back(std::move(batch));
    }
    return absl::OkStatus();
  };
  const size_t count = topic.partitions.size();
  for (size_t left = count; left > 0 && request_bytes < kBackRequestBytes; --left) {
    const size_t i = topic.next_turn++ % count;
    if (!topic.partitions[i].stopped.ok()) continue;
    if (const absl::Status status = plan(i); !status.ok())
      Fail(topic, source.partitions[i], status);
  }
  WriteBatches(topic, routes, batches);
  if (!gaps.empty()) WriteGaps(topic, gaps);
  for (Partition& partition : topic.partitions) {
    if (!partition.is_located || partition.copied < partition.seen_end) continue;
    partition.complete_at_ms = partition.copied >= partition.end ? now_ms : partition.seen_at_ms;
    partition.seen_end = partition.end;
    partition.seen_at_ms = now_ms;
  }
  return (!routes.empty() || !gaps.empty()) && !topic.has_failed;
}

absl::Status BackCopier::FollowPartitionCounts() {
  counts_due_ms_ = context_.NowMs() + kPartitionCountIntervalMs;
  CAIRN_ASSIGN_OR_RETURN(const auto listed, context_.target.ListTopics());
  for (const broker::TopicInfo& now : listed) {
    const auto found = topics_.find(now.name);
    if (found == topics_.end()) continue;
    Topic& topic = found->second;
    if (now.id != topic.info.id || now.partition_count <= topic.info.partition_count) continue;
    topic.info.partition_count = now.partition_count;
    topic.source.reset();
  }
  return absl::OkStatus();
}

bool BackCopier::CopyOnce() {
  if (context_.NowMs() >= counts_due_ms_) {
    if (const absl::Status status = FollowPartitionCounts(); !status.ok())
      notes_.Retrying("topics", status);
  }
  bool has_sent = false;
  for (auto& [name, topic] : topics_) {
    if (context_.stop().is_set()) break;
    if (IsStopped(topic.error)) continue;
    if (!topic.source) topic.error = Prepare(topic);
    if (topic.source) {
      has_sent = CopyTopic(topic, *topic.source) || has_sent;
      if (std::exchange(topic.has_failed, false)) topic.source.reset();
    } else if (IsStopped(topic.error)) {
      notes_.Always(base::StrCat(name, ": stopped: ", topic.error.message()));
    } else {
      notes_.Retrying(name, topic.error);
    }
  }
  return has_sent;
}

RunStats BackCopier::Stats() const {
  const int64_t now_ms = context_.NowMs();
  RunStats stats{.clusters_reachable = true, .groups_lag_ms = now_ms - groups_synced_ms_};
  for (const auto& [name, topic] : topics_) {
    TopicStats row{.topic = topic.info.name,
                   .partitions = topic.partitions.size(),
                   .records = topic.records,
                   .bytes = topic.bytes,
                   .lost_offsets = topic.lost_offsets,
                   .is_catching_up = topic.partitions.empty(),
                   .error = About(topic.info.name, topic.error)};
    for (const Partition& partition : topic.partitions) {
      const uint64_t copied = partition.copied;
      row.lag_offsets += CountOffsets(copied, partition.end, partition.gaps);
      row.lag_ms = std::max(row.lag_ms, now_ms - partition.complete_at_ms);
      row.passed_offsets += copied - std::min(copied, partition.first_offset.value_or(copied));
      if (partition.first_offset) ++row.checked_partitions;
      row.error.Update(partition.stopped);
      if (!partition.stopped.ok()) {
        ++row.stopped_partitions;
      } else if (!partition.first_offset || copied < partition.first_goal) {
        row.is_catching_up = true;
      }
    }
    if (IsStopped(topic.error)) {
      row.stopped_partitions = std::max<uint64_t>(row.partitions, 1);
      row.is_catching_up = false;
    }
    if (IsRetriable(topic.error)) stats.clusters_reachable = false;
    stats.topics.push_back(std::move(row));
  }
  return stats;
}

}  // namespace cairn::mirror
