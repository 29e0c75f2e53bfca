#include "groups/coordinator.h"

#include <algorithm>
#include <utility>

#include "base/debug_check.h"
#include "env/ownership.h"
#include "groups/share/queue_report.h"
#include "groups/share/share_group.h"

namespace cairn::groups {
namespace {

// How long clients wait for the log to be read before they are told to retry.
constexpr int64_t kLoadNs = 5'000 * kNsPerMs;
// How often the coordinator looks for deleted topics, and whether an expiry is due.
constexpr int64_t kExpiryCheckNs = 1'000 * kNsPerMs;

// Limit of one group's offsets, which are rewritten in one batch with the group's record.
constexpr size_t kMaxOffsetBytes = 8 << 20;
constexpr size_t kMaxCommitBytes = 4 << 20;

// A late commit follows its marker within seconds. This many markers take about 1 MiB.
constexpr size_t kMaxUnstoredMarkers = 16'384;

// A topic has a mirror epoch only if every node knows these tags. The node that received a copy has
// set its origin.
void RecordOrigins(const TopicCatalog& topics, std::vector<CommittedOffset>& offsets) {
  std::string_view topic;
  int32_t epoch = 0;
  for (CommittedOffset& offset : offsets) {
    if (std::exchange(topic, offset.topic) != offset.topic) epoch = topics.MirrorEpochOf(topic);
    if (epoch != 0 && !offset.origin) offset.origin.emplace(OffsetOrigin{.mirror_epoch = epoch});
  }
}

}  // namespace

Coordinator::Coordinator(const Dependencies& dependencies, const CoordinatorOptions& options,
                         std::shared_ptr<broker::Partition> partition, LeadsRecord leads)
    : dependencies_(dependencies),
      options_(options),
      leads_(leads),
      log_({.executor = dependencies.executor,
            .reader = dependencies.reader,
            .clock = dependencies.clock},
           std::move(partition), table_, [this](const absl::Status& why) { OnLost(why); }) {}

// ---- the beginning and the end ----

void Coordinator::Start() {
  CAIRN_DCHECK_ON(dependencies_.executor);
  scope_.Every(kLoadNs, [this] {
    for (Task& task : std::exchange(waiting_, {})) task(nullptr, ErrorCode::kCoordinatorLoading);
    return state_ == State::kLoading;
  });
  table_.BeginLoading();
  BeginTopicExpiry();
  log_.Start(weak_from_this(), Encode(leads_), [this] { BecomeReady(); });
}

void Coordinator::BecomeReady() {
  CAIRN_DCHECK_ON(dependencies_.executor);
  CAIRN_DCHECK(state_ == State::kLoading, "the log is read once, and not after the end");
  if (const absl::Status loaded = table_.EndLoading(); !loaded.ok()) return OnLost(loaded);
  state_ = State::kReady;
  if (cluster::SharedPools* const pools = dependencies_.pools) {
    listed_pools_ = {pools->Add("groups", table_.pool()), pools->Add("new_groups", new_groups_)};
  }
  for (const auto& [id, entry] : table_.entries()) OpenStored(id, entry);
  scope_.Every(kExpiryCheckNs, [this] {
    CheckExpiry();
    return true;
  });
  for (Task& task : std::exchange(waiting_, {})) task(this, ErrorCode::kNone);
}

void Coordinator::WhenReady(Task task) {
  CAIRN_DCHECK_ON(dependencies_.executor);
  if (state_ == State::kReady) return task(this, ErrorCode::kNone);
  if (state_ == State::kEnded) return task(nullptr, ErrorCode::kNotCoordinator);
  waiting_.push_back(std::move(task));
}

void Coordinator::OnLost(const absl::Status& why) {
  if (why.ok()) return End();
  // All other errors are temporary.
  if (absl::IsDataLoss(why) || absl::IsUnimplemented(why)) dependencies_.on_failure(why);
  End(ErrorCode::kCoordinatorNotAvailable);
}

void Coordinator::End(ErrorCode error) {
  CAIRN_DCHECK_ON(dependencies_.executor);
  if (std::exchange(state_, State::kEnded) == State::kEnded) return;
  ended_with_ = error;
  scope_.Stop();
  barrier_.Stop();
  expiry_duty_.Cancel();
  for (const auto& [id, live] : live_) {
    dependencies_.executor.Cancel(live->timer);
    live->group->Dismiss(error);
  }
  listed_pools_.clear();
  log_.End();
  for (Task& task : std::exchange(waiting_, {})) task(nullptr, error);
}

// ---- offsets ----

ErrorCode Coordinator::MayCommit(const std::string& group, const MemberRef& who,
                                 const std::vector<CommittedOffset>& offsets) {
  const std::shared_ptr<Live> live = FindLive(group);
  if (live == nullptr) {
    const bool as_member = who.generation >= 0 || !who.member.empty();
    return as_member ? ErrorCode::kIllegalGeneration : ErrorCode::kNone;
  }
  const ErrorCode error = live->group->MayCommit(who, now_ns());
  const ConsumerGroup* const consumers = ConsumersOf(live);
  const bool still_owns = error == ErrorCode::kStaleMemberEpoch && consumers != nullptr &&
                          consumers->OwnsSince(who, offsets);
  return still_owns ? ErrorCode::kNone : error;
}

ErrorCode Coordinator::CheckTopicOf(const CommittedOffset& offset, const std::string& group,
                                    const MemberRef& who) {
  // A consumer without a group expects no error, and replaces the offset with its next commit.
  if (who.member.empty()) return ErrorCode::kNone;

  const std::shared_ptr<Live> live = FindLive(group);
  const bool is_stale =
      (live != nullptr && live->group->HasEarlierTopic(who, offset)) ||
      dependencies_.topics.IsEpochOfEarlierTopic(offset.topic, offset.partition, offset.epoch);
  if (!is_stale) return ErrorCode::kNone;

  // A member would repeat its commit after a retriable error, and delay the rebalance. Kafka
  // Streams ends after REBALANCE_IN_PROGRESS.
  WatchTopics(group);
  const ConsumerGroup* const consumers = ConsumersOf(live);
  if (consumers == nullptr) return ErrorCode::kIllegalGeneration;
  const auto member = consumers->members().find(who.member);
  const bool is_classic = member != consumers->members().end() && member->second.is_classic();
  return is_classic ? ErrorCode::kIllegalGeneration : ErrorCode::kUnknownMember;
}

bool Coordinator::HasRoomForOffsets(const std::string& group, size_t growth,
                                    size_t record_bytes) const {
  const GroupTable::Entry* entry = table_.Find(group);
  const size_t before = entry == nullptr ? 0 : entry->offset_bytes;
  const bool grows_too_far = growth > 0 && before + log_.queued_bytes() + growth > kMaxOffsetBytes;
  return record_bytes <= kMaxCommitBytes && !grows_too_far;
}

void Coordinator::Commit(const std::string& group, const MemberRef& who,
                         std::vector<CommittedOffset> offsets, Done done) {
  ConfirmTopics(group, who, std::move(offsets),
                [this, group, who, then = std::move(done)](std::vector<CommittedOffset> confirmed,
                                                           ErrorCode error) mutable {
                  if (error != ErrorCode::kNone) return then(error);
                  CommitConfirmed(group, who, std::move(confirmed), std::move(then));
                });
}

void Coordinator::CommitConfirmed(const std::string& group, const MemberRef& who,
                                  std::vector<CommittedOffset> offsets, Done done) {
  if (FindShareGroup(group) != nullptr) return done(ErrorCode::kUnknownGroup);
  // The mirror may mark the offsets of a group with members as copied, because none of them moves.
  const bool only_marks = !offsets.empty() && std::ranges::all_of(offsets, [](const auto& one) {
    return one.replaces && *one.replaces == one.offset;
  });
  const auto is_held = [this](const auto& one) { return dependencies_.topics.IsHeld(one.topic); };
  const bool restores = who.generation < 0 && who.member.empty() && !offsets.empty() &&
                        std::ranges::all_of(offsets, is_held);
  const ErrorCode error =
      only_marks || restores ? ErrorCode::kNone : MayCommit(group, who, offsets);
  if (error != ErrorCode::kNone || offsets.empty()) return done(error);
  if (log_.read_only()) return done(ErrorCode::kCoordinatorLoading);
  NoteCommit(group, offsets);
  RecordOrigins(dependencies_.topics, offsets);
  const size_t growth = table_.GrowthBy(group, offsets);
  std::string record = Encode(OffsetsRecord{
      .group = group, .committed_ms = dependencies_.clock.WallMs(), .offsets = std::move(offsets)});
  if (!HasRoomForOffsets(group, growth, record.size()) ||
      !HasRoomFor(group, who.sender(), growth, base::Claim::kNew)) {
    return done(ErrorCode::kTooManyOffsets);
  }
  WriteFor(group, who.sender(), growth, {std::move(record)}, std::move(done));
}

void Coordinator::CommitPending(const MemberRef& who, PendingOffsetsRecord record, Done done) {
  const std::string group = record.group;
  std::vector<CommittedOffset> offsets = std::exchange(record.offsets, {});
  ConfirmTopics(group, who, std::move(offsets),
                [this, who, pending = std::move(record), then = std::move(done)](
                    std::vector<CommittedOffset> confirmed, ErrorCode error) mutable {
                  if (error != ErrorCode::kNone) return then(error);
                  pending.offsets = std::move(confirmed);
                  CommitPendingConfirmed(who, std::move(pending), std::move(then));
                });
}

void Coordinator::CommitPendingConfirmed(const MemberRef& who, PendingOffsetsRecord record,
                                         Done done) {
  if (FindShareGroup(record.group) != nullptr) return done(ErrorCode::kUnknownGroup);
  if (const auto ended = unstored_markers_.find(record.producer);
      ended != unstored_markers_.end() && ended->second >= record.number) {
    return done(ErrorCode::kTransactionAbortable);
  }
  // Clients from before KIP-447 name no member, nor do applications that know only the group's id.
  const bool anonymous = who.generation < 0 && who.member.empty() && who.instance.empty();
  ErrorCode error = anonymous ? ErrorCode::kNone : MayCommit(record.group, who, record.offsets);
  // Producers take these two for fatal. The member's generation is still current in the first.
  if (error == ErrorCode::kRebalanceInProgress) error = ErrorCode::kNone;
  if (error == ErrorCode::kStaleMemberEpoch) error = ErrorCode::kIllegalGeneration;
  if (error != ErrorCode::kNone || record.offsets.empty()) return done(error);
  const auto is_stale = [&](const CommittedOffset& offset) {
    if (!who.member.empty()) return CheckTopicOf(offset, record.group, who) != ErrorCode::kNone;
    return dependencies_.topics.IsEpochOfEarlierTopic(offset.topic, offset.partition, offset.epoch);
  };
  // The producer aborts its transaction after this error, and continues.
  if (std::ranges::any_of(record.offsets, is_stale)) return done(ErrorCode::kIllegalGeneration);
  if (log_.read_only()) return done(ErrorCode::kCoordinatorLoading);
  record.time_ms = dependencies_.clock.WallMs();
  NoteCommit(record.group, record.offsets);
  RecordOrigins(dependencies_.topics, record.offsets);
  std::string bytes = Encode(record);
  // Pending offsets stand beside the committed ones, and are rewritten with them.
  size_t growth = bytes.size();
  if (const GroupTable::Entry* entry = table_.Find(record.group)) growth += entry->pending_bytes();
  const size_t size = bytes.size();
  const base::Claim claim =
      table_.GrowthBy(record.group, record.offsets) > 0 ? base::Claim::kNew : base::Claim::kRunning;
  if (growth > kMaxCommitBytes || !HasRoomForOffsets(record.group, growth, size) ||
      !HasRoomFor(record.group, who.sender(), size, claim)) {
    return done(ErrorCode::kTooManyOffsets);
  }
  WriteFor(
      record.group, who.sender(), size, {std::move(bytes)},
      [this, group = record.group, producer = record.producer, number = record.number,
       ticket = record.ticket, writing = writing_offsets_.emplace(record.producer, record.group),
       done = std::move(done)](ErrorCode written) mutable {
        writing_offsets_.erase(writing);
        if (written != ErrorCode::kNone) return done(written);
        if (table_.HasEnded(group, producer, number)) {
          return done(ErrorCode::kTransactionAbortable);
        }
        // The client's retry gets a new ticket.
        const bool is_ignored = table_.IsOvertaken(group, producer, number, ticket);
        done(is_ignored ? ErrorCode::kCoordinatorLoading : ErrorCode::kNone);
      });
}

void Coordinator::EndTransaction(TransactionEndRecord record, const base::PoolUser& user,
                                 Done done) {
  CAIRN_DCHECK_ON(dependencies_.executor);
  if (table_.HasEnded(record.group, record.producer, record.number)) return done(ErrorCode::kNone);
  if (log_.read_only()) return done(ErrorCode::kCoordinatorLoading);
  record.time_ms = dependencies_.clock.WallMs();
  const size_t growth = table_.GrowthByMarker(record.group, record.producer);
  if (growth == 0 || writing_offsets_.contains({record.producer, record.group})) {
    return Write({Encode(record)}, std::move(done));
  }
  if (HasRoomFor(record.group, user, growth, base::Claim::kNew)) {
    return WriteFor(record.group, user, growth, {Encode(record)}, std::move(done));
  }
  RememberMarker(record);
  // This takes no space, and proves that no other coordinator has stored offsets meanwhile.
  Write({Encode(leads_)}, std::move(done));
}

void Coordinator::RememberMarker(const TransactionEndRecord& record) {
  const auto [known, is_new] = unstored_markers_.try_emplace(record.producer, record.number);
  known->second = std::max(known->second, record.number);
  if (is_new) unstored_order_.push_back(record.producer);
  CAIRN_DCHECK(unstored_order_.size() == unstored_markers_.size(), "each producer is listed once");
  if (unstored_order_.size() <= kMaxUnstoredMarkers) return;
  unstored_markers_.erase(unstored_order_.front());
  unstored_order_.pop_front();
}

void Coordinator::ReadOffsets(const std::string& group, Read read) {
  CAIRN_DCHECK_ON(dependencies_.executor);
  CAIRN_DCHECK(state_ != State::kLoading, "requests wait until the log is read");
  log_.Confirm([this, group, read = std::move(read)](bool confirmed) mutable {
    CAIRN_DCHECK(confirmed || ended_with_ != ErrorCode::kNone,
                 "a failed barrier ends the coordinator");
    if (!confirmed) return read(nullptr, ended_with_);
    read(table_.Find(group), ErrorCode::kNone);
  });
}

// ---- calls about groups ----

Coordinator::Description Coordinator::Describe(const std::string& group) const {
  if (const auto live = FindLive(group); live != nullptr) {
    Description known{.state = std::string(live->group->state_name()),
                      .group = live->group->Record(dependencies_.clock.WallMs())};
    if (live->group->kind() == GroupKind::kConsumer) known.type = "consumer";
    if (live->group->kind() == GroupKind::kShare) known.type = kShareProtocol;
    return known;
  }
  Description description{.group = {.id = group}};
  if (table_.Find(group) != nullptr) description.state = ToString(GroupState::kEmpty);
  return description;
}

bool Coordinator::Has(const std::string& group) const {
  return live_.contains(group) || table_.Find(group) != nullptr;
}

bool Coordinator::HasMembers(const std::string& group) const {
  const std::shared_ptr<Live> live = FindLive(group);
  return live != nullptr && live->group->has_members();
}

const ConsumerGroup* Coordinator::FindConsumers(const std::string& group) const {
  return ConsumersOf(FindLive(group));
}

std::vector<Coordinator::Description> Coordinator::List() const {
  std::vector<Description> all;
  for (const auto& [id, entry] : table_.entries()) all.push_back(Describe(id));
  for (const auto& [id, live] : live_) {
    if (table_.Find(id) == nullptr) all.push_back(Describe(id));
  }
  return all;
}

void Coordinator::Forget(const std::string& group, std::vector<GoneRecord::Offset> offsets,
                         Done done) {
  const std::shared_ptr<Live> live = FindLive(group);
  const bool whole = offsets.empty();
  const bool is_share_group = FindShareGroup(group) != nullptr;
  if (!Has(group) || (is_share_group && !whole)) return done(ErrorCode::kUnknownGroup);
  if (whole && live != nullptr && live->group->has_members())
    return done(ErrorCode::kNonEmptyGroup);
  if (const auto* entry = table_.Find(group); whole && entry && entry->pending_bytes() > 0) {
    return done(ErrorCode::kNonEmptyGroup);
  }
  if (log_.read_only()) return done(ErrorCode::kCoordinatorLoading);

  // A worker that returned would create the queue again, and repeat all its jobs.
  if (is_share_group && FindShareGroup(group)->HadWorkersLately()) {
    dependencies_.executor.PostAfter(
        ShareGroup::kWorkerPauseMs * kNsPerMs,
        [self = shared_from_this(), group, then = std::move(done)]() mutable {
          if (self->ended()) return then(self->ended_with_);
          const ShareGroup* const queue = self->FindShareGroup(group);
          if (queue != nullptr && queue->HadWorkersLately()) return then(ErrorCode::kNonEmptyGroup);
          self->Forget(group, {}, std::move(then));
        });
    return;
  }

  if (whole && live != nullptr) {
    dependencies_.executor.Cancel(live->timer);
    if (is_share_group) live->group->Dismiss(ErrorCode::kUnknownGroup);
    live_.erase(group);
  }
  GoneRecord gone{.group = group, .offsets = std::move(offsets)};
  if (!whole && MayWriteTags()) gone.with_pending.emplace(true);
  Write({Encode(gone)}, std::move(done));
}

// ---- the log ----

base::PoolUser Coordinator::PayerOf(const std::string& group, base::PoolUser sender) const {
  const GroupTable::Entry* const entry = table_.Find(group);
  if (entry != nullptr && !entry->owner.empty()) sender.name = entry->owner;
  return sender;
}

bool Coordinator::HasRoomFor(const std::string& group, const base::PoolUser& sender, size_t growth,
                             base::Claim claim) const {
  if (growth == 0) return true;
  return table_.pool()->Allows(PayerOf(group, sender), growth, claim) &&
         (claim == base::Claim::kRunning || !dependencies_.admit_group ||
          dependencies_.admit_group(group, table_));
}

bool Coordinator::MayWriteTags() const {
  return !dependencies_.may_write_tags || dependencies_.may_write_tags();
}

void Coordinator::WriteFor(const std::string& group, const base::PoolUser& sender, size_t growth,
                           std::vector<std::string> records, Done done) {
  const GroupTable::Entry* const entry = table_.Find(group);
  const bool has_owner = entry != nullptr && !entry->owner.empty();
  if (!has_owner && !sender.name.empty() && !sender.privileged && MayWriteTags()) {
    records.push_back(Encode(OffsetsRecord{.group = group,
                                           .committed_ms = dependencies_.clock.WallMs(),
                                           .offsets = {},
                                           .owner = sender.name}));
  }
  if (growth == 0) return Write(std::move(records), std::move(done));
  Write(std::move(records), [lease = table_.pool()->Overdraw(PayerOf(group, sender).name, growth),
                             then = std::move(done)](ErrorCode error) mutable {
    lease.reset();
    then(error);
  });
}

void Coordinator::Write(std::vector<std::string> records, Done done) {
  CAIRN_DCHECK_ON(dependencies_.executor);
  CAIRN_DCHECK(state_ != State::kLoading, "requests wait until the log is read");
  if (ended()) return done(ended_with_);
  log_.Write(std::move(records), [this, done = std::move(done)](bool written) mutable {
    CAIRN_DCHECK(written || ended_with_ != ErrorCode::kNone,
                 "only a committed record is acknowledged");
    done(written ? ErrorCode::kNone : ended_with_);
  });
}

}  // namespace cairn::groups
