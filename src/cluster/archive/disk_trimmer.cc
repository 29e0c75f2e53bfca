#include "cluster/archive/disk_trimmer.h"

#include <algorithm>
#include <utility>

#include "archive/log_match.h"
#include "cluster/archive/archive_folder.h"
#include "cluster/node/node.h"
#include "consensus/raft/raft_replica.h"
#include "env/ownership.h"

namespace cairn::cluster {
namespace {

constexpr int kMaxUnderWay = 4;

}  // namespace

void DiskTrimmer::Poll() {
  CAIRN_DCHECK_ON(*dependencies_.loop);
  const int64_t now_ms = dependencies_.clock->MonotonicNs() / 1'000'000;
  if (stopped_ || now_ms < next_look_ms_ || !due_.empty() || under_way_ > 0) return;
  next_look_ms_ = now_ms + dependencies_.interval_ms;
  const auto view = dependencies_.node->gate().newest();
  for (const auto& hosted : dependencies_.node->host().All()) {
    if (hosted->replica == nullptr) continue;
    const Topic* const topic = view->metadata.FindTopic(TopicOf(hosted->spec.group));
    // Release 0.3 let a topic that had been compacted have local retention.
    if (topic == nullptr || broker::MayLackRecords(topic->settings)) continue;
    const log::RetentionPolicy policy{.bytes = topic->settings.local_retention_bytes,
                                      .ms = topic->settings.local_retention_ms};
    if (policy.bytes < 0 && policy.ms < 0) continue;
    const auto log = hosted->replica->log();
    const Offset end = hosted->partition->high_watermark();
    const Offset before = log->RetentionStart(policy, end);
    if (before > log->start_offset()) due_.push_back({hosted, policy, before});
  }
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

// Errors are not reported here. The partition's leader writes to the chain and reports them.
void DiskTrimmer::OnFound(const Due& due,
                          const absl::StatusOr<std::optional<archive::LastObject>>& last) {
  const HostedPtr hosted = due.hosted.lock();
  if (stopped_ || hosted == nullptr || !last.ok() || !*last) return End();
  const archive::ObjectSummary& summary = (*last)->tail.summary;
  const archive::ChainEnd end = summary.end;
  // A lagging replica checks again when it has caught up with the archive.
  if (summary.chain.topic_id != hosted->spec.topic.id ||
      end.offset > hosted->partition->high_watermark()) {
    return End();
  }
  const broker::ShardExecutors& shard = dependencies_.node->host().executors(hosted->spec.group);
  env::Executor& reader = shard.reader != nullptr ? *shard.reader : *shard.disk;
  reader.Post([self = shared_from_this(), hosted, end, due] {
    if (archive::CheckContinues(*hosted->replica->log(), end).ok()) {
      hosted->partition->ApplyRetention(due.policy, std::min(due.before, end.offset));
    }
    self->dependencies_.loop->Post([self] { self->End(); });
  });
}

void DiskTrimmer::End() {
  --under_way_;
  TrimSome();
}

}  // namespace cairn::cluster
