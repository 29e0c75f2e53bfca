#include "cluster/replicas/repairer.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "archive/log_match.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "cluster/peers/peer_calls.h"
#include "cluster/plan/group_id.h"
#include "cluster/replicas/compaction_state.h"
#include "cluster/replicas/entries_codec.h"
#include "consensus/raft/raft_replica.h"
#include "env/files.h"
#include "env/ownership.h"
#include "log/segment_repair.h"
#include "log/store_header.h"

namespace cairn::cluster {
namespace {

// A log that changes under each attempt is left alone for a while.
constexpr int kMostPreparations = 1'000;
constexpr const char* kNoSource = "there is no other replica to refetch it from";

using Progress = log::SegmentRepair::Progress;

// True if the header on disk proves that compaction has removed no record of the target, here or on
// the replica that sent its entries. The archived entries then equal the lost ones. Blocking.
bool HasAllRecords(env::FileSystem& fs, const log::RepairTarget& target) {
  const log::Segment& segment = *target.segment;
  const auto file = fs.Open(segment.path(), env::OpenMode::kReadOnly);
  if (!file.ok()) return false;
  std::string block(log::kStoreHeaderBytes, '\0');
  const auto read = (*file)->ReadAt(0, block);
  if (!read.ok() || *read != block.size()) return false;
  const auto header = log::DecodeStoreHeader(block);
  return header.ok() && header->format < log::kCleanedStoreFormat;
}

// The log's first damage, if all its records have been deleted and an entry follows it.
std::optional<log::Damage> FindDeletedDamage(GroupId group, const log::Log& log) {
  const std::vector<log::Damage> damages = log.damages();
  if (group == kControllerGroup || damages.empty()) return std::nullopt;
  const log::Damage& damage = *std::ranges::min_element(damages, {}, &log::Damage::first_offset);
  const bool is_deleted =
      damage.first_offset < log.start_offset() && damage.end_offset <= log.start_offset();
  const bool has_successor = damage.end_index != Index() && damage.end_index < log.end_index();
  return is_deleted && has_successor ? std::optional(damage) : std::nullopt;
}

// Where the log begins without `damage`. Blocking.
absl::StatusOr<log::LogStart> FindStartAfter(const log::Damage& damage, const log::Log& log) {
  CAIRN_ASSIGN_OR_RETURN(const std::vector<log::TermStart> terms, log.Terms());
  log::LogStart start{.offset = damage.end_offset, .index = damage.end_index};
  start.term = log.first().term;
  for (const log::TermStart& term : terms) {
    if (term.first_index < start.index) start.term = term.term;
  }
  return start;
}

std::string DescribeLoss(const consensus::RaftReplica& replica) {
  return replica.went_back()
             ? "it went back in time, and is rebuilt once the other replicas have a leader"
             : "it may have lost acknowledged entries, and votes again when it has caught up";
}

}  // namespace

// The repair of one log, segment by segment. Its steps move between the controller's loop, which
// decides and asks, the reader's executor, which copies, and the log's writer.
class Repairer::Job : public std::enable_shared_from_this<Job> {
 public:
  Job(std::shared_ptr<Repairer> owner, Patient patient, std::vector<NodeId> sources)
      : owner_(std::move(owner)), patient_(std::move(patient)), sources_(std::move(sources)) {}

  // Describes the current step. Runs on the controller's loop, like all unmarked functions.
  std::string words() const { return base::StrCat("being refetched from ", SourceName()); }
  GroupId group() const { return patient_.group; }

  void Start() {
    if (patient_.replica == nullptr) return Prepare();
    patient_.loop->Post([self = shared_from_this()] {
      self->OnLoop([self, members = self->patient_.replica->Status().configuration] {
        self->FitSourcesTo(members);
        self->Prepare();
      });
    });
  }

