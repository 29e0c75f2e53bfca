#include "cluster/node/node_partition.h"

#include <algorithm>
#include <utility>

#include "base/error_info.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "broker/internal_topic.h"
#include "cluster/archive/archive_folder.h"
#include "cluster/archive/archive_reads.h"
#include "cluster/node/leader_error.h"
#include "cluster/node/repair_service.h"
#include "cluster/plan/commands/features.h"
#include "consensus/raft/raft_replica.h"

namespace cairn::cluster {
namespace {

using broker::EndIs;
using broker::LogPlace;

absl::Status ArchiveAsked() {
  return base::MakeError(absl::StatusCode::kUnavailable, "the archive is being queried; try again",
                         base::reason::kArchiveUnreachable);
}

absl::Status LeaderNotAsked() {
  return base::MakeError(absl::StatusCode::kUnavailable,
                         "the records are on another node that has not been queried yet; try again",
                         base::reason::kNotLeader);
}

// Tells a reader which records do not need the archive.
absl::Status WithLocalStart(const absl::Status& status, Offset disk_start) {
  auto info = base::GetErrorInfo(status);
  if (!info || info->reason != base::reason::kArchiveUnreachable) return status;
  info->metadata["local_start"] = base::StrCat(disk_start.value());
  return base::WithErrorInfo(status, *info);
}

// True if the archive's start may have moved since this node read it.
bool NeedsMarkers(const broker::HostedReplica& local, const archive::ChainReader& archive) {
  return !local.replica->is_leader() || archive.StartMovesElsewhere();
}

// For an archive that has other records than the log: whether the log begins in the archive.
// Errors: UNAVAILABLE if it may, but the records before `disk_start` are not known to be the log's.
absl::StatusOr<bool> BeginsInConflictingArchive(const Metadata& metadata, GroupId group,
                                                Offset disk_start) {
  const Topic* const topic = metadata.FindTopic(TopicOf(group));
  const PartitionInfo* const partition = metadata.FindPartition(group);
  if (partition == nullptr) return false;
  const bool may_be_trimmed =
      broker::HasLocalRetention(topic->settings) || topic->settings.was_trimmed;
  if (!may_be_trimmed && topic->restored_from.empty()) return false;
  if (disk_start <= std::max(partition->archived_end, partition->first_offset)) return true;
  return base::MakeError(absl::StatusCode::kUnavailable,
                         "the archive has other records than the log; see `cairn archive status`",
                         base::reason::kArchiveUnreachable);
}

}  // namespace

NodePartition::NodePartition(NodeCore& core, PartitionRoutes& routes, std::string name,
                             GroupId group, ReadsFrom reads, broker::Isolation isolation)
    : core_(core),
      routes_(routes),
      name_(std::move(name)),
      group_(group),
      reads_(reads),
      isolation_(isolation),
      local_(core.host->Find(group)),
      has_caught_up_(local_ != nullptr) {}

std::shared_ptr<const broker::HostedReplica> NodePartition::Local() const {
  base::MutexLock lock(mutex_);
  if (local_ == nullptr) local_ = core_.host->Find(group_);
  if (local_ != nullptr && local_->partition == nullptr) return nullptr;
  return local_;
}

std::shared_ptr<RemoteLog> NodePartition::Remote(
    const std::shared_ptr<const broker::HostedReplica>& local) const {
  if (reads_ == ReadsFrom::kHere) return nullptr;
  const bool of_leader = NeedsLeader(local);
  const auto here = [&] {
    if (local != nullptr) read_here_.store(true, std::memory_order_release);
    return nullptr;
  };
  if (local != nullptr && (of_leader ? SpeaksForLeader(*local) : HasCaughtUp(*local)))
    return here();
  if (base::MutexLock lock(mutex_);
      remote_ != nullptr && remote_is_leader_ == of_leader && !read_here_) {
    return remote_;
  }
  if (!of_leader && routes_.NodeWithRecords(group_, false).value() == 0) return here();
  auto next = routes_.RemoteLogOf(group_, of_leader, reads_, isolation_);
  // A failover or a new cleanup policy changes the source between two calls of a reader. The end
  // that it has waited for must not go back.
  base::MutexLock lock(mutex_);
  if (remote_ != nullptr) next->RaiseEnds(remote_->high_watermark(), remote_->ends());
  if (read_here_.exchange(false) && local != nullptr) {
    next->RaiseEnds(EndOf(*local), local->partition->ends());
  }
  remote_ = std::move(next);
  remote_is_leader_ = of_leader;
  asked_remote_ = false;
  has_caught_up_ = false;
  return remote_;
}

bool NodePartition::SpeaksForLeader(const broker::HostedReplica& local) const {
  // A replaced leader steps down only when it has stored the new term, which a hung disk prevents.
  if (core_.leaders.Find(group_).term > local.replica->published_term()) return false;
  return local.replica->serves_reads() ||
         (reads_ != ReadsFrom::kLeader && reads_ != ReadsFrom::kLeaderForNode &&
          IsAuthority(local, core_.id(), core_.metadata()->metadata));
}

bool NodePartition::NeedsLeader(const std::shared_ptr<const broker::HostedReplica>& local) const {
  if (reads_ == ReadsFrom::kLeader || reads_ == ReadsFrom::kLeaderForNode) return true;
  if (local != nullptr) return local->partition->is_compacted();
  const auto view = core_.metadata();
  const Topic* const topic = view->metadata.FindTopic(TopicOf(group_));
  return topic != nullptr && broker::IsCompacted(topic->settings);
}

// A replica that arrived later may be behind the remote log that has served the readers so far.
bool NodePartition::HasCaughtUp(const broker::HostedReplica& local) const {
  if (has_caught_up_.load(std::memory_order_acquire)) return true;
  if (!local.partition->Find(LogPlace::End()).ok()) return false;
  {
    base::MutexLock lock(mutex_);
    if (remote_ != nullptr && remote_->high_watermark() > EndOf(local)) {
      return false;
    }
  }
  has_caught_up_.store(true, std::memory_order_release);
  return true;
}

void NodePartition::AskRemote(const std::shared_ptr<RemoteLog>& remote, const ReadRequest& request,
                              Ready done) {
  remote->Ask(request, [self = shared_from_this(), remote, find_time = request.find_time,
                        timestamp_ms = request.timestamp_ms,
                        done = std::move(done)](absl::StatusOr<ReadAnswer> answer) mutable {
    if (!answer.ok()) return done(self->WithLeader(answer.status()));
    {
      base::MutexLock lock(self->mutex_);
      if (self->remote_ == remote) {
        self->asked_remote_ = true;
      } else {
        self->remote_->RaiseEnds(remote->high_watermark(), remote->ends());
      }
      if (find_time) self->found_time_ = {timestamp_ms, answer->found};
    }
    done(absl::OkStatus());
  });
}

absl::Status NodePartition::NoReplica(
    const std::shared_ptr<const broker::HostedReplica>& local) const {
  if (const auto found = core_.host->Find(group_); found != nullptr && !found->status.ok()) {
    if (found->damaged_log == nullptr || SourcesOf(core_, group_).empty()) return found->status;
    // Other nodes have the damaged records. If one of them leads, the client is sent there.
    const auto damages = found->damaged_log->damages();
    if (core_.LeaderOf(group_).value() == 0 && !damages.empty()) {
      return log::DamagedWithoutLeader(damages.front());
    }
  }
  if (local != nullptr) return absl::OkStatus();
  const NodeId leader = core_.LeaderOf(group_);
  return WithLeader(base::MakeError(
      absl::StatusCode::kUnavailable,
      base::StrCat("this node holds no replica of ", name_, "; try another node"),
      base::reason::kNotLeader,
      leader.value() == 0
          ? std::map<std::string, std::string>{}
          : std::map<std::string, std::string>{{"leader_id", base::StrCat(leader.value())}}));
}

absl::Status NodePartition::WithLeader(const absl::Status& error) const {
  auto info = base::GetErrorInfo(error);
  if (!info || info->reason != base::reason::kNotLeader) return error;
  const NodeId leader = core_.LeaderOf(group_);
  const std::string address = core_.AddressOf(leader);
  absl::Status named = WithLeaderName(core_.metadata()->metadata, error);
  if (address.empty()) return named;
  info->metadata["leader_id"] = base::StrCat(leader.value());
  info->metadata["leader_addr"] = address;
  return base::WithErrorInfo(std::move(named), *info);
}

void NodePartition::Produce(log::Batch batch, std::optional<Offset> expected_offset,
                            ProduceCallback done) {
  absl::Status goes_on = core_.CheckNotEnded();
  if (goes_on.ok() && batch.removed > 0 && !Has(core_.metadata()->metadata, feature::kCompaction)) {
    goes_on =
        base::MakeError(absl::StatusCode::kFailedPrecondition,
                        "a batch with gaps needs version 0.3 on every node; finish the upgrade",
                        base::reason::kMixedVersions);
  }
  if (!goes_on.ok()) {
    return PostBehindAnswers([status = std::move(goes_on), done = std::move(done)]() mutable {
      done(std::move(status));
    });
  }
  auto local = Local();
  // A producer's stream outlives a replica that is opened again, as after a repair or a recovery.
  if (local == nullptr || !local->partition->CheckOpen().ok()) {
    auto reopened = core_.host->Find(group_);
    if (reopened != nullptr && reopened->partition != nullptr) local = std::move(reopened);
  }
  const NodeId leader = core_.LeaderOf(group_);
  const bool leads = local != nullptr && local->replica->is_leader();
  const bool may_forward = reads_ != ReadsFrom::kHere;
  if (!leads && may_forward && leader.value() != 0 && leader != core_.id()) {
    if (!Supports(core_.metadata()->metadata, leader, feature::kBatchRules)) {
      batch.may_begin_anywhere = batch.from_kafka = batch.append_time = false;
    }
    return routes_.Forward(leader, group_, std::move(batch), expected_offset, std::move(done));
  }
  if (local != nullptr) {
    ChooseProducerRules(core_, group_, batch);
    return local->partition->Produce(std::move(batch), expected_offset,
                                     [self = shared_from_this(), done = std::move(done)](
                                         absl::StatusOr<broker::ProduceResult> result) mutable {
                                       if (!result.ok()) result = self->WithLeader(result.status());
                                       done(std::move(result));
                                     });
  }
  PostBehindAnswers(
      [status = NoReplica(nullptr), done = std::move(done)]() mutable { done(std::move(status)); });
}

void NodePartition::PostBehindAnswers(absl::AnyInvocable<void()> task) {
  core_.host->executors(group_).loop->Post(std::move(task));
}

absl::StatusOr<std::shared_ptr<archive::ChainReader>> NodePartition::Archive(
    const broker::HostedReplica& local) const {
  const broker::TopicInfo& topic = local.spec.topic;
  const bool restored = !topic.restored_from.empty();
  const Offset disk_start = local.partition->log_start();
  // If these are equal, a client has deleted every record that the disk lacks.
  const bool deleted = disk_start == local.partition->deleted_before();
  // The internal topic of consumer groups is read from disk only, because it repeats its whole
  // state. The archive of a compacted topic has keys whose deletions the disk has dropped.
  if (deleted || local.partition->is_compacted() ||
      (disk_start <= local.spec.first_offset && !restored) || broker::IsInternalName(topic.name)) {
    return nullptr;
  }
  const auto reads = core_.archive_reads();
  if (reads != nullptr && reads->HasConflict(group_)) {
    CAIRN_ASSIGN_OR_RETURN(
        const bool is_needed,
        BeginsInConflictingArchive(core_.metadata()->metadata, group_, disk_start));
    if (!is_needed) return nullptr;
  }
  base::MutexLock lock(mutex_);
  if (archive_ == nullptr && reads != nullptr)
    archive_ = reads->Find(group_, ArchiveFolder(core_.cluster_id(), local.spec));
  if (archive_ != nullptr) {
    if (local.replica->is_leader()) archive_->NoteLeadership(local.replica->published_term());
    return archive_;
  }
  // In a cluster with an archive, the disk's first record may not be the log's first record.
  if (restored || !core_.metadata()->metadata.archive_store.is_nil()) return NoArchive(topic.name);
  const auto controller = core_.controller->shared_replica();
  if (controller == nullptr || !controller->CheckCommitKnown().ok()) {
    return base::MakeError(absl::StatusCode::kUnavailable,
                           "this node has just started and has not yet checked the archive for "
                           "older records; try again",
                           base::reason::kArchiveUnreachable);
  }
  return archive_;
}

Offset NodePartition::log_start() const {
  const auto local = Local();
  if (const auto remote = Remote(local)) return remote->log_start();
  if (local == nullptr) return {};
  return FindStart(*local).value_or(local->partition->log_start());
}

absl::StatusOr<Offset> NodePartition::FindStart(const broker::HostedReplica& local) const {
  const Offset disk_start = local.partition->log_start();
  CAIRN_ASSIGN_OR_RETURN(const auto archive, Archive(local));
  if (archive == nullptr) return disk_start;
  CAIRN_ASSIGN_OR_RETURN(const auto start, archive->Start(disk_start));
  if (!start) return ArchiveAsked();
  return std::max(*start, local.partition->deleted_before());
}

bool NodePartition::IsStartCurrent() const {
  const auto local = Local();
  if (local == nullptr || Remote(local) != nullptr) return false;
  const auto archive = Archive(*local);
  if (!archive.ok()) return false;
  if (*archive == nullptr) return true;
  return !NeedsMarkers(*local, **archive) && FindStart(*local).ok();
}

Offset NodePartition::high_watermark() const {
  const auto local = Local();
  if (const auto remote = Remote(local)) return remote->high_watermark();
  if (local == nullptr) return {};
  return EndOf(*local);
}

Offset NodePartition::EndOf(const broker::HostedReplica& local) const {
  if (isolation_ == broker::Isolation::kCommitted) return local.partition->ends().last_stable;
  // A replica that is behind may lack the deleted records, which are committed.
  return std::max(local.partition->high_watermark(), local.partition->deleted_before());
}

broker::LogEnds NodePartition::ends() const {
  const auto local = Local();
  if (const auto remote = Remote(local)) return remote->ends();
  return local == nullptr ? broker::LogEnds() : local->partition->ends();
}

absl::StatusOr<broker::FetchResult> NodePartition::ReadNow(Offset from, size_t max_bytes,
                                                           broker::ReadSource source) {
  CAIRN_RETURN_IF_ERROR(core_.CheckNotEnded());
  const auto local = Local();
  if (const auto remote = Remote(local)) return remote->Fetch(from, max_bytes);
  if (local == nullptr) return NoReplica(local);
  const auto is_on_disk = [&] { return from >= local->partition->log_start(); };
  if (is_on_disk()) {
    auto read = local->partition->ReadNow(from, max_bytes, source, isolation_);
    // Retention may have removed the records meanwhile.
    if (!absl::IsOutOfRange(read.status()) || is_on_disk()) return read;
  }
  CAIRN_RETURN_IF_ERROR(local->partition->CheckOpen());
  CAIRN_ASSIGN_OR_RETURN(const auto archive, Archive(*local));
  // Without an archive, the replica reports where the log begins.
  if (archive == nullptr) return local->partition->ReadNow(from, max_bytes, source, isolation_);

  auto read = ReadArchived(*local, *archive, from, max_bytes, source);
  if (!read.ok()) return WithLocalStart(read.status(), local->partition->log_start());
  return read;
}

absl::StatusOr<broker::FetchResult> NodePartition::ReadArchived(const broker::HostedReplica& local,
                                                                archive::ChainReader& archive,
                                                                Offset from, size_t max_bytes,
                                                                broker::ReadSource source) const {
  const Offset disk_start = local.partition->log_start();
  broker::FetchResult result;
  result.from = from;
  result.log_start = disk_start;
  result.high_watermark = std::max(EndOf(local), disk_start);
  CAIRN_ASSIGN_OR_RETURN(const auto start, archive.Start(disk_start));
  if (!start) return result;
  result.log_start = std::max(*start, local.partition->deleted_before());
  if (from < result.log_start)
    return broker::OutOfLog(from, result.log_start, result.high_watermark);

  // Without entries, the result tells the caller where to continue.
  result.from = std::min(archive.SkipEmptyBlocks(from), disk_start);
  if (result.from == disk_start) {
    auto read = local.partition->ReadNow(disk_start, max_bytes, source, isolation_);
    // Local retention has moved these records to the archive, too.
    if (absl::IsOutOfRange(read.status())) return result;
    CAIRN_RETURN_IF_ERROR(read.status());
    read->log_start = result.log_start;
    if (!read->entries.empty()) read->from = from;
    return read;
  }

  CAIRN_ASSIGN_OR_RETURN(auto batches, archive.Read(result.from, max_bytes));
  if (!batches || batches->empty()) return result;
  // The disk has the later records, and after a conflict they differ from the archived ones.
  std::erase_if(*batches, [disk_start](const log::Entry& batch) {
    return batch.header.base_offset >= disk_start;
  });
  result.from = batches->empty() ? disk_start : from;
  if (batches->empty()) return result;
  result.entries = *std::move(batches);
  if (isolation_ == broker::Isolation::kCommitted) log::HideAborted(result.entries, nullptr);
  // Archived records are committed, even if this replica does not know that yet.
  result.high_watermark =
      std::max(result.high_watermark, result.entries.back().header.end_offset());
  return result;
}

broker::RecordWait NodePartition::AwaitPause(int64_t pause_ns, Ready ready) {
  const auto local = Local();
  if (local == nullptr) return Partition::AwaitPause(pause_ns, std::move(ready));
  return local->partition->AwaitPause(pause_ns, std::move(ready));
}

void NodePartition::CountConsumed(uint64_t records, uint64_t bytes) {
  const auto local = Local();
  // Records that another node reads for this node are counted on that node.
  if (local != nullptr && Remote(local) == nullptr) local->partition->CountConsumed(records, bytes);
}

broker::RecordWait NodePartition::AwaitRecords(Offset from, Ready ready) {
  const auto local = Local();
  if (const auto remote = Remote(local)) {
    const auto id = remote->Await(
        from, [self = shared_from_this(), ready = std::move(ready)](
                  const absl::Status& status) mutable { ready(self->WithLeader(status)); });
    return {remote, id};
  }
  if (local == nullptr) {
    PostBehindAnswers([status = NoReplica(nullptr), ready = std::move(ready)]() mutable {
      ready(std::move(status));
    });
    return {};
  }
  const Offset disk_start = local->partition->log_start();
  if (const auto archive = from < disk_start ? Archive(*local).value_or(nullptr) : nullptr) {
    const auto start = archive->Start(disk_start);
    const bool known = start.ok() && *start;
    Ready then = [disk_start, ready = std::move(ready)](const absl::Status& status) mutable {
      ready(WithLocalStart(status, disk_start));
    };
    return {archive, known ? archive->AwaitRecords(from, std::move(then))
                           : archive->AwaitStart(disk_start, std::move(then))};
  }
  return local->partition->AwaitRecords(from, isolation_, std::move(ready));
}

absl::StatusOr<Offset> NodePartition::Find(LogPlace place) const {
  const auto local = Local();
  if (const auto remote = Remote(local)) return FindRemote(*remote, place);
  if (local == nullptr) return NoReplica(local);
  switch (place.kind) {
    case LogPlace::Kind::kStart:
      return FindStart(*local);
    case LogPlace::Kind::kEnd: {
      const absl::Status known = local->partition->Find(place).status();
      if (!known.ok()) return WithLeader(known);
      return high_watermark();
    }
    case LogPlace::Kind::kTime:
      return FindTime(*local, place.timestamp_ms);
    case LogPlace::Kind::kOffset:
      return place.offset;
  }
  return absl::InternalError("no such position");
}

absl::StatusOr<Offset> NodePartition::FindTime(const broker::HostedReplica& local,
                                               int64_t timestamp_ms) const {
  CAIRN_ASSIGN_OR_RETURN(const auto archive, Archive(local));
  if (archive != nullptr) {
    CAIRN_ASSIGN_OR_RETURN(const Offset start, FindStart(local));
    const Offset disk_start = local.partition->log_start();
    if (start < disk_start) {
      CAIRN_ASSIGN_OR_RETURN(const auto found, archive->FindTime(timestamp_ms));
      if (!found) return ArchiveAsked();
      if (*found < disk_start) return std::max(*found, start);
    }
  }
  const Offset end = EndOf(local);
  CAIRN_ASSIGN_OR_RETURN(const Offset found, local.partition->Find(LogPlace::Time(timestamp_ms)));
  return isolation_ == broker::Isolation::kCommitted ? std::min(found, end) : found;
}

absl::Status NodePartition::CheckRemote(RemoteLog& remote) const {
  {
    base::MutexLock lock(mutex_);
    if (asked_remote_) return absl::OkStatus();
  }
  return remote.KnowsEnds() ? absl::OkStatus() : LeaderNotAsked();
}

absl::StatusOr<Offset> NodePartition::FindRemote(RemoteLog& remote, LogPlace place) const {
  if (place.kind == LogPlace::Kind::kTime) {
    base::MutexLock lock(mutex_);
    if (!found_time_ || found_time_->first != place.timestamp_ms) return LeaderNotAsked();
    return found_time_->second;
  }
  CAIRN_RETURN_IF_ERROR(CheckRemote(remote));
  return place.kind == LogPlace::Kind::kStart ? remote.log_start() : remote.high_watermark();
}

void NodePartition::AwaitPlace(LogPlace place, EndIs end, Ready ready) {
  const auto local = Local();
  if (const auto remote = Remote(local)) {
    const bool asks = end != EndIs::kAny || place.kind != LogPlace::Kind::kEnd;
    const bool needs_start = place.kind == LogPlace::Kind::kStart && !place.allows_outdated_start;
    const bool asks_anew =
        end == EndIs::kProven || place.kind == LogPlace::Kind::kTime || needs_start;
    if (!asks_anew && (!asks || CheckRemote(*remote).ok())) return ready(absl::OkStatus());
    ReadRequest request{.await_end = true,
                        .barrier = end == EndIs::kProven,
                        .find_time = place.kind == LogPlace::Kind::kTime,
                        .timestamp_ms = place.timestamp_ms};
    if (needs_start) request.current_start.emplace(true);
    return AskRemote(remote, request, std::move(ready));
  }
  if (local == nullptr) return ready(NoReplica(local));
  if (end == EndIs::kAny) return AwaitArchive(place, std::move(ready));
  auto then = [self = shared_from_this(), place,
               ready = std::move(ready)](const absl::Status& status) mutable {
    if (!status.ok()) return ready(self->WithLeader(status));
    self->AwaitArchive(place, std::move(ready));
  };
  const bool asks_leader = end == EndIs::kProven && reads_ != ReadsFrom::kHere &&
                           !local->replica->is_leader() &&
                           routes_.NodeWithRecords(group_, true).value() != 0;
  if (asks_leader) return BarrierOfLeader(local, std::move(then));
  local->partition->AwaitPlace(place, end, std::move(then));
}

// Asks the leader for the high watermark, and waits until the local replica reaches it.
void NodePartition::BarrierOfLeader(const std::shared_ptr<const broker::HostedReplica>& local,
                                    Ready done) {
  routes_.RemoteLogOf(group_, true, reads_, broker::Isolation::kUncommitted)
      ->Ask({.barrier = true}, [self = shared_from_this(), local, done = std::move(done)](
                                   const absl::StatusOr<ReadAnswer>& answer) mutable {
        if (!answer.ok()) return done(answer.status());
        const Offset end = answer->high_watermark;
        if (local->partition->ends().high_watermark >= end) return done(absl::OkStatus());
        local->partition->AwaitRecords(end - 1, std::move(done));
      });
}

void NodePartition::AwaitArchive(LogPlace place, Ready ready) {
  const auto local = Local();
  if (Remote(local) != nullptr) return AwaitPlace(place, EndIs::kAny, std::move(ready));
  if (local == nullptr) return ready(NoReplica(local));
  if (place.kind == LogPlace::Kind::kEnd) return ready(absl::OkStatus());
  const auto found = Archive(*local);
  if (!found.ok() || *found == nullptr) return ready(found.status());
  archive::ChainReader& archive = **found;
  const bool reads_markers = !place.allows_outdated_start && NeedsMarkers(*local, archive);
  place.allows_outdated_start = true;  // each further step uses what this call has read
  const auto again = [&]() -> Ready {
    return [self = shared_from_this(), place,
            then = std::move(ready)](const absl::Status& status) mutable {
      if (!status.ok()) return then(status);
      self->AwaitArchive(place, std::move(then));
    };
  };
  if (reads_markers) {
    archive.AwaitMarkers(again());
    return;
  }

  const Offset disk_start = local->partition->log_start();
  const auto start = archive.Start(disk_start);
  if (!start.ok()) return ready(start.status());
  if (!*start) {
    archive.AwaitStart(disk_start, again());
    return;
  }
  if (place.kind == LogPlace::Kind::kStart || **start == disk_start) return ready(absl::OkStatus());

  const auto time = archive.FindTime(place.timestamp_ms);
  if (!time.ok() || *time) return ready(time.status());
  archive.AwaitTime(place.timestamp_ms, again());
}

}  // namespace cairn::cluster
