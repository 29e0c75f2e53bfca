// RaftReplica: handles requests and performs the core's actions. raft_replica_disk.cc has the work
// on the disk, and raft_replica_send.cc the messages to other nodes.
#include "consensus/raft/raft_replica.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "base/debug_check.h"
#include "base/error_info.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "consensus/peer/peer_outbox.h"
#include "env/ownership.h"

namespace cairn::consensus {
namespace {

// A leader that has been silent for this long has stopped, or was rebuilt.
constexpr int64_t kConflictSilenceMs = 10'000;

}  // namespace

RaftReplica::RaftReplica(Dependencies dependencies, Options options, std::unique_ptr<log::Log> log,
                         CoreState state, Owner& owner)
    : dependencies_(std::move(dependencies)),
      options_(options),
      owner_(owner),
      log_(std::move(log)),
      published_(log_),
      initial_(std::move(state)),
      next_offset_(log_->end_offset()),
      traces_(dependencies_.tracer, *dependencies_.clock),
      high_watermark_(log_->start_offset()) {}

RaftReplica::~RaftReplica() = default;

void RaftReplica::Start() {
  CAIRN_DCHECK_ON(*dependencies_.loop);
  if (dependencies_.heartbeats != nullptr)
    dependencies_.heartbeats->Add(options_.group, weak_from_this());
  StartCore(std::exchange(initial_, {}));
}

void RaftReplica::DropWaiting() {
  const auto reads = std::exchange(reads_, {});
  const auto outboxes = std::exchange(outboxes_, {});
  const auto stopped = std::exchange(stopped_, nullptr);
}

void RaftReplica::StartCore(const CoreState& state) {
  Enter(ReplicaPhase::kRuns);
  closed_.store(false, std::memory_order_release);
  waits_alone_.store(false, std::memory_order_release);
  ++epoch_;
  reopening_ = false;
  resetting_ = false;
  unwritten_.clear();
  ends_.clear();
  next_offset_ = log_->end_offset();
  stored_last_ = log_->end_index() - 1;
  ends_.push_back({stored_last_, next_offset_});
  reads_end_ = false;
  read_end_.reset();
  append_times_.Clear();
  // The members of a new group get time to open their logs.
  if (stored_last_ == Index(1)) append_times_.Note(stored_last_, NowMs());
  // Forget commits beyond this disk's durable entries. After a failed truncation, the reopened log
  // may hold other entries there, which were never committed.
  commit_index_ = std::min(commit_index_, persisted_);
  persisted_ = stored_last_;
  if (commit_index_ < state.snapshot_index) commit_index_ = state.snapshot_index;
  awaits_lost_entries_ = state.AwaitsLostEntries(options_.self);
  recovered_alone_ = state.recovered_alone;
  went_back_ = state.went_back;
  forgot_up_to_ = state.forgot_up_to;
  noted_ = state.committed;
  // Everything on a sole voter's disk is committed, because it led when its configuration and all
  // later entries became durable. Other replicas learn the commit index from the leader.
  const bool alone =
      !state.configurations.empty() && VotesAlone(state.configurations.rbegin()->second);
  if (alone) commit_index_ = std::max(commit_index_, state.last_index);
  CoreOptions options;
  options.self = options_.self;
  options.seed = dependencies_.random->Next();
  options.election_timeout_ms = options_.timeouts.election_ms;
  // Slightly less than heartbeat_ms, because RoundUpDeadline rounds it up to the full interval.
  options.heartbeat_ms = options_.timeouts.heartbeat_ms - TimerGridMs();
  if (dependencies_.counters->node_text) options.node_text = dependencies_.counters->node_text;
  core_ = NewRaftCore(options);
  // A sole voter stays active despite damage, because no other replica could take over.
  passive_ = log_->damaged() && !alone && !tolerates_damage_;
  core_->SetPassive(passive_);
  if (const absl::Status started = core_->Start(state, NowMs()); !started.ok()) {
    Close(started);
    return;
  }
  fault_ = absl::OkStatus();
  failure_ = absl::OkStatus();
  dependencies_.counters->changed_groups.Note(group());
  if (alone) PublishCommitted();
  Drain(ReasonsFor(ElectionReasons::Event::kStart));
}

// A replica that catches up passes through old configurations.
bool RaftReplica::VotesAlone(const Configuration& configuration) const {
  return !awaits_lost_entries() && !awaits_forgotten_entries() &&
         configuration.IsSoleVoter(options_.self);
}

std::optional<HistoryConflict> RaftReplica::conflict() const {
  const base::MutexLock lock(mutex_);
  if (!conflict_ || NowMs() - conflict_->heard_ms > kConflictSilenceMs) return std::nullopt;
  return conflict_;
}

void RaftReplica::PublishConflict() {
  const HistoryConflict& found = *core_->conflict();
  if (NowMs() - found.heard_ms > kConflictSilenceMs) return;
  const bool is_new = !conflict().has_value();
  {
    const base::MutexLock lock(mutex_);
    conflict_ = found;
  }
  if (is_new) dependencies_.counters->changed_groups.Note(group());
}

// ---- requests ----

absl::Status RaftReplica::NotLeader() const {
  const NodeId known = leader();
  if (passive_ && known.value() == 0) {
    const auto damages = log_->damages();
    if (!damages.empty()) return log::DamagedWithoutLeader(damages.front());
  }
  std::map<std::string, std::string> metadata;
  if (known.value() != 0) metadata["leader_id"] = base::StrCat(known.value());
  return base::MakeError(absl::StatusCode::kUnavailable,
                         known.value() == 0 ? "the partition currently has no leader; try again"
                                            : "this node does not lead the partition",
                         base::reason::kNotLeader, std::move(metadata));
}

absl::Status RaftReplica::CheckCommitKnown() const {
  // A new leader may hold committed entries that it does not know to be committed.
  if (serves_reads() || (knows_end() && !is_leader())) return absl::OkStatus();
  const NodeId known = leader();
  std::map<std::string, std::string> metadata;
  if (known.value() != 0) metadata["leader_id"] = base::StrCat(known.value());
  return base::MakeError(
      absl::StatusCode::kUnavailable,
      known.value() == 0
          ? "the partition currently has no leader, so its end offset is unknown; try again"
          : "this replica does not know the partition's end offset yet; try again",
      base::reason::kNotLeader, std::move(metadata));
}

absl::Status RaftReplica::CheckProposable(size_t batches) const {
  if (!failure_.ok()) return failure_;
  if (!Runs() || core_->state() != RaftState::kLeader) return NotLeader();
  if (passive_) {
    if (const auto damages = log_->damages(); !damages.empty()) {
      return log::DamagedWithoutLeader(damages.front());  // no replica has taken over
    }
  }
  CAIRN_RETURN_IF_ERROR(space_.Check());
  return core_->CheckProposable(batches);
}

absl::Status RaftReplica::Propose(std::span<log::Entry> batches) {
  CAIRN_DCHECK_ON(*dependencies_.loop);
  CAIRN_RETURN_IF_ERROR(CheckProposable(batches.size()));
  Index last = core_->last_index();
  Offset next = next_offset_;
  for (log::Entry& batch : batches) {
    CAIRN_CHECK(batch.header.base_offset == next, "batches are proposed at the end of the log");
    next = batch.header.end_offset();
    last = last + 1;
    batch.header.index = last;
    batch.header.term = core_->term();
  }
  CAIRN_RETURN_IF_ERROR(core_->Propose(batches, NowMs()));
  Drain();
  return absl::OkStatus();
}

void RaftReplica::ReadBarrier(absl::AnyInvocable<void(absl::Status)> done) {
  CAIRN_DCHECK_ON(*dependencies_.loop);
  if (waits_alone_) {
    return dependencies_.loop->Post([done = std::move(done)]() mutable { done(absl::OkStatus()); });
  }
  // A caller may find the replica before it is started.
  if (!Runs() || core_->state() != RaftState::kLeader) {
    dependencies_.loop->Post([status = failure_.ok() ? NotLeader() : failure_,
                              done = std::move(done)]() mutable { done(std::move(status)); });
    return;
  }
  const uint64_t token = next_read_++;
  reads_[token].done = std::move(done);
  core_->Read(token, NowMs());
  Drain();
}

absl::Status RaftReplica::ChangeConfiguration(const Configuration& to) {
  if (!Runs()) return failure_.ok() ? NotLeader() : failure_;
  CAIRN_RETURN_IF_ERROR(core_->ChangeConfiguration(to, NowMs()));
  NoteChange();
  // A node that is added again starts with a new outbox.
  std::erase_if(outboxes_, [&to](const auto& outbox) {
    if (to.Contains(outbox.first)) return false;
    outbox.second->Close();
    return true;
  });
  Drain();
  return absl::OkStatus();
}

void RaftReplica::Campaign() {
  if (!Runs()) return;
  const auto reasons = ReasonsFor(ElectionReasons::Event::kCampaign);
  core_->Campaign(NowMs());
  Drain(reasons);
}

void RaftReplica::AcceptLoss(LastEntry best) {
  if (!Runs()) return;
  core_->AcceptLoss(best);
  Drain();
}

void RaftReplica::TolerateDamage() {
  tolerates_damage_ = true;
  CheckDamage();
}

void RaftReplica::CheckDamage() {
  CAIRN_DCHECK_ON(*dependencies_.loop);
  if (!Runs()) return;
  if (!log_->damaged()) tolerates_damage_ = false;
  const bool passive =
      log_->damaged() && !tolerates_damage_ && !core_->configuration().IsSoleVoter(options_.self);
  const bool leads = core_->state() == RaftState::kLeader;
  if (passive == passive_ && !(passive && leads)) return;
  passive_ = passive;
  core_->SetPassive(passive);
  // Any successor has all committed entries. If there is none now, this leader takes no more
  // writes, and the next check tries again.
  if (passive && leads) BeginTransfer(BestSuccessor(), "its log is damaged").IgnoreError();
  Drain();
}

void RaftReplica::Receive(NodeId from, Message message) {
  CAIRN_DCHECK_ON(*dependencies_.loop);
  // A replica that steps aside still needs messages to hand over its lead.
  if (!Runs() && phase_ != ReplicaPhase::kStepsAside) {
    return decisions().Log({group(), "ignored a message", from, "this replica is not open"});
  }
  if (went_back()) {
    return decisions().Log({group(), "ignored a message", from, "this replica went back in time"});
  }
  if (std::holds_alternative<Wake>(message)) return StopRelyingOn(from);
  CreditDisk();
  WakeAsLeader();
  CreditNodeHeartbeats();
  if (const auto* quiesce = std::get_if<Quiesce>(&message)) return ReceiveQuiesce(from, *quiesce);
  const auto* append = std::get_if<AppendEntries>(&message);
  // The leader sends dropped entries again, at the pace of this node's disk.
  if (append != nullptr && !append->entries.empty() && dependencies_.unwritten_memory != nullptr &&
      dependencies_.unwritten_memory->overdrawn()) {
    return decisions().Log(
        {group(), "ignored entries", from, "too many entries wait for the disk"});
  }
  if (append != nullptr) leader_commit_ = append->commit;
  if (append != nullptr && !append->entries.empty()) backlog_.NoteMessage(*append);
  if (std::holds_alternative<TimeoutNow>(message)) slow_disk_.NoteAskedBy(from, NowMs());
  if (!std::holds_alternative<Probe>(message)) quiescence_.NoteMessageFrom(from);
  // A follower that was left out of the quiescence may be back on a node that sends no heartbeats.
  if (const auto outbox = outboxes_.find(from);
      std::holds_alternative<RequestVote>(message) && outbox != outboxes_.end()) {
    outbox->second->Remind();
  }
  // Only heartbeats of the known leader count. A new leader waits for the first answers.
  const bool is_heartbeat = append != nullptr && append->entries.empty() &&
                            append->term == core_->term() && from == core_->leader();
  answer_urgency_ = is_heartbeat ? Urgency::kSoon : Urgency::kNow;
  std::optional<AppendEntriesResult> result;
  if (const auto* given = std::get_if<AppendEntriesResult>(&message)) result = *given;
  const auto leader_commit = append != nullptr ? std::optional(append->commit) : std::nullopt;
  const Term leader_term = append != nullptr ? append->term : Term();
  CheckOffsets(from, message);
  const auto reasons = ReasonsFor(from, message);
  core_->Receive(from, std::move(message), NowMs());
  const bool sets_goal =
      !caught_up_ && leader_commit && leader_term == core_->term() && catch_up_term_ != leader_term;
  if (sets_goal) {
    catch_up_term_ = leader_term;
    catch_up_to_ = *leader_commit;
  }
  if (result && LeadsIn(result->term)) {
    if (const auto outbox = outboxes_.find(from); outbox != outboxes_.end()) {
      outbox->second->OnResult(*result, core_->MatchIndex(from).value_or(Index()));
      if (outbox->second->notice_deferred()) AnnounceCommitTo(from, *outbox->second);
    }
  }
  if (!traces_.empty()) {
    if (const auto match = core_->MatchIndex(from)) traces_.OnAcknowledged(from, *match);
  }
  Drain(reasons);
  answer_urgency_ = Urgency::kNow;
  if (leader_commit && Runs() && leader_term == core_->term() && from == core_->leader() &&
      HearsNodeOf(from)) {
    quiescence_.Trust(from, NowMs());
  }
  if (sets_goal && Runs()) PublishCommitted();  // this replica may be there already
  if (space_.is_held()) OnMessageWhileHeld(leader_commit);
}

ReplicaStatus RaftReplica::Status() const {
  ReplicaStatus status;
  status.open = Runs();
  status.trouble = std::string(failure_.message());
  status.high_watermark = high_watermark_;
  status.first_index = log_->first_index();
  if (core_ == nullptr) return status;
  status.state = core_->state();
  status.term = core_->term();
  status.leader = core_->leader();
  status.commit_index = core_->commit_index();
  status.last_index = core_->last_index();
  status.last_term = core_->TermAt(status.last_index);
  status.configuration = core_->configuration();
  status.configuration_index = core_->configuration_index();
  status.configuration_committed = core_->configuration_committed();
  status.own_term_committed = core_->own_term_committed();
  status.proof = CurrentProof();
  for (const Member& member : status.configuration.members()) {
    const auto match = core_->MatchIndex(member.node);
    if (!match) continue;
    status.match[member.node] = *match;
    if (member.node != options_.self) status.followers[member.node] = StatusOf(member.node, *match);
  }
  return status;
}

// ---- actions ----

void RaftReplica::Drain(const std::optional<ElectionReasons>& reasons) {
  CAIRN_DCHECK_ON(*dependencies_.loop);
  if (dependencies_.heartbeats != nullptr) dependencies_.heartbeats->NoteProgress();
  if (recovered_alone()) recovered_alone_ = core_->configuration().voter_count() <= 1;
  if (awaits_lost_entries()) awaits_lost_entries_ = core_->awaits_lost_entries();
  if (core_->conflict()) PublishConflict();
  WatchOwnDisk();
  std::vector<Action> actions = core_->TakeActions();
  if (reasons) reasons->Explain(*core_, actions);
  for (Action& action : actions) {
    if (auto* store = std::get_if<StoreEntries>(&action)) NoteStored(*store);
    if (std::holds_alternative<StateChanged>(action)) NoteChange();
    outputs_.push_back(std::move(action));
  }
  Perform();
  // The core's closing may be queued after a vote that a hung disk never stores. The actions after
  // that vote must not run, and callers must not wait for them.
  if (core_ != nullptr && stable_write_ && !outputs_.empty()) {
    if (const auto* closed = std::get_if<CoreClosed>(&outputs_.back())) {
      return OnCoreClosed(CoreClosed(*closed));
    }
  }
  if (core_ != nullptr) FollowBeforeTermIsStored();
  if (core_ != nullptr) ArmTimer();
  CheckInvariants();
}

// The commit index may be ahead of this disk, and the core's actions may wait for the stable store.
void RaftReplica::CheckInvariants() const {
  CAIRN_DCHECK(persisted_ <= stored_last_, "only entries that went to the disk are durable");
  if (!Runs() || !outputs_.empty()) return;
  CAIRN_DCHECK(stored_last_ <= core_->last_index(), "the disk gets only entries of the core's log");
  CAIRN_DCHECK(commit_index_ <= core_->last_index(), "committed entries stay in the log");
}

// Notes the entries before the disk gets them, because the next proposals and commits need them at
// once.
void RaftReplica::NoteStored(StoreEntries& store) {
  CAIRN_DCHECK(!resetting_, "the core takes no entries while the log is being replaced");
  while (!ends_.empty() && ends_.back().index >= store.first) ends_.pop_back();
  while (!unwritten_.empty() && unwritten_.back().header.index >= store.first) {
    unwritten_.pop_back();
  }
  const bool leading = core_->state() == RaftState::kLeader;
  if (!leading && !store.entries.empty()) {
    const Offset first = store.entries.front().header.base_offset;
    if (first < next_offset_) owner_.OnTruncated(first);
    traces_.OnTruncated(store.first);
  }
  append_times_.Note(store.first, NowMs(), dependencies_.counters->disks.max_excused_lag_ms());
  for (log::Entry& entry : store.entries) {
    if (!leading) dependencies_.counters->followed_entry_bytes.Add(entry.size_bytes());
    if (store.made_here) {
      entry.header.base_offset = next_offset_;
      entry.header.base_timestamp_ms = dependencies_.clock->WallMs();
      entry.header.max_timestamp_ms = entry.header.base_timestamp_ms;
    }
    next_offset_ = entry.header.end_offset();
    ends_.push_back({entry.header.index, next_offset_});
    unwritten_.push_back(entry);
    traces_.OnStored(entry, leading, core_->configuration().members().size() - 1);
  }
  if (!leading) owner_.OnAppended(store.entries);
  if (leading && !store.made_here) slow_disk_.NoteAppended(ends_.back().index, NowMs());
}

bool RaftReplica::NeedsStableWrite(const Action& action) const {
  if (std::holds_alternative<SaveVote>(action) || std::holds_alternative<ResetLog>(action)) {
    return true;
  }
  const auto* store = std::get_if<StoreEntries>(&action);
  return store != nullptr &&
         std::any_of(store->entries.begin(), store->entries.end(), [](const log::Entry& entry) {
           return entry.header.kind == log::EntryKind::kConfiguration;
         });
}

void RaftReplica::WriteStable(const Action& held) {
  StableStore::Changes changes(options_.group);
  if (const auto* vote = std::get_if<SaveVote>(&held)) changes.SetVote(vote->term, vote->vote);
  if (const auto* reset = std::get_if<ResetLog>(&held)) {
    const auto configuration = Configuration::Decode(reset->snapshot.configuration);
    CAIRN_CHECK(configuration.ok(), "the core takes no snapshot that CheckMessage refused");
    // Store it under the snapshot's last index. The record under the configuration's own index
    // belongs to the local log, and must stay if the disk cannot replace that log.
    changes.SetConfiguration(reset->snapshot.last_index, reset->snapshot.last_term, *configuration);
  }
  if (const auto* store = std::get_if<StoreEntries>(&held)) {
    for (const log::Entry& entry : store->entries) {
      if (entry.header.kind != log::EntryKind::kConfiguration) continue;
      const auto configuration = Configuration::Decode(entry.body());
      CAIRN_CHECK(configuration.ok(), "the core takes no configuration that CheckMessage refused");
      changes.SetConfiguration(entry.header.index, entry.header.term, *configuration);
    }
  }
  stable_write_ = true;
  stable_write_began_ms_ = NowMs();
  dependencies_.stable->Write(
      std::move(changes), *dependencies_.loop,
      [self = shared_from_this(), epoch = epoch_](const absl::Status& status) {
        if (epoch != self->epoch_ || self->core_ == nullptr) return;
        self->stable_write_ = false;
        // A sole voter needs no new term to serve reads of a committed log.
        if (const RaftCore& core = *self->core_;
            absl::IsResourceExhausted(status) && self->Runs() && !self->log_->failed() &&
            std::holds_alternative<SaveVote>(self->outputs_.front()) &&
            core.state() == RaftState::kLeader && core.configuration().members().size() == 1 &&
            core.configuration_index() <= self->persisted_ &&
            self->persisted_ == self->stored_last_) {
          self->OnStateChanged(
              {.state = core.state(), .term = core.term(), .leader = core.leader()});
          return self->OnDiskError(status);
        }
        // Guard F (c): a vote that is not durable closes the group; nothing of the step is sent.
        if (!status.ok()) return self->Close(status);
        Action action = std::move(self->outputs_.front());
        self->outputs_.pop_front();
        self->PerformOne(action);
        self->Perform();
        if (self->core_ != nullptr) self->ArmTimer();
      });
}

void RaftReplica::Perform() {
  while (core_ != nullptr && !stable_write_ && !outputs_.empty()) {
    if (NeedsStableWrite(outputs_.front())) return WriteStable(outputs_.front());
    Action action = std::move(outputs_.front());
    outputs_.pop_front();
    PerformOne(action);
  }
}

void RaftReplica::PerformOne(Action& action) {
  std::visit(
      [this](auto& one) {
        using T = std::decay_t<decltype(one)>;
        if constexpr (std::is_same_v<T, StoreEntries>) {
          StoreOrDelay(std::move(one));
        } else if constexpr (std::is_same_v<T, ResetLog>) {
          Reset(one);
        } else if constexpr (std::is_same_v<T, SendMessage>) {
          Send(std::move(one));
        } else if constexpr (std::is_same_v<T, CommitTo>) {
          AdvanceCommit(one.index);
        } else if constexpr (std::is_same_v<T, StateChanged>) {
          OnStateChanged(one);
        } else if constexpr (std::is_same_v<T, ReadReady>) {
          FinishRead(one);
        } else if constexpr (std::is_same_v<T, CoreClosed>) {
          OnCoreClosed(one);
        } else {
          static_assert(std::is_same_v<T, SaveVote>);  // durable by now; nothing more to do
        }
      },
      action);
}

void RaftReplica::OnStateChanged(const StateChanged& change) {
  const bool leads = change.state == RaftState::kLeader;
  const bool led = is_leader_.exchange(leads, std::memory_order_acq_rel);
  if (!leads) {
    serves_.store(false, std::memory_order_release);
    may_read_.store(false, std::memory_order_release);
    space_.ForgetQuorum();
    slow_disk_.Clear();
  }
  const Term old_term = Term(term_.exchange(change.term.value(), std::memory_order_acq_rel));
  const NodeId old = NodeId(leader_.exchange(change.leader.value(), std::memory_order_acq_rel));
  if (led && !leads) {
    CloseOutboxes();
    owner_.OnAbandoned(failure_.ok() ? NotLeader() : failure_);
    traces_.Abandon(failure_.ok() ? NotLeader() : failure_);
  }
  // A non-follower in a new term started an election; a pre-vote begins none.
  if (change.state != RaftState::kFollower && change.term > old_term) {
    dependencies_.counters->elections.Add();
    ++failed_elections_;
  }
  if (change.leader.value() != 0) {
    failed_elections_ = elections_in_a_row_ = 0;
    decided_term_ = std::max(decided_term_, change.term);
  }
  dependencies_.counters->changed_groups.Note(group());
  if (old != change.leader && change.leader.value() != 0) {
    dependencies_.counters->leader_changes.Add();
  }
  if (old != change.leader || led != leads) owner_.OnLeader(change.leader);
}

}  // namespace cairn::consensus
