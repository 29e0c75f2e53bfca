#include "cluster/archive/disk_trimmer.h"

#include <algorithm>
#include <utility>

#include "archive/log_match.h"
#include "cluster/archive/archive_folder.h"
#include "cluster/node/node.h"
#include "cluster/plan/commands/command_gate.h"
#include "cluster/plan/commands/features.h"
#include "cluster/replicas/retention.h"
#include "consensus/raft/raft_replica.h"
#include "env/ownership.h"

namespace cairn::cluster {
namespace {

constexpr int kMaxUnderWay = 4;

}  // namespace

void DiskTrimmer::Choose(const Metadata& metadata) {
  auto earlier = std::exchange(duties_, {});
  for (const auto& hosted : dependencies_.node->host().All()) {
    if (hosted->replica == nullptr) continue;
    const GroupId group = hosted->spec.group;
    const Topic* const topic = metadata.FindTopic(TopicOf(group));
    // Release 0.3 let a topic that had been compacted have local retention.
    if (topic == nullptr || broker::MayLackRecords(topic->settings)) continue;
    const log::RetentionPolicy policy{.bytes = topic->settings.local_retention_bytes,
                                      .ms = topic->settings.local_retention_ms};
    if (policy.bytes < 0 && policy.ms < 0) continue;
    const auto log = hosted->replica->log();
    const Offset before = log->RetentionStart(policy, hosted->partition->high_watermark());
    if (before <= log->start_offset()) continue;

    std::shared_ptr<telemetry::DutyItem> duty = std::move(earlier[group]);
    if (duty == nullptr) {
      duty = std::make_shared<telemetry::DutyItem>(dependencies_.node->duties(),
                                                   telemetry::Duty::kLocalRetention,
                                                   metadata.GroupText(group));
    }
    duty->MarkDue();
    duties_[group] = duty;
    due_.push_back({.hosted = hosted, .policy = policy, .before = before, .duty = duty});
  }
}

void DiskTrimmer::Poll() {
  CAIRN_DCHECK_ON(*dependencies_.loop);
  RecordEnds();
  if (stopped_ || !due_.empty() || under_way_ > 0) return;
  const int64_t now_ms = dependencies_.clock->MonotonicNs() / 1'000'000;
  int64_t interval_ms = dependencies_.interval_ms;
  if (dependencies_.node->IsLowOnSpace()) interval_ms = std::min(interval_ms, kLowSpacePassMs);
  if (looked_ms_ && now_ms - *looked_ms_ < interval_ms) return;
  looked_ms_ = now_ms;

  const auto view = dependencies_.node->metadata();
  Choose(view->metadata);
  if (!due_.empty() && !dependencies_.is_named()) due_.clear();
  if (due_.empty()) return;
  dependencies_.node->gate().Confirm(env::On(
      *dependencies_.loop, [self = shared_from_this(), view](const MetadataGate::View& confirmed) {
        std::erase_if(self->due_, [&](const Due& due) {
          const HostedPtr hosted = due.hosted.lock();
          return hosted == nullptr || !HasSameSettings(*view, *confirmed, hosted->spec.group);
        });
        self->TrimSome();
      }));
}

void DiskTrimmer::TrimSome() {
  CAIRN_DCHECK_ON(*dependencies_.loop);
  while (!due_.empty() && under_way_ < kMaxUnderWay) {
    const Due due = std::move(due_.front());
    due_.pop_front();
    if (const HostedPtr hosted = due.hosted.lock()) Trim(due, *hosted);
  }
}

void DiskTrimmer::Trim(const Due& due, const broker::HostedReplica& hosted) {
  ++under_way_;
  archive::FindLastObject(*dependencies_.store,
                          ArchiveFolder(dependencies_.node->cluster_id(), hosted.spec),
                          hosted.partition->high_watermark(),
                          [self = shared_from_this(),
                           due](const absl::StatusOr<std::optional<archive::LastObject>>& last) {
                            self->OnFound(due, last);
                          });
}

// Records that are not archived yet are no error here: the partition's leader reports its uploads.
void DiskTrimmer::OnFound(const Due& due,
                          const absl::StatusOr<std::optional<archive::LastObject>>& last) {
  const HostedPtr hosted = due.hosted.lock();
  const bool has_object = last.ok() && last->has_value();
  if (stopped_ || hosted == nullptr || !has_object) return End(due, last.status());

  const archive::ObjectSummary& summary = (*last)->tail.summary;
  const archive::ChainEnd end = summary.end;
  if (summary.chain.topic_id != hosted->spec.topic.id) {
    return End(due, absl::FailedPreconditionError("the archive's folder belongs to another topic"));
  }
  // A lagging replica checks again when it has caught up with the archive.
  const bool lags = end.offset > hosted->partition->high_watermark();
  if (lags || end.offset <= hosted->replica->log()->start_offset())
    return End(due, absl::OkStatus());

  const broker::ShardExecutors& shard = dependencies_.node->host().executors(hosted->spec.group);
  env::Executor& reader = shard.reader != nullptr ? *shard.reader : *shard.disk;
  reader.Post([self = shared_from_this(), hosted, end, due] {
    const auto log = hosted->replica->log();
    const absl::Status continues = archive::CheckContinues(*log, end);
    if (continues.ok()) {
      const Offset limit = std::min(due.before, end.offset);
      hosted->partition->TrimBefore(log->RetentionStart(due.policy, limit), due.policy);
    }
    self->dependencies_.loop->Post([self, due, continues, group = hosted->spec.group, end] {
      if (continues.ok()) self->unrecorded_ends_[group] = end.offset;
      self->End(due, continues);
    });
  });
}

void DiskTrimmer::End(const Due& due, const absl::Status& status) {
  due.duty->Report(status);
  --under_way_;
  TrimSome();
  if (under_way_ == 0) RecordEnds();
}

// A trim does not wait for this, because it must also free a disk that is too full for commands.
void DiskTrimmer::RecordEnds() {
  if (stopped_ || is_recording_ || unrecorded_ends_.empty()) return;
  const auto view = dependencies_.node->metadata();
  const Metadata& metadata = view->metadata;
  const bool has_passed_rollback = metadata.used_features.level >= feature::kArchivedEnds.level;
  if (!has_passed_rollback && !MayUseUnasked(metadata, feature::kArchivedEnds)) return;

  std::erase_if(unrecorded_ends_, [&metadata](const auto& one) {
    const PartitionInfo* const partition = metadata.FindPartition(one.first);
    return partition == nullptr || partition->archived_end >= one.second;
  });
  RecordArchivedEnds command;
  for (const auto& [group, end] : unrecorded_ends_) {
    if (command.places.size() == RecordArchivedEnds::kMaxPlaces) break;
    command.places.push_back({TopicOf(group), PartitionOf(group), end});
  }
  if (command.places.empty()) return;

  is_recording_ = true;
  // An end stays in the map until the metadata has it, so the next poll repeats a failed command.
  dependencies_.node->commands().Run(
      std::move(command),
      env::On(*dependencies_.loop,
              [self = shared_from_this()](const absl::StatusOr<CommandResult>& /*result*/) {
                self->is_recording_ = false;
              }));
}

}  // namespace cairn::cluster
