#include "cluster/archive/archive_service.h"

#include <algorithm>
#include <utility>

#include "base/error_info.h"
#include "base/gather.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "broker/producer_trail.h"
#include "broker/schema_topic.h"
#include "cluster/archive/archive_folder.h"
#include "cluster/node/node.h"
#include "cluster/plan/commands/features.h"
#include "consensus/raft/raft_replica.h"
#include "env/by_executor.h"
#include "env/ownership.h"

namespace cairn::cluster {
namespace {

constexpr int64_t kArchiveTickMs = 1'000;

bool HasRetention(const Metadata& metadata, GroupId group, const log::RetentionPolicy& policy) {
  const Topic* const topic = metadata.FindTopic(TopicOf(group));
  if (topic == nullptr) return false;
  const log::RetentionPolicy own = broker::RetentionOf(topic->settings);
  return own.ms == policy.ms && own.bytes == policy.bytes;
}

// If a topic was restored several times, only the one with its name may delete the shared objects.
bool SharesOrigin(const Metadata& metadata, GroupId group) {
  const Topic* const topic = metadata.FindTopic(TopicOf(group));
  if (topic == nullptr) return true;
  const bool has_its_name =
      topic->restored_from.find(base::StrCat("/", topic->name, "~")) != std::string::npos;
  return !has_its_name && std::ranges::any_of(metadata.topics, [topic](const auto& other) {
    return &other.second != topic && other.second.restored_from == topic->restored_from;
  });
}

// Objects written at a time. They take all connections of the S3 client.
constexpr size_t kMaxWrites = 4;
constexpr size_t kMaxRemovals = 2;

// Limit of the requests that wait for the first check of the store.
constexpr size_t kMaxAfterCheck = 1'000;

}  // namespace

ArchiveService::ArchiveService(Dependencies dependencies)
    : dependencies_(std::move(dependencies)),
      check_duty_(dependencies_.node->duties(), telemetry::Duty::kArchiving,
                  "the check of the object store"),
      upload_duty_(dependencies_.node->duties(), telemetry::Duty::kArchiving, "the archive"),
      topics_(std::make_shared<TopicListWriter>(TopicListWriter::Dependencies{
          .store = dependencies_.store,
          .clock = dependencies_.clock,
          .metadata = [node = dependencies_.node]() -> std::shared_ptr<const MetadataView> {
            const NodeId self = node->id();
            if (!node->gate().caught_up() || node->LeaderOf(kControllerGroup) != self)
              return nullptr;
            return node->metadata();
          },
          .confirm =
              [this](MetadataGate::Done done) {
                dependencies_.node->gate().Confirm(scope_.Bind(std::move(done)));
              },
          .duties = dependencies_.node->duties()})),
      registrar_(std::make_shared<TopicRegistrar>(TopicRegistrar::Dependencies{
          .store = dependencies_.store,
          .clock = dependencies_.clock,
          .metadata = [node = dependencies_.node] { return node->metadata(); }})),
      trimmer_(std::make_shared<DiskTrimmer>(
          DiskTrimmer::Dependencies{.store = dependencies_.store,
                                    .clock = dependencies_.clock,
                                    .loop = dependencies_.loop,
                                    .node = dependencies_.node,
                                    .interval_ms = dependencies_.trim_every_ms,
                                    .is_named = [this] { return IsNamed(); }})),
      reads_(std::make_shared<ArchiveReads>(
          ArchiveReads::Dependencies{.store = dependencies_.store,
                                     .clock = dependencies_.clock,
                                     .loop = dependencies_.loop,
                                     .cache_bytes = dependencies_.cache_bytes,
                                     .check_store = [this] { return CheckStore(); },
                                     .trimmed = TrimmedRanges(),
                                     .on_loss =
                                         [this, stopped = scope_.stop_flag()](GroupId group) {
                                           if (!*stopped && work_.contains(group))
                                             work_.at(group).retention->SuspectLoss();
                                         }})) {}

std::function<absl::StatusOr<archive::TrimmedRange>(GroupId)> ArchiveService::TrimmedRanges()
    const {
  return [node = dependencies_.node,
          stopped = scope_.stop_flag()](GroupId group) -> absl::StatusOr<archive::TrimmedRange> {
    if (*stopped) return ShuttingDown();
    CAIRN_RETURN_IF_ERROR(node->gate().CheckCaughtUp());
    const auto view = node->metadata();
    const PartitionInfo* const partition = view->metadata.FindPartition(group);
    if (partition == nullptr) return archive::TrimmedRange();
    return archive::TrimmedRange{.deleted_before = partition->deleted_before,
                                 .archived_end = partition->archived_end};
  };
}

void ArchiveService::Start() {
  dependencies_.node->SetArchiveReads(reads_);
  scope_.Post([this] { Tick(); });
  scope_.Every(kArchiveTickMs * 1'000'000, [this] {
    Tick();
    return true;
  });
}

void ArchiveService::Stop() {
  scope_.Stop();
  reads_->Stop();
  trimmer_->Stop();
  for (auto& [group, work] : work_) work.Stop();
  work_.clear();
  for (auto& go_on : std::exchange(after_check_, {})) go_on();
}

archive::ChainRetention::LogExtent ArchiveService::Work::Extent() const {
  const archive::ArchiverStatus status = archiver->status();
  return {.chain_end = status.archived_end,
          .chain_bytes = status.chain_bytes,
          .waiting_bytes = status.waiting_bytes};
}

void ArchiveService::Flush() {
  for (const auto& [group, work] : work_) work.archiver->Flush();
  topics_->Flush();
  WriteDue();
}

void ArchiveService::Repair(GroupId group, Offset first,
                            absl::AnyInvocable<void(absl::Status)> done) {
  const auto found = work_.find(group);
  if (found == work_.end()) {
    return done(
        base::MakeError(absl::StatusCode::kUnavailable,
                        "this node is not the partition leader, or has only just become the leader",
                        base::reason::kNotLeader));
  }

  if (repairing_) {
    return done(absl::AbortedError("this node is repairing another object; try again"));
  }
  repairing_ = true;
  found->second.archiver->Repair(
      first, [self = shared_from_this(), done = std::move(done)](absl::Status status) mutable {
        self->repairing_ = false;
        done(std::move(status));
      });
}

void ArchiveService::Need(const std::string& topic_directory,
                          absl::AnyInvocable<void(absl::Status)> done) {
  if (scope_.stopped()) return done(absl::UnavailableError("the node is stopping"));

  if (!checked_) {
    if (after_check_.size() >= kMaxAfterCheck) {
      return done(absl::UnavailableError("the store is being checked; try again"));
    }
    after_check_.emplace_back([this, topic_directory, done = std::move(done)]() mutable {
      Need(topic_directory, std::move(done));
    });
    return;
  }
  if (!IsReady()) return done(totals_.usable);

  std::string folder = archive::TopicFolder(dependencies_.node->cluster_id(), topic_directory);
  dependencies_.store->List(
      folder, "", 1,
      [self = shared_from_this(), folder,
       done = std::move(done)](const absl::StatusOr<std::vector<env::ObjectInfo>>& listed) mutable {
        if (!listed.ok()) return done(listed.status());
        if (listed->empty()) {
          return done(absl::NotFoundError(
              base::StrCat("the archive of this cluster has nothing in ", folder)));
        }
        self->dependencies_.node->commands().Run(
            NameArchive{*self->store_id_},
            [done = std::move(done)](const absl::StatusOr<CommandResult>& result) mutable {
              done(result.status());
            });
      });
}

void ArchiveService::Tick() {
  CAIRN_DCHECK_ON(*dependencies_.loop);
  // A node without a cluster has no records to archive and no folder name.
  if (dependencies_.node->cluster_id().is_nil()) return;
  if (!checking_ && NowMs() >= next_check_ms_) Check();
  if (const auto store = CheckStore(); IsReady() && store && !store->ok()) SetUsable(*store);
  if (IsReady()) {
    topics_->Poll();
    Refresh([] {});
    WriteDue();
    RemoveDue();
    KeepBases();
    trimmer_->Poll();
  }
  reads_->DropReaders(
      [&host = dependencies_.node->host()](GroupId group) { return host.Find(group) != nullptr; });
  Publish();
}

void ArchiveService::Refresh(absl::AnyInvocable<void()> done) {
  env::ByExecutor<Led> led;
  for (const auto& hosted : dependencies_.node->host().All()) {
    if (hosted->replica == nullptr) continue;
    // A leader on a full disk serves only reads. Its uploads let local retention free the disk.
    const bool leads = hosted->replica->serves() || hosted->replica->serves_reads();
    if (leads) led[hosted->loop].push_back({hosted, {}});
  }

  // The results leave out partitions that this node no longer leads.
  const base::Gather<std::vector<Led>> all(
      [this, then = std::move(done)](const std::vector<Led>& found) mutable {
        OnRefreshed(found);
        then();
      });

  for (auto& [loop, groups] : led) {
    auto add = all.Part([](std::vector<Led>& found, const std::vector<Led>& more) {
      found.insert(found.end(), more.begin(), more.end());
    });
    loop->Post([groups = std::move(groups), take = scope_.Bind(std::move(add))]() mutable {
      for (Led& one : groups) {
        consensus::RaftReplica& replica = *one.hosted->replica;
        one.committed = {.log = replica.log(),
                         .end_index = replica.committed_here() + 1,
                         .end_offset = one.hosted->partition->decided_end(),
                         .aborted = one.hosted->partition->aborted()};
      }
      take(std::move(groups));
    });
  }
}

void ArchiveService::OnRefreshed(const std::vector<Led>& led) {
  CAIRN_DCHECK_ON(*dependencies_.loop);
  std::map<GroupId, Work> work;
  for (const Led& one : led) {
    if (one.committed.log == nullptr) continue;  // being opened again after a fault of the disk
    const GroupId group = one.hosted->spec.group;
    const auto before = work_.find(group);
    // A reopened replica is a new object and gets new work.
    Work now = before != work_.end() && before->second.hosted.lock() == one.hosted
                   ? before->second
                   : MakeWork(one.hosted);
    now.archiver->Note(one.committed);
    work.emplace(group, std::move(now));
  }
  for (const auto& [group, before] : work_) {
    const auto still = work.find(group);
    if (still == work.end() || still->second.archiver != before.archiver) before.Stop();
  }
  work_ = std::move(work);
}

ArchiveService::Work ArchiveService::MakeWork(
    const std::shared_ptr<const broker::HostedReplica>& hosted) const {
  const broker::ReplicaSpec& spec = hosted->spec;
  const broker::ShardExecutors& shard = dependencies_.node->host().executors(spec.group);
  env::Executor* const loop = dependencies_.loop;
  const base::Uuid cluster = dependencies_.node->cluster_id();
  const std::string folder = ArchiveFolder(cluster, spec);

  const auto prove_lead =
      [loop, replica = std::weak_ptr(hosted)](absl::AnyInvocable<void(absl::Status)> done) {
        const auto here = replica.lock();
        if (here == nullptr) return done(absl::UnavailableError("the replica is closed"));
        here->partition->AwaitPlace(broker::LogPlace::End(), broker::EndIs::kProven,
                                    env::On(*loop, std::move(done)));
      };

  const auto confirm = [&gate = dependencies_.node->gate(), loop, prove_lead, group = spec.group,
                        stopped = scope_.stop_flag()](const log::RetentionPolicy& used,
                                                      absl::AnyInvocable<void(absl::Status)> done) {
    if (*stopped) return done(ShuttingDown());
    gate.Confirm(env::On(*loop, [used, prove_lead, group, stopped, then = std::move(done)](
                                    const MetadataGate::View& confirmed) mutable {
      if (*stopped) return then(ShuttingDown());
      if (HasRetention(confirmed->metadata, group, used)) return prove_lead(std::move(then));
      then(absl::AbortedError("the topic's retention has changed"));
    }));
  };

  const auto on_start = [reads = std::weak_ptr(reads_), group = spec.group](Offset start) {
    if (const auto running = reads.lock()) running->AdvanceStart(group, start);
  };

  const archive::Archiver::Dependencies with{
      .store = dependencies_.store,
      .clock = dependencies_.clock,
      .loop = loop,
      .reader = shard.reader != nullptr ? shard.reader : shard.disk,
      .producers = broker::ContinueProducers,
      .prove_lead = prove_lead,
      .list_topic = [registrar = registrar_.get(), id = spec.topic.id](
                        TopicRegistrar::Done done) { registrar->Register(id, std::move(done)); },
      .trimmed = std::bind_front(TrimmedRanges(), spec.group)};
  const auto shares_origin = [node = dependencies_.node, group = spec.group] {
    return SharesOrigin(node->metadata()->metadata, group);
  };
  // A record without its schema is unreadable, so the schemas must not arrive later.
  const int64_t delay_ms = spec.topic.name == broker::kSchemasTopic ? 0 : dependencies_.delay_ms;
  const archive::Archiver::Options chain{.chain = {.cluster = cluster,
                                                   .topic = spec.topic.name,
                                                   .topic_id = spec.topic.id,
                                                   .partition = spec.partition},
                                         .folder = folder,
                                         .node = dependencies_.node->id(),
                                         .delay_ms = delay_ms};

  const auto& duties = dependencies_.node->duties();
  const std::string subject =
      base::StrCat("partition ", spec.topic.name, "/", spec.partition.value());
  return {.hosted = hosted,
          .topic_id = spec.topic.id,
          .archiver = std::make_shared<archive::Archiver>(with, chain),
          .retention = std::make_shared<archive::ChainRetention>(
              archive::ChainRetention::Dependencies{.store = dependencies_.store,
                                                    .clock = dependencies_.clock,
                                                    .confirm = confirm,
                                                    .least_age_ms = dependencies_.least_age_ms,
                                                    .on_start = on_start,
                                                    .shares_origin = shares_origin},
              folder),
          .bases = std::make_shared<archive::BaseWriter>(with, chain, dependencies_.bases,
                                                         *dependencies_.random),
          .retention_duty = std::make_shared<telemetry::DutyItem>(
              duties, telemetry::Duty::kArchiveRetention, subject),
          .base_duty = std::make_shared<telemetry::DutyItem>(duties, telemetry::Duty::kArchiving,
                                                             "the base of " + subject)};
}

// Only one task runs on a node at a time, because a base holds an object in memory.
void ArchiveService::KeepBases() {
  if (scope_.stopped() || !IsReady() || keeps_base_) return;
  const auto view = dependencies_.node->metadata();
  for (const auto& [group, work] : work_) {
    const Topic* const topic = view->metadata.FindTopic(TopicOf(group));
    const PartitionInfo* const partition = view->metadata.FindPartition(group);
    const auto hosted = work.hosted.lock();
    if (partition == nullptr || hosted == nullptr || !broker::MayLackRecords(topic->settings)) {
      continue;
    }

    const log::RetentionPolicy retention = broker::RetentionOf(topic->settings);
    const archive::BaseWriter::Facts facts{.log = hosted->replica->log(),
                                           .chain = work.archiver->status(),
                                           .compacted = broker::IsCompacted(topic->settings),
                                           .deletes = retention.ms >= 0 || retention.bytes >= 0,
                                           .deleted_before = partition->deleted_before,
                                           .chain_start = work.Range().start.value_or(Offset()),
                                           .aborted = hosted->partition->aborted()};
    if (facts.chain.conflict || !work.bases->IsDue(facts)) {
      if (!work.bases->is_waiting()) work.base_duty->Cancel();
      continue;
    }

    keeps_base_ = true;
    work.base_duty->MarkDue();
    auto on_done = [weak = weak_from_this(), facts, bases = work.bases.get(),
                    duty = std::weak_ptr(work.base_duty)](const absl::Status& status) {
      const auto self = weak.lock();
      if (self == nullptr || self->scope_.stopped()) return;
      self->keeps_base_ = false;

      // After a failure, the first tasks succeed again. That does not finish the work.
      if (const auto item = duty.lock()) {
        const bool has_outcome = !status.ok() || !bases->IsDue(facts);
        if (has_outcome) item->Report(status);
      }
      self->dependencies_.loop->Post([self] { self->KeepBases(); });
    };
    return work.bases->Work(facts, std::move(on_done));
  }
}

void ArchiveService::RemoveDue() {
  CAIRN_DCHECK_ON(*dependencies_.loop);
  if (scope_.stopped() || !IsReady()) return;
  const auto view = dependencies_.node->metadata();
  for (const auto& [group, work] : work_) {
    if (removing_ >= kMaxRemovals) return;
    const Topic* const topic = view->metadata.FindTopic(TopicOf(group));
    if (topic == nullptr) continue;
    const PartitionInfo* const partition = view->metadata.FindPartition(group);
    log::RetentionPolicy policy = broker::RetentionOf(topic->settings);
    if (partition != nullptr) policy.deleted_before = partition->deleted_before;
    policy.deleted_before = std::max(policy.deleted_before, work.bases->needless_before());
    archive::ChainRetention::LogExtent extent = work.Extent();
    extent.tolerates_gaps = Has(view->metadata, feature::kConcurrentArchiveDeletion);
    // In a conflict, the objects may be the only copy of another history.
    const bool has_conflict = work.archiver->status().conflict;
    if (!has_conflict && work.retention->IsDue(policy, extent)) {
      StartRemoval(work, policy, extent);
    } else if (has_conflict || !work.retention->is_waiting()) {
      work.retention_duty->Cancel();
    }
  }
}

void ArchiveService::StartRemoval(const Work& work, const log::RetentionPolicy& policy,
                                  const archive::ChainRetention::LogExtent& extent) {
  ++removing_;
  work.retention_duty->MarkDue();
  auto done = [weak = weak_from_this(), duty = std::weak_ptr(work.retention_duty),
               retention = work.retention.get(), removed = work.retention->removed(), policy,
               extent](const absl::Status& status) {
    const auto self = weak.lock();
    if (self == nullptr) return;
    --self->removing_;
    self->dependencies_.loop->Post([self] { self->RemoveDue(); });

    const auto item = duty.lock();
    if (item == nullptr) return;
    if (!retention->removal().ok()) return item->SetFault(retention->removal());
    // After a failure, finding the oldest object succeeds again. That does not finish the work.
    const bool is_finished = retention->removed() > removed || !retention->IsDue(policy, extent);
    if (!status.ok() || is_finished) item->Report(status);
  };
  work.retention->Work(policy, extent, std::move(done));
}

void ArchiveService::WriteDue() {
  CAIRN_DCHECK_ON(*dependencies_.loop);
  if (scope_.stopped() || !IsReady()) return;

  std::vector<std::pair<int64_t, GroupId>> due;
  for (const auto& [group, work] : work_) {
    if (work.archiver->awaits_first_upload() && registrar_->IsThrottled(work.topic_id)) continue;
    if (work.archiver->IsDue()) due.emplace_back(work.archiver->waiting_since_ms(), group);
  }
  std::ranges::sort(due);

  for (const auto& [since_ms, group] : due) {
    if (writing_ >= kMaxWrites) return;
    archive::Archiver& archiver = *work_.at(group).archiver;
    // An archiver that does not know the end of its chain yet may have a whole object to write.
    const archive::ArchiverStatus before = archiver.status();
    const uint64_t bytes = before.archived_end
                               ? std::min(before.waiting_bytes, archive::kObjectBytes)
                               : archive::kObjectBytes;
    if (writing_ > 0 && totals_.upload_bytes + bytes > dependencies_.upload_bytes) return;

    ++writing_;
    totals_.upload_bytes += bytes;
    // Weak, because an answer that never comes must not keep both alive.
    archiver.Write([weak = weak_from_this(), &archiver, group = group, before, bytes] {
      const auto self = weak.lock();
      if (self == nullptr) return;
      --self->writing_;
      self->totals_.upload_bytes -= bytes;
      self->Count(before, archiver.status(), group);
      self->dependencies_.loop->Post([self] { self->WriteDue(); });
    });
  }
}

void ArchiveService::Event(EventLevel level, const std::string& event,
                           const EventFields& fields) const {
  if (dependencies_.events) dependencies_.events(level, event, fields);
}

}  // namespace cairn::cluster
