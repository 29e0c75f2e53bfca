#include "mirror/back_copier.h"

#include <algorithm>
#include <utility>

#include "absl/strings/numbers.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "kafka/record_batch.h"
#include "log/compression.h"
#include "mirror/batches.h"
#include "mirror/record_cursor.h"
#include "mirror/tail_check.h"
#include "mirror/topic_selection.h"

namespace cairn::mirror {
namespace {

// Half of Kafka's default limit. A larger record is sent alone.
constexpr size_t kBackBatchBytes = 512 << 10;
// One request per topic must stay well below a broker's socket.request.max.bytes.
constexpr size_t kBackRequestBytes = 16 << 20;
constexpr int64_t kPartitionCountIntervalMs = 5'000;
constexpr uint64_t kSequenceCount = uint64_t{1} << 31;

uint64_t PromotedEnd(const broker::TopicInfo& topic, size_t partition) {
  const std::vector<uint64_t>& ends = topic.settings.mirror->promoted_ends;
  return partition < ends.size() ? ends[partition] : 0;  // added after the promotion
}

absl::Status SourceHasOtherRecords(uint64_t promoted_end, uint64_t source_end) {
  return Stopped(base::StrCat("the topic was promoted at offset ", promoted_end,
                              ", but the source ends at ", source_end,
                              " and differs from it, so the source has had another writer or has "
                              "lost records; `cairn mirror verify` names the offsets"));
}

}  // namespace

BackCopier::BackCopier(const Context& context, const std::vector<broker::TopicInfo>& topics)
    : context_(context),
      notes_(context),
      kafka_(context.source),
      groups_here_(TargetGroups(context.target)),
      groups_there_(SourceGroups(kafka_, PendingCommits::kIgnore)),
      groups_(*groups_here_, *groups_there_, context.source.clock),
      groups_synced_ms_(context.NowMs()) {
  for (const broker::TopicInfo& topic : topics) topics_.push_back({.info = topic});
}

absl::Status BackCopier::Start() {
  return ReadMetadata(kafka_, {topics_.front().info.name}).status();
}

absl::Status BackCopier::Prepare(Topic& topic) {
  const std::string name = topic.info.name;
  CAIRN_ASSIGN_OR_RETURN(SourceTopic source, ReadSourceTopic(kafka_, topic.info));
  CAIRN_ASSIGN_OR_RETURN(Configs configs, ReadConfigs(kafka_, {name}).at(name));
  size_t limit = 0;
  const bool has_limit = absl::SimpleAtoi(configs["max.message.bytes"], &limit);
  topic.batch_bytes = has_limit ? std::min(limit / 2, kBackBatchBytes) : kBackBatchBytes;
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
  if (std::cmp_less(source.partitions.size(), topic.info.partition_count)) {
    const std::string why = base::StrCat("the topic has ", topic.info.partition_count,
                                         " partitions; add the missing ones to the source topic");
    // A running copy waits, because the operator changes one cluster after the other.
    return topic.partitions.empty() ? Stopped(why) : absl::UnavailableError(why);
  }
  topic.partitions.resize(static_cast<size_t>(topic.info.partition_count),
                          {.complete_at_ms = context_.NowMs()});
  topic.source = std::move(source);
  return absl::OkStatus();
}

void BackCopier::Fail(Topic& topic, size_t index, const absl::Status& error) {
  const std::string name = base::StrCat(topic.info.name, "/", index);
  if (!IsStopped(error)) return notes_.Retrying(name, error);
  topic.partitions[index].stopped = About(name, error);
  notes_.Always(base::StrCat(name, ": stopped: ", error.message()));
}

absl::Status BackCopier::CheckSourceEnd(Topic& topic, size_t index, const Range& here,
                                        uint64_t source_end) {
  Partition& partition = topic.partitions[index];
  if (partition.checked_end == source_end) return absl::OkStatus();
  const uint64_t promoted_end = PromotedEnd(topic.info, index);
  if (source_end < std::max(promoted_end, partition.checked_end.value_or(0)) ||
      source_end > here.end) {
    return SourceHasOtherRecords(promoted_end, source_end);
  }
  if (source_end < here.start) {
    return Stopped(base::StrCat("offsets ", source_end, " to ", here.start - 1,
                                " were deleted here before they were copied back"));
  }
  const auto tails = CheckTails(context_, kafka_,
                                {{.route = &topic.source->partitions[index],
                                  .topic = &topic.info,
                                  .range = Range{here.start, source_end},
                                  .ignores_timestamps = topic.has_append_time}});
  if (IsStopped(tails[0].status())) return SourceHasOtherRecords(promoted_end, source_end);
  CAIRN_RETURN_IF_ERROR(tails[0].status());
  partition.checked_end = source_end;
  if (!partition.first_offset) {
    partition.first_offset = source_end;
    partition.first_goal = here.end;
  }
  return absl::OkStatus();
}

absl::StatusOr<std::optional<BackCopier::Outgoing>> BackCopier::NextBatch(const Topic& topic,
                                                                          size_t index) const {
  const Partition& partition = topic.partitions[index];
  const uint64_t from = *partition.checked_end;
  RecordCursor cursor(TargetReader(context_.target, topic.info, static_cast<int32_t>(index)),
                      {from, partition.end});
  log::BatchBuilder builder;
  std::string encoded;
  while (true) {
    CAIRN_ASSIGN_OR_RETURN(const bool more, cursor.Next());
    if (!more) break;
    if (cursor.offset() != from + builder.record_count()) {
      if (!builder.empty()) break;
      return Stopped(base::StrCat("offset ", from,
                                  " has no record, because of a transaction or compaction, and the "
                                  "Kafka protocol cannot write a gap"));
    }
    encoded.clear();
    EncodeRecord(cursor.record(), cursor.record().timestamp_ms, builder.record_count(), encoded);
    if (!builder.empty() && builder.size_bytes() + encoded.size() > topic.batch_bytes) break;
    builder.Add(cursor.record());
  }
  if (builder.empty()) return std::nullopt;
  log::Batch batch = builder.Take();
  batch.producer_id = topic.info.settings.mirror->back_producer_id;
  batch.producer_epoch = 0;
  batch.base_sequence =
      static_cast<int32_t>((from - PromotedEnd(topic.info, index)) % kSequenceCount);
  CAIRN_RETURN_IF_ERROR(log::CompressBatch(batch, log::Codec::kLz4));
  const uint64_t end = from + batch.record_count;
  const log::Entry entry = log::MakeBatchEntry(std::move(batch), Index(), Term(), Offset());
  std::string bytes(kafka::kBatchHeaderBytes, '\0');
  kafka::EncodeBatchHeader(entry.header, bytes.data());
  bytes += entry.body();
  return Outgoing{std::move(bytes), end};
}

bool BackCopier::CopyTopic(Topic& topic) {
  const int64_t now_ms = context_.NowMs();
  // The source is read first, so that it cannot seem to be ahead.
  const auto sources = ReadSourceRanges(kafka_, *topic.source);
  const auto ranges = context_.target.Ranges(topic.info);
  bool has_failed = false;
  const auto fail = [&](size_t index, const absl::Status& error) {
    has_failed = true;
    Fail(topic, index, error);
  };
  std::vector<const Route*> routes;
  std::vector<std::string> batches;
  std::vector<uint64_t> ends;
  size_t request_bytes = 0;
  const size_t count = topic.partitions.size();
  for (size_t left = count; left > 0 && request_bytes < kBackRequestBytes; --left) {
    const size_t i = topic.next_turn++ % count;
    Partition& partition = topic.partitions[i];
    if (!partition.stopped.ok()) continue;
    absl::Status status = ranges[i].ok() ? sources[i].status() : ranges[i].status();
    if (status.ok()) status = CheckSourceEnd(topic, i, *ranges[i], sources[i]->end);
    if (status.ok()) partition.end = ranges[i]->end;
    auto next = status.ok() ? NextBatch(topic, i) : status;
    if (!next.ok()) {
      fail(i, next.status());
    } else if (*next) {
      routes.push_back(&topic.source->partitions[i]);
      request_bytes += (*next)->batch.size();
      batches.push_back(std::move((*next)->batch));
      ends.push_back((*next)->end);
    } else if (const auto open = ranges[i]->open_transaction) {
      notes_.Retrying(topic.source->partitions[i].name(),
                      absl::UnavailableError(base::StrCat("an open transaction at offset ", *open,
                                                          " holds back the records after it")));
      if (*open >= partition.first_goal)
        partition.first_goal = std::min(partition.first_goal, *partition.checked_end);
    } else {
      // Any offsets that remain belong to transaction markers.
      partition.first_goal = std::min(partition.first_goal, *partition.checked_end);
      partition.complete_at_ms = now_ms;
    }
  }
  const auto offsets = Produce(kafka_, routes, batches);
  for (size_t i = 0; i < routes.size(); ++i) {
    const auto index = static_cast<size_t>(routes[i]->partition);
    Partition& partition = topic.partitions[index];
    if (!offsets[i].ok()) {
      fail(index, offsets[i].status());
    } else if (std::cmp_not_equal(*offsets[i], *partition.checked_end)) {
      fail(index, Stopped(base::StrCat("the source stored offset ", *partition.checked_end, " at ",
                                       *offsets[i], ", so it has another writer")));
    } else {
      partition.checked_end = ends[i];
      if (ends[i] == partition.end) partition.complete_at_ms = now_ms;
      topic.bytes += batches[i].size();
    }
  }
  if (has_failed) topic.source.reset();
  return !routes.empty() && !has_failed;
}

void BackCopier::FollowPartitionCounts() {
  if (context_.NowMs() < counts_due_ms_) return;
  counts_due_ms_ = context_.NowMs() + kPartitionCountIntervalMs;
  const auto listed = context_.target.ListTopics();
  if (!listed.ok()) return notes_.Retrying("topics", listed.status());
  for (Topic& topic : topics_) {
    const auto now = std::ranges::find(*listed, topic.info.id, &broker::TopicInfo::id);
    if (now == listed->end() || now->partition_count <= topic.info.partition_count) continue;
    topic.info.partition_count = now->partition_count;
    topic.source.reset();
  }
}

bool BackCopier::CopyOnce() {
  FollowPartitionCounts();
  bool has_sent = false;
  for (Topic& topic : topics_) {
    if (context_.stop().is_set()) break;
    if (IsStopped(topic.error)) continue;
    if (!topic.source) topic.error = Prepare(topic);
    if (IsStopped(topic.error)) {
      notes_.Always(base::StrCat(topic.info.name, ": stopped: ", topic.error.message()));
    } else if (!topic.error.ok()) {
      notes_.Retrying(topic.info.name, topic.error);
    } else {
      has_sent = CopyTopic(topic) || has_sent;
    }
  }
  return has_sent;
}

absl::Status BackCopier::SyncGroups() {
  const int64_t began_ms = context_.NowMs();
  const absl::Status status =
      groups_.Run([this](const std::string& name, int32_t number) -> std::optional<uint64_t> {
        const auto topic = std::ranges::find_if(
            topics_, [&name](const Topic& one) { return one.info.name == name; });
        const auto index = static_cast<size_t>(number);
        if (topic == topics_.end() || !topic->error.ok() || index >= topic->partitions.size()) {
          return std::nullopt;
        }
        return topic->partitions[index].checked_end;
      });
  for (const std::string& group : groups_.groups_in_use()) {
    notes_.Once(base::StrCat("group ", group,
                             ": has members at the source, so its offsets are not copied"));
  }
  if (status.ok()) groups_synced_ms_ = began_ms;
  if (!status.ok()) notes_.Retrying("consumer groups", status);
  return status;
}

RunStats BackCopier::Stats() const {
  const int64_t now_ms = context_.NowMs();
  RunStats stats{.clusters_reachable = true, .groups_lag_ms = now_ms - groups_synced_ms_};
  for (const Topic& topic : topics_) {
    TopicStats row{.topic = topic.info.name,
                   .partitions = topic.partitions.size(),
                   .bytes = topic.bytes,
                   .is_catching_up = topic.partitions.empty(),
                   .error = About(topic.info.name, topic.error)};
    for (const Partition& partition : topic.partitions) {
      const uint64_t copied = partition.checked_end.value_or(0);
      row.lag_offsets += partition.end - std::min(partition.end, copied);
      row.lag_ms = std::max(row.lag_ms, now_ms - partition.complete_at_ms);
      row.records = row.passed_offsets += copied - partition.first_offset.value_or(copied);
      if (partition.checked_end) ++row.checked_partitions;
      row.error.Update(partition.stopped);
      if (!partition.stopped.ok()) {
        ++row.stopped_partitions;
      } else if (!partition.checked_end || copied < partition.first_goal) {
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