 private:
  // The metadata names neither a standby that is leaving, nor members that it has not heard of yet.
  void FitSourcesTo(const consensus::Configuration& members) {
    const Dependencies& with = owner_->dependencies_;
    for (const consensus::Member& member : members.members()) {
      if (member.node == with.self || std::ranges::contains(sources_, member.node)) continue;
      sources_.insert(std::ranges::find(sources_, kArchive), member.node);
    }

    // A removed node may still have an old log, with keys whose deletions were dropped.
    if (sources_.empty() || !with.may_lack_records(patient_.group)) return;
    const auto is_no_member = [&](NodeId node) {
      return node != kArchive && !members.members().empty() && !members.Contains(node);
    };
    // The first source is the leader, if one is known. This replica may learn of it late.
    sources_.erase(std::remove_if(sources_.begin() + 1, sources_.end(), is_no_member),
                   sources_.end());
  }

  // ---- hops; all end when the repairer is stopped ----

  void OnLoop(env::Executor::Task task) { owner_->scope_.Post(std::move(task)); }
  void OnReader(env::Executor::Task task) {
    patient_.reader->Post(owner_->scope_.Guard(std::move(task)));
  }
  template <typename Task>
  auto ToReader(Task task) {
    return env::On(*patient_.reader, owner_->scope_.Guard(std::move(task)));
  }
  template <typename Done>
  void RunOnLog(consensus::Replica::LogOperation operation, Done done) {
    patient_.run_on_log(std::move(operation), owner_->scope_.Bind(std::move(done)));
  }

  void Prepare() {
    CAIRN_DCHECK_ON(owner_->scope_.executor());
    if (++preparations_ > kMostPreparations) {
      return Finish(absl::AbortedError("the log changes too often"));
    }
    repair_.reset();
    auto target = std::make_shared<std::optional<log::RepairTarget>>();
    RunOnLog(
        [target](log::Log& log) {
          auto prepared = log.PrepareRepair();
          if (!prepared.ok()) return prepared.status();
          *target = *std::move(prepared);
          return absl::OkStatus();
        },
        [self = shared_from_this(), target](const absl::Status& status) {
          if (!status.ok() || !target->has_value()) return self->Finish(status);
          self->OnReader([self, target] { self->Begin(**target); });
        });
  }

  // ---- on the reader ----

  void Begin(log::RepairTarget target) {
    CAIRN_DCHECK_ON(*patient_.reader);
    // No pass changes this state while the log is damaged.
    const auto state = LoadCompactionState(*owner_->dependencies_.fs, target.directory,
                                           patient_.log->generation());
    if (!state.ok()) return FinishFromReader(state.status());
    clean_ = state->clean;
    // The target may also stand for lost files after it, so it must begin after the last pass,
    // and no other replica may have sent this one compacted entries.
    archive_matches_ = sources_ == std::vector{kArchive} && target.header.base_offset >= clean_ &&
                       HasAllRecords(*owner_->dependencies_.fs, target);
    auto begun = log::SegmentRepair::Begin(*owner_->dependencies_.fs, std::move(target));
    if (!begun.ok()) return FinishFromReader(begun.status());
    repair_ = *std::move(begun);
    Step();
  }

  // One step at a time, so that other reads get their turn.
  void Step() {
    CAIRN_DCHECK_ON(*patient_.reader);
    if (LacksSpace()) return GiveUpForSpace();
    const auto progress = repair_->Step();
    if (!progress.ok()) return FinishFromReader(progress.status());
    switch (*progress) {
      case Progress::kMore:
        return OnReader([self = shared_from_this()] { self->Step(); });
      case Progress::kEntries:
        return OnLoop([self = shared_from_this()] { self->Fetch(); });
      case Progress::kDone:
        return OnLoop([self = shared_from_this()] { self->Adopt(); });
    }
  }

  // The controller's log may use the floor.
  bool LacksSpace() const {
    const Dependencies& with = owner_->dependencies_;
    const uint64_t usable_bytes =
        with.host->counters().raft.reserve.UsableBytes(*with.fs, repair_->target().directory);
    return patient_.group != kControllerGroup && usable_bytes < consensus::kReservedFromGroupsBytes;
  }

