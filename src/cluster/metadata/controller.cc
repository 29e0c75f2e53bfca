#include "cluster/metadata/controller.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "base/error_info.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "cluster/metadata/command_records.h"
#include "cluster/plan/group_id.h"
#include "consensus/raft/raft_replica.h"
#include "env/files.h"
#include "env/ownership.h"
#include "log/records.h"

namespace cairn::cluster {
namespace {

constexpr size_t kReadBytes = 1 << 20;
constexpr Term kFirstTerm{1};
constexpr Index kFirstIndex{1};
// The pause before an unreadable log is read again.
constexpr int64_t kApplyPauseNs = 500'000'000;
constexpr int64_t kSnapshotRetryNs = 10'000'000'000;

// True if a retry cannot help, because the stored data is at fault and not the device.
bool IsForGood(const absl::Status& stuck) {
  return absl::IsDataLoss(stuck) || absl::IsUnimplemented(stuck);
}

bool WasDiscarded(const consensus::StableStore::GroupState& stored) {
  return stored.departure.term != Term();
}

// Whether the log was ever used, by the evidence of the stable store and of the directory.
absl::StatusOr<bool> HadLog(env::FileSystem& fs, const consensus::StableStore::GroupState& stored,
                            const std::string& data_dir) {
  if (WasDiscarded(stored)) return stored.has_replica();
  // Replicas are made only by committed commands.
  const auto topics = fs.List(env::JoinPath(data_dir, "topics"));
  if (!absl::IsNotFound(topics.status())) CAIRN_RETURN_IF_ERROR(topics.status());
  return stored.term > kFirstTerm || (topics.ok() && !topics->empty());
}

}  // namespace

Controller::Controller(Dependencies dependencies, Listener listener)
    : dependencies_(std::move(dependencies)),
      listener_(std::move(listener)),
      directory_(env::JoinPath(dependencies_.data_dir, "controller")),
      snapshot_(std::make_shared<MetadataSnapshotFile>(
          *dependencies_.fs, env::JoinPath(directory_, "metadata.snapshot"))),
      own_view_(std::make_shared<MetadataView>()),
      view_(own_view_) {}

absl::StatusOr<Controller::Opened> Controller::Open(consensus::StableStore& stable,
                                                    const base::Uuid& cluster_id,
                                                    NodeId first_voter) {
  env::FileSystem& fs = *dependencies_.fs;
  log::LogOptions options;
  options.directory = directory_;
  options.topic_id = cluster_id;
  options.segment_bytes = dependencies_.log.segment_bytes;
  const absl::Status exists = fs.Stat(env::JoinPath(directory_, "log-start")).status();
  if (!exists.ok() && !absl::IsNotFound(exists)) return exists;
  CAIRN_ASSIGN_OR_RETURN(const auto stored, stable.Load(kControllerGroup));
  CAIRN_ASSIGN_OR_RETURN(const bool had_log, HadLog(fs, stored, dependencies_.data_dir));
  if (WasDiscarded(stored)) first_voter = NodeId();
  if (!exists.ok()) {
    if (had_log) return absl::DataLossError(directory_ + "/log-start is missing; restore it");
    CAIRN_RETURN_IF_ERROR(env::CreateDirs(fs, directory_));
    if (first_voter.value() != 0) {
      consensus::StableStore::Changes changes(kControllerGroup);
      changes.SetVote(kFirstTerm, NodeId());
      changes.SetConfiguration(kFirstIndex, kFirstTerm,
                               consensus::Configuration::OfVoters({first_voter}));
      CAIRN_RETURN_IF_ERROR(stable.WriteNow(std::move(changes)));
    }
    CAIRN_RETURN_IF_ERROR(log::Log::Create(fs, *dependencies_.clock, options));
  }
  Opened opened;
  log::RecoveryReport report;
  CAIRN_ASSIGN_OR_RETURN(opened.log, log::Log::Open(fs, *dependencies_.clock, options, report));
  // Forming the cluster may have been cut off between the log's creation and its first entry.
  if (first_voter.value() != 0 && opened.log->end_index() == kFirstIndex) {
    if (had_log) return absl::DataLossError(directory_ + " has lost its entries; restore it");
    const std::vector<log::Entry> first = {log::MakeControlEntry(
        log::EntryKind::kConfiguration, consensus::Configuration::OfVoters({first_voter}).Encode(),
        kFirstIndex, kFirstTerm, Offset(0), dependencies_.clock->WallMs())};
    CAIRN_RETURN_IF_ERROR(opened.log->Write(first));
    CAIRN_RETURN_IF_ERROR(opened.log->Sync());
  }
  CAIRN_RETURN_IF_ERROR(consensus::CheckLogReachesCommit(*opened.log, stable, kControllerGroup,
                                                         consensus::LogKeeps::kAllRecords));
  opened.state = consensus::RecoverCoreState(*opened.log, stable, kControllerGroup);
  if (!opened.state.ok() && !opened.log->damaged()) return opened.state.status();
  CAIRN_ASSIGN_OR_RETURN(MetadataSnapshot snapshot, snapshot_->Load());
  metadata_ = std::move(snapshot.metadata);
  applied_ = snapshot.applied;
  if (applied_ < opened.log->start_offset()) {
    return absl::DataLossError(
        base::StrCat(directory_, " begins at offset ", opened.log->start_offset().value(),
                     ", but its snapshot ends at ", applied_.value(), "; restore it from a copy"));
  }
  Publish();
  return opened;
}

absl::Status Controller::RemoveFiles() {
  CAIRN_RETURN_IF_ERROR(env::RemoveTree(*dependencies_.fs, directory_));
  return dependencies_.fs->SyncDir(dependencies_.data_dir);
}

void Controller::SetReplica(std::shared_ptr<consensus::RaftReplica> replica) {
  const base::MutexLock lock(mutex_);
  replica_ = std::move(replica);
}

std::shared_ptr<consensus::RaftReplica> Controller::shared_replica() const {
  const base::MutexLock lock(mutex_);
  return replica_;
}

std::shared_ptr<log::Log> Controller::damaged_log() const {
  base::MutexLock lock(mutex_);
  return damaged_log_;
}

void Controller::SetDamagedLog(std::shared_ptr<log::Log> log) {
  base::MutexLock lock(mutex_);
  damaged_log_ = std::move(log);
}

std::shared_ptr<const MetadataView> Controller::view() const {
  // Its address differs between threads. All copies give the same result.
  static thread_local const char thread_mark = 0;
  ViewCopy& copy = view_copies_[std::hash<const void*>()(&thread_mark) % kViewCopies];
  const base::MutexLock of_copy(copy.mutex);
  if (copy.version != view_version_) {
    const base::MutexLock lock(mutex_);
    copy.version = view_version_;
    copy.view = {std::make_shared<std::shared_ptr<const MetadataView>>(view_), view_.get()};
  }
  return copy.view;
}

std::shared_ptr<const MetadataView> Controller::own_view() const {
  const base::MutexLock lock(mutex_);
  return own_view_;
}

bool Controller::has_adopted() const {
  const base::MutexLock lock(mutex_);
  return view_ != own_view_;
}

void Controller::Adopt(std::shared_ptr<const MetadataView> fetched) {
  CAIRN_DCHECK_ON(*dependencies_.loop);
  {
    const base::MutexLock lock(mutex_);
    if (fetched->applied <= view_->applied) return;
    view_ = std::move(fetched);
    ++view_version_;
  }
  listener_.on_metadata(view());
}

void Controller::DropAdopted() {
  CAIRN_DCHECK_ON(*dependencies_.loop);
  {
    const base::MutexLock lock(mutex_);
    if (view_ == own_view_) return;
    view_ = own_view_;
    ++view_version_;
  }
  listener_.on_metadata(view());
}

// ---- commands ----

void Controller::Propose(const Command& command, std::string_view request_id, Done done) {
  CAIRN_DCHECK_ON(*dependencies_.loop);
  if (IsForGood(stuck_)) return done(stuck_, applied_);
  if (!stuck_.ok()) return done(absl::UnavailableError(stuck_.message()), applied_);
  const absl::StatusOr<std::string> encoded = EncodeForLog(command);
  if (!encoded.ok()) return done(encoded.status(), applied_);
  log::BatchBuilder builder;
  builder.Add(request_id.empty() ? std::nullopt : std::optional(request_id), *encoded,
              dependencies_.clock->WallMs());
  const Offset offset = replica_->next_offset();
  log::Entry entry = log::MakeBatchEntry(builder.Take(), Index(), Term(), offset);
  if (const absl::Status taken = replica_->Propose({&entry, 1}); !taken.ok()) {
    return done(taken, applied_);
  }
  proposals_[offset] = std::move(done);
}

void Controller::WhenApplied(Offset offset, absl::AnyInvocable<void()> done) {
  dependencies_.loop->Post([this, offset, done = std::move(done)]() mutable {
    if (applied_ >= offset) return done();
    waiting_.emplace(offset, std::move(done));
  });
}

void Controller::OnCommitted(Offset high_watermark) {
  CAIRN_DCHECK_ON(*dependencies_.loop);
  high_watermark_ = high_watermark;
  if (!stuck_.ok() || high_watermark <= applied_) return;
  stuck_ = ApplyUpTo(high_watermark);
  Tell();
  if (!stuck_.ok()) {
    listener_.on_stuck(stuck_);
    if (!IsForGood(stuck_)) ApplyLater();
  }
  MaybeCompact();
}

void Controller::OnCaughtUp() {
  caught_up_ = true;
  if (applied_ > Offset()) Tell();  // a new cluster has no metadata yet
}

void Controller::ApplyLater() {
  dependencies_.loop->PostAfter(kApplyPauseNs, [weak = weak_from_this()] {
    const auto self = weak.lock();
    if (self != nullptr && !IsForGood(self->stuck_)) self->ApplyAgain();
  });
}

void Controller::ApplyAgain() {
  if (stuck_.ok()) return;
  stuck_ = absl::OkStatus();
  OnCommitted(high_watermark_);
}

// Tells the listener and all waiting callers of the new applied_.
void Controller::Tell() {
  CAIRN_DCHECK_ON(*dependencies_.loop);
  Publish();
  if (caught_up_ && stuck_.ok()) informed_.store(true);
  while (!waiting_.empty() && waiting_.begin()->first <= applied_) {
    auto done = std::move(waiting_.begin()->second);
    waiting_.erase(waiting_.begin());
    done();
  }
  listener_.on_metadata(view());
}

absl::Status Controller::ApplyUpTo(Offset end) {
  const auto log = replica_->log();
  while (applied_ < end) {
    CAIRN_ASSIGN_OR_RETURN(const auto entries, log->Read(applied_, end, kReadBytes));
    if (entries.empty()) return absl::DataLossError("the controller's log ends early");
    for (const log::Entry& entry : entries) {
      CAIRN_RETURN_IF_ERROR(ForEachCommand(
          entry, applied_, [this](const CommandRecord& record) { return ApplyRecord(record); }));
    }
  }
  return absl::OkStatus();
}

absl::Status Controller::ApplyRecord(const CommandRecord& record) {
  CAIRN_ASSIGN_OR_RETURN(const Command command, DecodeCommand(record.command));
  auto result = Apply(metadata_, command);
  applied_ = record.offset + 1;
  ++applied_since_snapshot_;
  listener_.on_applied(record.request_id, command, result);
  if (auto proposal = proposals_.extract(record.offset)) {
    Publish();
    proposal.mapped()(std::move(result), applied_);
  }
  return absl::OkStatus();
}

void Controller::OnRepaired() {
  if (absl::IsDataLoss(stuck_)) ApplyAgain();
}

void Controller::OnAbandoned(const absl::Status& error) {
  for (auto& [offset, done] : std::exchange(proposals_, {})) done(error, applied_);
}

void Controller::DropWaiting() {
  const auto proposals = std::exchange(proposals_, {});
  const auto waiting = std::exchange(waiting_, {});
  if (replica_ != nullptr) replica_->DropWaiting();
}

void Controller::OnLeader(NodeId leader) { listener_.on_leader(leader); }

void Controller::Publish() {
  auto view = std::make_shared<MetadataView>(MetadataView{metadata_, applied_});
  base::MutexLock lock(mutex_);
  const bool keeps_adopted = view_ != own_view_ && view_->applied > applied_;
  own_view_ = std::move(view);
  if (keeps_adopted) return;

  view_ = own_view_;
  ++view_version_;
}

// ---- snapshots ----

// The state may be ahead of the snapshot's index. Later commands that it already includes are
// skipped by their offset.
std::string Controller::SnapshotState() { return MetadataSnapshot::Encode(applied_, metadata_); }

consensus::Replica::Owner::BeforeReset Controller::OnReset(Offset start, const std::string& state) {
  auto snapshot = MetadataSnapshot::Decode(state);
  absl::Status status = snapshot.status();
  if (status.ok() && snapshot->applied < start) {
    status = absl::DataLossError("a metadata snapshot ends before the log begins");
  }
  if (!status.ok()) {
    listener_.on_stuck(status);
    return [status] { return status; };
  }
  stuck_ = absl::OkStatus();  // the snapshot replaces the stuck command
  if (snapshot->applied > applied_) {
    metadata_ = std::move(snapshot->metadata);
    applied_ = snapshot->applied;
    listener_.on_skipped();
    Tell();
  }
  // Write the snapshot even if memory has nothing new, because the file may be older. A log without
  // the state before its start is useless.
  return [file = snapshot_, applied = applied_,
          encoded = MetadataSnapshot::Encode(applied_, metadata_)] {
    return file->Write(applied, encoded);
  };
}

void Controller::MaybeCompact() {
  if (compacting_ || applied_since_snapshot_ < dependencies_.log.compact_every) return;
  compacting_ = true;
  Compact();
}

void Controller::Compact() {
  applied_since_snapshot_ = 0;
  snapshot_duty_.MarkDue();
  replica_->RunOnLog(
      [file = snapshot_, applied = applied_,
       encoded = MetadataSnapshot::Encode(applied_, metadata_)](log::Log& log) {
        CAIRN_RETURN_IF_ERROR(file->Write(applied, encoded));
        return log.DeletePrefix(applied);
      },
      [this](const absl::Status& status) {
        snapshot_duty_.Report(status);
        compacting_ = !status.ok();
        if (status.ok()) return;
        dependencies_.loop->PostAfter(kSnapshotRetryNs, [weak = weak_from_this()] {
          if (const auto self = weak.lock()) self->Compact();
        });
      });
}

}  // namespace cairn::cluster
