#include "groups/share/share_group.h"

#include <algorithm>
#include <utility>

#include "base/escaped_name.h"
#include "cluster/plan/settings/share_settings.h"
#include "groups/coordinators.h"
#include "kafka/subscription.h"

namespace cairn::groups {
namespace {

// How often members, nodes and watches are checked.
constexpr int64_t kShareTickMs = 1'000;
// Locks and delays that end within this time share a write.
constexpr int64_t kShareTimerSlackMs = 5;
// The sessions of a node end when it has not answered for this long.
constexpr int64_t kSilentNodeMs = 3'000;
// The heartbeat interval while a member's topics have no start offsets.
constexpr int32_t kShareHurryMs = 100;
// The most that the new offsets of one exchange add to the group.
constexpr size_t kExchangeGrowthBytes = kMaxShareFetchRecords * kUnfinishedRecordBytes;
// A job takes this much in the live and the committed state, with the allocator's overhead.
constexpr size_t kScheduledJobMemoryBytes = 40;
// After a Kafka worker was busy this long, all members share all partitions for a while.
constexpr int64_t kSlowJobMs = 1'000;
constexpr int64_t kSharesAllMs = 600'000;

DeliveryRules DeliveryRulesOf(const cluster::GroupSettings& settings) {
  DeliveryRules rules{.lock_ms = ValueOf(settings, cluster::kShareLockDuration),
                      .delivery_limit = ValueOf(settings, cluster::kShareDeliveryLimit),
                      .max_unfinished = ValueOf(settings, cluster::kShareMaxUnfinished),
                      .max_retry_delay_ms = ValueOf(settings, cluster::kMaxRetryDelay),
                      .allows_renewals = TextOf(settings, cluster::kShareRenewals) == "true"};
  if (IsSet(settings, cluster::kRetryDelay)) {
    rules.retry_delay_ms = ValueOf(settings, cluster::kRetryDelay);
  }
  return rules;
}

bool HasValidIndexes(const ShareExchangeCall& call) {
  const auto is_valid = [&call](const auto& item) {
    return item.partition >= 0 && item.partition < std::ssize(call.partitions);
  };
  const auto has_all_times = [](const ReadNote& note) {
    return !note.due_ms || std::ssize(*note.due_ms) == note.end - note.first;
  };
  return std::ranges::all_of(call.notes, is_valid) &&
         std::ranges::all_of(call.notes, has_all_times) &&
         std::ranges::all_of(call.steps, [&](const ShareStep& step) {
           return std::ranges::all_of(step.acks, is_valid) &&
                  std::ranges::all_of(step.sources, is_valid);
         });
}

}  // namespace

ShareGroup::ShareGroup(Dependencies dependencies, const ShareTable& stored)
    : dependencies_(std::move(dependencies)),
      id_(stored.group().group),
      queue_(stored, Refresh(), dependencies_.topics),
      members_(stored, conditions_.now_ms),
      stored_unfinished_(queue_.unfinished()),
      incarnation_(static_cast<int64_t>(dependencies_.random.Next() >> 2) + 1),
      is_frozen_(!MayChange()),
      letters_duty_(node().duties(), telemetry::Duty::kDeadLetters,
                    "queue " + base::EscapeName(id_)) {}

cluster::Node& ShareGroup::node() const { return dependencies_.coordinators.node(); }

void ShareGroup::AwaitSettings() {
  awaits_settings_ = true;
  ConfirmSettings();
}

void ShareGroup::ConfirmSettings() {
  dependencies_.barrier.Await(scope_.Guard([this](bool is_confirmed) {
    const bool is_first = std::exchange(awaits_settings_, false);
    if (is_first || is_confirmed) may_miss_settings_ = !is_confirmed;
  }));
}

// A node that has just started may have old settings.
bool ShareGroup::MayChange() const {
  return !dependencies_.is_read_only() && node().gate().caught_up();
}

const ShareQueue::Conditions& ShareGroup::Refresh() {
  conditions_.now_ms = node().clock().MonotonicNs() / kNsPerMs;
  conditions_.wall_ms = node().clock().WallMs();

  const bool is_informed = node().gate().caught_up();
  const int64_t version = dependencies_.topics.version();
  const bool is_outdated = settings_version_ != version;
  settings_version_ = is_informed ? version : -1;
  if (is_outdated) {
    const auto view = node().metadata();
    settings_ =
        cluster::WithQueueDefaults(cluster::SettingsOfGroup(view->metadata.group_settings, id_));
    declared_ = cluster::DeclaredTopics(settings_);
    is_paused_ = TextOf(settings_, cluster::kQueuePaused) == "true";
    conditions_.rules = DeliveryRulesOf(settings_);
    if (is_informed) conditions_.rules.discards = cluster::DiscardsOf(settings_);
    conditions_.is_managed = Has(view->metadata, cluster::feature::kManagedQueues);
    conditions_.find_gaps = [&owner = node()](const SharePartition& id) {
      return owner.metadata()->metadata.GapsOf(id.topic, id.partition);
    };
  }
  conditions_.is_paused = is_paused_ || may_miss_settings_;
  return conditions_;
}

void ShareGroup::MeasureRoom() {
  conditions_.room = ShareQueue::Room::kEnough;
  if (dependencies_.has_room(kExchangeGrowthBytes, base::Claim::kNew)) return;
  const bool has_little = dependencies_.has_room(kUnfinishedRecordBytes, base::Claim::kRunning);
  conditions_.room = has_little ? ShareQueue::Room::kLittle : ShareQueue::Room::kNone;
}

void ShareGroup::MakeScheduleRoom(int64_t jobs) {
  const base::MemoryPool& memory = *dependencies_.coordinators.options().schedule_memory;
  const size_t free_bytes =
      memory.limit_bytes() - std::min(memory.limit_bytes(), memory.used_bytes());
  size_t room = std::min(static_cast<size_t>(jobs), free_bytes / kScheduledJobMemoryBytes);

  // The room for an exchange stays free, so that due jobs are still delivered at full speed.
  while (room > 0 && !dependencies_.has_room(room * kScheduledJobBytes + kExchangeGrowthBytes,
                                             base::Claim::kNew)) {
    room /= 2;
  }
  conditions_.max_scheduled = queue_.scheduled() + static_cast<int64_t>(room);
}

bool ShareGroup::CommitsManagedLevel() {
  constexpr int32_t kLevel = cluster::feature::kManagedQueues.level;
  if (node().metadata()->metadata.feature_level >= kLevel) return true;

  if (conditions_.is_managed && !commits_level_) {
    commits_level_ = true;
    // After a failure, the next request tries again.
    node().commands().Run(
        cluster::SetFeatureLevel{kLevel},
        scope_.Bind([this](const absl::StatusOr<cluster::CommandResult>& /*result*/) {
          commits_level_ = false;
        }));
  }
  return false;
}

bool ShareGroup::IsDeclared(const std::string& topic) const {
  return declared_.empty() || std::ranges::binary_search(declared_, topic);
}

// ---- the log ----

bool ShareGroup::Store(std::vector<std::string> records, size_t growth) {
  std::ranges::move(members_.PopRecords(), std::back_inserter(records));
  queue_.PopRecords(records);

  const int64_t added = queue_.unfinished() - stored_unfinished_;
  const int64_t scheduled = queue_.scheduled() - stored_scheduled_;
  stored_unfinished_ = queue_.unfinished();
  stored_scheduled_ = queue_.scheduled();
  if (added > 0) growth += static_cast<size_t>(added) * kUnfinishedRecordBytes;
  if (scheduled > 0) growth += static_cast<size_t>(scheduled) * kScheduledJobBytes;

  const size_t memory_bytes = static_cast<size_t>(queue_.scheduled()) * kScheduledJobMemoryBytes;
  if (memory_bytes != schedule_memory_.size_bytes()) {
    if (schedule_memory_.empty()) {
      schedule_memory_ = dependencies_.coordinators.options().schedule_memory->Overdraw(0);
    }
    schedule_memory_.Resize(memory_bytes);
  }

  const bool has_changes = !records.empty();
  if (has_changes) {
    writes_.emplace_back();
    dependencies_.write(std::move(records), growth, [this](ErrorCode error) {
      std::vector<Done> waiting = std::move(writes_.front());
      writes_.pop_front();
      for (Done& done : waiting) done(error);
    });
  }

  for (auto& [node_id, agent] : agents_) {
    const bool is_current =
        agent.watch.version == queue_.version() && agent.watch.incarnation == incarnation_;
    if (!is_current) AnswerWatch(agent);
  }
  SendDeadLetters();
  dependencies_.reschedule();
  return has_changes;
}

void ShareGroup::AfterWrites(Done done) {
  if (writes_.empty()) return done(ErrorCode::kNone);
  writes_.back().push_back(std::move(done));
}

// ---- workers ----

void ShareGroup::HandleHeartbeat(ShareBeat beat,
                                 absl::AnyInvocable<void(const ShareBeatAnswer&)> done) {
  Refresh();
  is_new_ = false;
  int32_t heartbeat_ms = ValueOf(settings_, cluster::kShareHeartbeatInterval);
  bool is_full = false;
  size_t added_bytes = 0;

  const auto find_topic = [&](const std::string& name) {
    const ErrorCode started = StartTopic(name, DefaultStart::kLatest);
    if (started == ErrorCode::kUnknownTopicOrPartition) awaited_topics_.insert(name);
    if (started == ErrorCode::kOffsetNotAvailable && MayChange()) heartbeat_ms = kShareHurryMs;
    if (started == ErrorCode::kGroupFull && !HasTopic(name)) is_full = true;
    return HasTopic(name) && IsDeclared(name) ? dependencies_.topics.Find(name) : std::nullopt;
  };

  const auto admit = [&](size_t growth) {
    if (!MayChange()) return ErrorCode::kCoordinatorLoading;
    added_bytes = growth;
    const bool has_room = dependencies_.has_room(growth, base::Claim::kRunning);
    return has_room ? ErrorCode::kNone : ErrorCode::kGroupFull;
  };

  ShareBeatAnswer answer = members_.HandleHeartbeat(
      std::move(beat), {find_topic, admit, conditions_.now_ms < shares_all_until_ms_},
      conditions_.now_ms);
  if (is_full) answer = {.error = ErrorCode::kGroupFull};
  answer.heartbeat_ms = heartbeat_ms;

  const bool has_changes = Store({}, added_bytes);
  if (!has_changes || dependencies_.is_read_only()) return done(answer);
  AfterWrites([stored = std::move(answer), then = std::move(done)](ErrorCode error) mutable {
    then(error == ErrorCode::kNone ? stored : ShareBeatAnswer{.error = error});
  });
}

bool ShareGroup::AdmitCall(const ShareExchangeCall& call) {
  Agent& agent = agents_[call.node];
  if (agent.run == call.run && call.ticket <= agent.ticket) return false;

  if (agent.run != call.run) {
    agent.run = call.run;
    queue_.EndSessions(
        [&call](const LockHolder& holder) {
          return holder.node == call.node && holder.run != call.run;
        },
        DeliveryState::Delivery::kCounts);
  }

  agent.ticket = call.ticket;
  agent.silent_since_ms.reset();
  return true;
}

void ShareGroup::StartFetchedTopics(const ShareExchangeCall& call, ShareExchangeAnswer& answer) {
  std::map<std::string_view, ErrorCode> started;
  for (const ShareStep& step : call.steps) {
    for (const ShareStep::Source& source : step.sources) {
      ErrorCode& error = answer.partitions[static_cast<size_t>(source.partition)].error;
      if (error == ErrorCode::kNone) continue;
      const std::string& topic = call.partitions[static_cast<size_t>(source.partition)].topic;
      if (!started.contains(topic)) {
        started[topic] =
            StartTopic(topic, step.session == 0 ? DefaultStart::kEarliest : DefaultStart::kLatest);
      }
      if (started[topic] == ErrorCode::kGroupFull) error = ErrorCode::kGroupFull;
    }
  }
}

void ShareGroup::Exchange(const ShareExchangeCall& call, AnswerDone<ShareExchangeCall> done) {
  if (!HasValidIndexes(call)) return done(ShareExchangeAnswer{ErrorCode::kInvalidRequest});
  Refresh();

  int64_t not_due = 0;
  for (const ReadNote& note : call.notes) not_due += note.due_ms ? note.end - note.first : 0;
  const bool schedules = not_due > 0 && conditions_.is_managed;
  const bool is_ready = MayChange() && !awaits_settings_ && (!schedules || CommitsManagedLevel());
  if (!is_ready) return done(ShareExchangeAnswer{ErrorCode::kCoordinatorLoading});
  const bool is_admitted = AdmitCall(call);
  if (!is_admitted) return done(ShareExchangeAnswer{ErrorCode::kCoordinatorLoading});

  if (std::ranges::contains(call.steps, 0, &ShareStep::session)) {
    last_worker_ms_ = conditions_.now_ms;
  }
  MeasureRoom();
  conditions_.max_scheduled = 0;
  if (schedules) MakeScheduleRoom(not_due);

  ShareExchangeAnswer answer{.lock_ms = conditions_.rules.lock_ms, .steps = queue_.Exchange(call)};
  if (is_new_ && declared_.empty()) answer.created.emplace(true);
  is_new_ = false;
  const bool has_changes = Store();

  for (const SharePartition& named : call.partitions) {
    const ShareQueue::Partition* const partition = queue_.Find(named);
    ShareExchangeAnswer::Partition& row = answer.partitions.emplace_back();
    if (partition == nullptr || partition->header.holds_letters) {
      row.error = ErrorCode::kOffsetNotAvailable;
    }
    if (partition != nullptr) row.offer = partition->offer;
  }
  StartFetchedTopics(call, answer);

  Done respond = [result = std::move(answer), then = std::move(done)](ErrorCode error) mutable {
    then(error == ErrorCode::kNone ? std::move(result) : ShareExchangeAnswer{error});
  };
  if (!dependencies_.coordinators.options().awaits_share_commits) return respond(ErrorCode::kNone);
  if (has_changes) return AfterWrites(std::move(respond));

  const bool only_fetches = call.notes.empty() && call.lost_tickets.empty() && !call.node_stops &&
                            std::ranges::all_of(call.steps, [](const ShareStep& step) {
                              return step.acks.empty() && step.close == ShareClose::kNothing;
                            });
  if (only_fetches) return respond(ErrorCode::kNone);
  // A renewal or a repetition holds only if this node is still the coordinator.
  AfterWrites([this, then = std::move(respond)](ErrorCode error) mutable {
    if (error != ErrorCode::kNone) return then(error);
    dependencies_.confirm(std::move(then));
  });
}

void ShareGroup::Watch(const ShareWatchCall& call, AnswerDone<ShareWatchCall> done) {
  Agent& agent = agents_[call.node];
  AnswerWatch(agent);

  agent.watched_ms = Refresh().now_ms;
  if (agent.watch.has_idle_workers) last_worker_ms_ = agent.watched_ms;
  agent.watch = call;
  agent.respond = std::move(done);
  if (call.incarnation != incarnation_ || call.version != queue_.version()) AnswerWatch(agent);
}

void ShareGroup::AnswerWatch(Agent& agent) {
  if (agent.respond == nullptr) return;
  ShareWatchAnswer answer{.incarnation = incarnation_, .version = queue_.version()};
  if (agent.watch.incarnation == incarnation_ && agent.watch.version != answer.version) {
    for (const auto& [key, partition] : queue_.partitions()) {
      if (partition.lowered_in <= agent.watch.version) continue;
      answer.lowered.push_back({partition.header.id, partition.offer});
    }
  }

  auto respond = std::exchange(agent.respond, nullptr);
  respond(std::move(answer));
}

// ---- time ----

int64_t ShareGroup::next_poll_ns() const {
  const bool waits_for_tick = is_frozen_ || queue_.due_ms() >= next_tick_ms_;
  return (waits_for_tick ? next_tick_ms_ : queue_.due_ms() + kShareTimerSlackMs) * kNsPerMs;
}

void ShareGroup::Poll(int64_t /*now_ns*/) {
  const int64_t now_ms = Refresh().now_ms;
  const bool ticks = now_ms >= next_tick_ms_;
  if (ticks) next_tick_ms_ = now_ms + kShareTickMs;
  if (ticks && may_miss_settings_) ConfirmSettings();

  for (auto& [node_id, agent] : agents_) {
    if (!ticks || now_ms - agent.watched_ms < kShareWatchMs) continue;
    // A node with idle workers has sent its next watch by now.
    if (agent.respond == nullptr) agent.watch.has_idle_workers = false;
    AnswerWatch(agent);
  }

  const bool was_frozen = is_frozen_;
  is_frozen_ = !MayChange();
  if (is_frozen_) return;
  if (was_frozen) queue_.RestartLocks();  // No worker could acknowledge meanwhile.
  queue_.Expire();

  if (ticks) {
    members_.RemoveSilentSince(now_ms - ValueOf(settings_, cluster::kShareSessionTimeout));
    std::erase_if(awaited_topics_,
                  [this](const std::string& topic) { return !members_.HasSubscriber(topic); });
    if (conditions_.room != ShareQueue::Room::kEnough) MeasureRoom();
    EndSessionsOfSilentNodes();
    FollowLogStarts();
    StartOwnTopics();
    ReviewUncopied();
    UpdateWarning();
    if (queue_.HasSessionBusySince(now_ms - kSlowJobMs)) {
      shares_all_until_ms_ = now_ms + kSharesAllMs;
    }
  }
  Store();
}

void ShareGroup::EndSessionsOfSilentNodes() {
  for (auto& [node_id, agent] : agents_) {
    if (node_id == node().id() || node().Hears(node_id)) {
      agent.silent_since_ms.reset();
    } else if (!agent.silent_since_ms) {
      agent.silent_since_ms = conditions_.now_ms;
    }
  }

  // This also adds the nodes of stored locks to agents_.
  queue_.EndSessions(
      [this](const LockHolder& holder) {
        const std::optional<int64_t>& since_ms = agents_[holder.node].silent_since_ms;
        return since_ms && conditions_.now_ms - *since_ms >= kSilentNodeMs;
      },
      DeliveryState::Delivery::kCounts);
}

void ShareGroup::Dismiss(ErrorCode error) {
  schedule_memory_.Release();
  warning_finding_.reset();
  letters_duty_.Cancel();
  scope_.Stop();
  auto agents = std::exchange(agents_, {});
  for (auto& [node_id, agent] : agents) {
    if (agent.respond != nullptr) agent.respond(ShareWatchAnswer{error});
  }
}

// ---- descriptions ----

bool ShareGroup::has_members() const {
  return !members_.all().empty() || queue_.has_locks() ||
         std::ranges::any_of(agents_,
                             [](const auto& entry) { return entry.second.watch.has_idle_workers; });
}

bool ShareGroup::HadWorkersLately() const {
  const int64_t now_ms = node().clock().MonotonicNs() / kNsPerMs;
  return last_worker_ms_ && now_ms - *last_worker_ms_ < kWorkerPauseMs;
}

GroupRecord ShareGroup::Record(int64_t now_ms) const {
  GroupRecord record{.id = id_,
                     .generation = members_.epoch(),
                     .protocol_type = std::string(kShareProtocol),
                     .protocol = std::string(members_.all().empty() ? "" : kShareAssignor),
                     .stored_ms = now_ms};

  for (const auto& [name, member] : members_.all()) {
    std::vector<kafka::TopicPartitions> assigned;
    assigned.reserve(member.assigned.size());
    for (const AssignedShare& share : member.assigned) {
      assigned.push_back({share.topic, share.partitions});
    }
    record.members.push_back({.id = name,
                              .client_id = member.stored.client_id,
                              .client_host = member.stored.client_host,
                              .assignment = kafka::EncodeAssignment(assigned)});
  }
  return record;
}

QueueReport ShareGroup::Report() const {
  QueueReport report{.dead_letter_error = WhyFailedJobsWait(), .outcomes = queue_.outcomes()};
  if (is_paused_) report.paused.emplace(true);
  if (!warning_.empty()) report.warning.emplace(warning_);

  const int64_t wall_ms = node().clock().WallMs();
  for (const auto& [key, partition] : queue_.partitions()) {
    const auto topic = dependencies_.topics.Find(key.first);
    if (!topic || topic->id != partition.header.id.topic_id) continue;
    if (partition.header.holds_letters || !IsDeclared(key.first)) continue;

    const DeliveryState& state = partition.state;
    report.partitions.push_back({.topic = key.first,
                                 .topic_id = topic->id,
                                 .partition = key.second,
                                 .start = state.start(),
                                 .next = state.next(),
                                 .unfinished = state.unfinished() + state.schedule().size(),
                                 .acquired = state.count(JobState::kAcquired),
                                 .delayed = state.count(JobState::kDelayed) +
                                            state.schedule().size() -
                                            state.schedule().CountDue(wall_ms),
                                 .failed = state.count(JobState::kFailed),
                                 .lost = partition.header.lost,
                                 .discarded = partition.header.discarded,
                                 .dead_lettered = partition.header.dead_lettered});

    if (!state.ranges().contains(state.start())) continue;
    const JobRange& oldest = state.ranges().begin()->second;
    report.partitions.back().deliveries = oldest.deliveries;
    if (oldest.holder != nullptr) report.partitions.back().holder = oldest.holder->worker;
  }
  return report;
}

}  // namespace cairn::groups