  void GiveUpForSpace() {
    const std::string staging = env::JoinPath(repair_->target().directory, log::kRepairDirectory);
    repair_.reset();
    absl::Status status = env::RemoveTree(*owner_->dependencies_.fs, staging);
    status.Update(absl::ResourceExhaustedError("the disk has no space for the repaired segment"));
    FinishFromReader(status);
  }

  void TakeArchived(absl::StatusOr<archive::ArchivedEntries> found) {
    absl::Status taken = found.status();
    // A second copy of this cluster may have archived different records.
    if (taken.ok()) taken = archive::CheckContinues(*patient_.log, found->end);
    // The object may end with entries that are damaged here or have not arrived yet.
    const bool unknown = absl::IsDataLoss(taken) || absl::IsOutOfRange(taken);
    if (taken.ok() || (found.ok() && unknown)) {
      taken = repair_->Take(found->entries, found->term_before);
    }
    AfterTaking(taken);
  }

  void TakeAnswer(absl::StatusOr<EntriesResponse> response) {
    if (response.ok() && response->entries.empty()) {
      return OnLoop([self = shared_from_this(), response = *std::move(response)] {
        self->TakePruned(response.first, response.start_offset, response.state);
      });
    }
    AfterTaking(response.ok() ? repair_->Take(response->entries, response->term_before)
                              : response.status());
  }

  void AfterTaking(const absl::Status& taken) {
    CAIRN_DCHECK_ON(*patient_.reader);
    // The local disk has failed, so another source would not help.
    if (!taken.ok() && repair_->made().empty()) return FinishFromReader(taken);
    if (!taken.ok()) {
      return OnLoop([self = shared_from_this(), taken] { self->AskAnother(taken); });
    }
    OnReader([self = shared_from_this()] { self->Step(); });
  }

  void StartAt(const log::LogStart& first) {
    if (const absl::Status begun = repair_->StartAt(first); !begun.ok()) {
      return FinishFromReader(begun);
    }
    Step();
  }

  void FinishFromReader(absl::Status status) {
    OnLoop([self = shared_from_this(), status = std::move(status)] { self->Finish(status); });
  }

  // ---- on the controller's loop ----

  std::string SourceName() const {
    if (sources_.empty()) return "no other replica";
    const NodeId source = sources_[source_];
    if (source == kArchive) return "the archive";
    return owner_->dependencies_.controller->view()->metadata.NodeText(source);
  }

  void Fetch() {
    CAIRN_DCHECK_ON(owner_->scope_.executor());
    if (sources_.empty()) return OnLostEverywhere();
    if (sources_[source_] == kArchive) {
      if (!archive_matches_ && owner_->dependencies_.may_lack_records(patient_.group)) {
        return AskAnother(absl::FailedPreconditionError(
            "it is not used, because compaction may have removed records from this segment, and "
            "the archived ones could bring back deleted keys"));
      }
      return owner_->dependencies_.read_archive(patient_.group,
                                                {.offset = repair_->next_offset(),
                                                 .from = repair_->next_index(),
                                                 .limit = repair_->wanted_limit()},
                                                ToReader([self = shared_from_this()](auto found) {
                                                  self->TakeArchived(std::move(found));
                                                }));
    }
    EntriesRequest request;
    request.clean = clean_;
    request.group = patient_.group;
    request.from = repair_->next_index();
    request.limit = repair_->wanted_limit();
    request.max_bytes = kFetchBytes;
    owner_->dependencies_.peers->Call<calls::Entries>(
        sources_[source_], request, ToReader([self = shared_from_this()](auto answer) {
          self->TakeAnswer(std::move(answer));
        }));
  }

  // The source lacks the entries. Asks the next source, until all have failed in a row.
  void AskAnother(const absl::Status& why) {
    why_ +=
        base::StrCat(why_.empty() ? "" : "; ", SourceName(), ": ", base::StdView(why.message()));
    const bool is_replica = sources_[source_] != kArchive;
    if (is_replica && !absl::IsDataLoss(why)) may_be_intact_elsewhere_ = true;
    if (++source_ == sources_.size()) {
      source_ = 0;
      return may_be_intact_elsewhere_ ? Finish(absl::UnavailableError(why_)) : OnLostEverywhere();
    }
    Fetch();
  }

  // Waiting cannot help if the entries are corrupt on every replica, and would stop all writes.
  void OnLostEverywhere() {
    if (patient_.group != kControllerGroup && patient_.replica != nullptr)
      patient_.loop->Post([replica = patient_.replica] { replica->TolerateDamage(); });
    const auto deleted = FindDeletedDamage(patient_.group, *patient_.log);
    if (!deleted || deleted->end_index <= repair_->next_index())
      return Finish(absl::UnavailableError(sources_.empty() ? kNoSource : why_));

    OnReader([self = shared_from_this(), damage = *deleted] {
      const auto first = FindStartAfter(damage, *self->patient_.log);
      if (!first.ok()) return self->FinishFromReader(first.status());
      self->OnLoop(
          [self, first] { self->TakePruned(*first, self->patient_.log->start_offset(), ""); });
    });
  }

  // The source has removed the damaged entries by retention or a snapshot, so this log drops them,
  // too.
  void TakePruned(const log::LogStart& first, Offset start, const std::string& state) {
    if (first.index <= repair_->next_index()) {
      return AskAnother(absl::UnavailableError("it returned no entries"));
    }
    consensus::Replica::Owner::BeforeReset before;
    if (patient_.group == kControllerGroup) {
      before = owner_->dependencies_.controller->OnReset(start, state);
    }
    RunOnLog(
        [start, before](log::Log& log) {
          if (before) CAIRN_RETURN_IF_ERROR(before());
          return log.DeletePrefix(std::min(start, log.end_offset()));
        },
        [self = shared_from_this(), first](const absl::Status& status) {
          if (!status.ok()) return self->Finish(status);
          if (first.index >= self->repair_->target().end_index) return self->Prepare();
          self->OnReader([self, first] { self->StartAt(first); });
        });
  }

  void Adopt() {
    RunOnLog([self = shared_from_this()](log::Log& log) { return log.AdoptRepair(*self->repair_); },
             [self = shared_from_this()](const absl::Status& status) {
               if (!status.ok() && !absl::IsAborted(status)) return self->Finish(status);
               if (status.ok()) {
                 ++self->segments_;
                 self->fetched_ += self->repair_->fetched_entries();
                 self->why_.clear();
               }
               self->Prepare();
             });
  }

  void Finish(const absl::Status& status) {
    CAIRN_DCHECK_ON(owner_->scope_.executor());
    owner_->OnJobDone(
        patient_.group, status,
        status.ok()
            ? base::StrCat(segments_, segments_ == 1 ? " segment" : " segments", " rebuilt with ",
                           fetched_, fetched_ == 1 ? " entry of " : " entries of ", SourceName())
            : std::string(status.message()));
  }

  const std::shared_ptr<Repairer> owner_;
  const Patient patient_;
  std::vector<NodeId> sources_;
  Offset clean_;                  // of the local log; a source must be clean that far
  bool archive_matches_ = false;  // the segment under repair has lost no records to compaction
  size_t source_ = 0;
  bool may_be_intact_elsewhere_ = false;  // a replica has failed for another reason than corruption
  int preparations_ = 0;
  std::string why_;  // the errors of the sources so far
  std::unique_ptr<log::SegmentRepair> repair_;
  uint64_t segments_ = 0;
  uint64_t fetched_ = 0;
};

Repairer::Patient Repairer::OfReplica(GroupId group,
                                      std::shared_ptr<consensus::RaftReplica> replica) const {
  const broker::ShardExecutors& shard = dependencies_.host->executors(group);
  Patient patient;
  patient.group = group;
  patient.log = replica->log();
  patient.replica = replica;
  patient.loop = shard.loop;
  patient.reader = shard.reader != nullptr ? shard.reader : shard.disk;
  patient.run_on_log = [loop = shard.loop, replica = std::move(replica)](
                           consensus::Replica::LogOperation operation,
                           absl::AnyInvocable<void(absl::Status)> done) {
    loop->Post([replica, operation = std::move(operation), done = std::move(done)]() mutable {
      replica->RunOnLog(std::move(operation), std::move(done));
    });
  };
  return patient;
}

// A log that was closed or removed meanwhile may have been created anew in the same directory.
Repairer::Patient Repairer::OfClosedLog(GroupId group, std::shared_ptr<log::Log> log,
                                        std::function<std::shared_ptr<log::Log>()> here) const {
  const broker::ShardExecutors& shard = dependencies_.host->executors(group);
  Patient patient;
  patient.group = group;
  patient.log = log;
  patient.loop = shard.loop;
  patient.reader = shard.reader != nullptr ? shard.reader : shard.disk;
  patient.run_on_log = [host = dependencies_.host, loop = shard.loop, group, log = std::move(log),
                        here = std::move(here)](consensus::Replica::LogOperation operation,
                                                absl::AnyInvocable<void(absl::Status)> done) {
    loop->Post([host, group, log, here, operation = std::move(operation),
                done = std::move(done)]() mutable {
      host->group_commit(group).Run(
          log,
          [log, here, operation = std::move(operation)]() mutable {
            if (here() != log) return absl::UnavailableError("the replica was closed");
            return operation(*log);
          },
          std::move(done));
    });
  };
  return patient;
}

std::vector<Repairer::Patient> Repairer::Damaged() const {
  std::vector<Patient> patients;
  const auto controller = dependencies_.controller;
  if (auto replica = controller->shared_replica(); replica != nullptr) {
    if (replica->log()->damaged()) {
      patients.push_back(OfReplica(kControllerGroup, std::move(replica)));
    }
  } else if (auto log = controller->damaged_log(); log != nullptr) {
    patients.push_back(OfClosedLog(kControllerGroup, std::move(log),
                                   [controller] { return controller->damaged_log(); }));
  }
  for (const auto& hosted : dependencies_.host->Troubled()) {
    const GroupId group = hosted->spec.group;
    if (hosted->replica != nullptr) {
      if (hosted->replica->log()->damaged()) patients.push_back(OfReplica(group, hosted->replica));
    } else if (hosted->damaged_log != nullptr) {
      patients.push_back(
          OfClosedLog(group, hosted->damaged_log, [host = dependencies_.host, group] {
            const auto now = host->Find(group);
            return now != nullptr ? now->damaged_log : nullptr;
          }));
    }
  }
  return patients;
}

void Repairer::Look() {
  CAIRN_DCHECK_ON(scope_.executor());
  if (scope_.stopped()) return;
  const std::vector<Patient> patients = Damaged();
  const int64_t now_ms = dependencies_.clock->MonotonicNs() / 1'000'000;
  for (const Patient& patient : patients) {
    // A damaged replica must stop voting before its repair begins.
    if (patient.group == kControllerGroup) {
      const auto replica = dependencies_.controller->shared_replica();
      if (replica != nullptr) replica->CheckDamage();
    } else if (const auto hosted = dependencies_.host->Find(patient.group);
               hosted != nullptr && hosted->replica != nullptr) {
      patient.loop->Post([replica = hosted->replica] { replica->CheckDamage(); });
    }
  }
  std::erase_if(attempts_, [&](const auto& attempt) {
    return std::none_of(patients.begin(), patients.end(),
                        [&](const Patient& patient) { return patient.group == attempt.first; });
  });
  for (const Patient& patient : patients) {
    Attempts& attempts = attempts_[patient.group];
    if (attempts.duty == nullptr) attempts.duty = dependencies_.new_duty(patient.group);
    attempts.duty->MarkDue();
    if (job_ != nullptr || attempts.next_ms > now_ms) continue;
    std::vector<NodeId> sources = dependencies_.sources(patient.group);
    if (sources.empty() && !FindDeletedDamage(patient.group, *patient.log)) {
      attempts.words = kNoSource;
      attempts.duty->Report(absl::FailedPreconditionError(attempts.words));
      continue;
    }
    const auto job = std::make_shared<Job>(shared_from_this(), patient, std::move(sources));
    const auto damages = patient.log->damages();
    if (!attempts.backoff_ms.has_failed()) {
      dependencies_.event(Dependencies::Event::kBegun, patient.group,
                          base::StrCat(damages.empty() ? std::string() : Describe(damages.front()),
                                       "; ", job->words()));
    }
    job_ = job;
    job->Start();
  }
  Report(patients);
}

DamageReport Repairer::Unusable() const {
  DamageReport report;
  const auto controller = dependencies_.controller->shared_replica();
  if (controller != nullptr && controller->awaits_lost_entries())
    report[kControllerGroup] = DescribeLoss(*controller);
  for (const auto& hosted : dependencies_.host->Troubled()) {
    if (report.size() == kMaxGroupsPerDamageReport) break;
    if (hosted->replica != nullptr && hosted->replica->awaits_lost_entries()) {
      report[hosted->spec.group] = DescribeLoss(*hosted->replica);
    } else if (absl::IsDataLoss(hosted->status) && !hosted->damaged()) {
      report[hosted->spec.group] = std::string(hosted->status.message());
    }
  }
  return report;
}

void Repairer::Report(const std::vector<Patient>& patients) {
  DamageReport report = Unusable();
  const bool any = !patients.empty() || !report.empty();
  if (!std::exchange(reported_, any) && !any) return;
  for (const Patient& patient : patients) {
    if (report.size() == kMaxGroupsPerDamageReport) break;
    const auto damages = patient.log->damages();
    const auto attempts = attempts_.find(patient.group);
    std::string doing = "its repair is delayed";
    if (job_ != nullptr && job_->group() == patient.group) {
      doing = job_->words();
    } else if (attempts != attempts_.end() && !attempts->second.words.empty()) {
      doing = base::StrCat("not repaired yet: ", attempts->second.words);
    }
    report[patient.group] =
        base::StrCat(damages.empty() ? std::string("the terms in its log are unknown")
                                     : Describe(damages.front()),
                     "; ", doing);
  }
  dependencies_.report(report);
}

void Repairer::OnJobDone(GroupId group, const absl::Status& status, const std::string& words) {
  job_.reset();
  Attempts& attempts = attempts_[group];
  if (attempts.duty != nullptr) attempts.duty->Report(status);
  if (status.ok()) {
    attempts_.erase(group);
    dependencies_.event(Dependencies::Event::kDone, group, words);
    return OnRepaired(group);
  }
  attempts.next_ms = dependencies_.clock->MonotonicNs() / 1'000'000 + attempts.backoff_ms.Next();
  if (attempts.words != words) dependencies_.event(Dependencies::Event::kFailed, group, words);
  attempts.words = words;
}

void Repairer::OnRepaired(GroupId group) {
  if (group == kControllerGroup) {
    const auto replica = dependencies_.controller->shared_replica();
    if (replica == nullptr) return dependencies_.reopen(group);
    replica->CheckDamage();
    return dependencies_.controller->OnRepaired();
  }
  const auto hosted = dependencies_.host->Find(group);
  if (hosted == nullptr) return;
  if (hosted->replica == nullptr || hosted->incomplete) return dependencies_.reopen(group);
  hosted->loop->Post([replica = hosted->replica] { replica->CheckDamage(); });
}

void Repairer::Stop() {
  scope_.Stop();
  job_.reset();
}

}  // namespace cairn::cluster
