#include "transactions/transaction_coordinator.h"

#include <algorithm>
#include <set>
#include <utility>

#include "base/debug_check.h"
#include "base/escaped_name.h"
#include "cluster/plan/group_id.h"
#include "env/ownership.h"

namespace cairn::transactions {
namespace {

constexpr int64_t kSecondNs = 1'000'000'000;
constexpr int64_t kTickNs = kSecondNs / 4;
constexpr int64_t kLoadingNs = 5 * kSecondNs;
constexpr int64_t kExpireEveryNs = 600 * kSecondNs;
// How long a request waits for the markers of the transaction before it.
constexpr int64_t kWaitNs = kSecondNs;
constexpr int64_t kInitWaitNs = 5 * kSecondNs;
constexpr base::Backoff kMarkerBackoffNs(kSecondNs / 10, 2 * kSecondNs);
// A transaction up to this size finds room when larger ones wait: about 500 partitions.
constexpr size_t kSmallTransactionBytes = 4 << 10;
constexpr size_t kMaxQueuedRequests = 1'000;
// A predicted group is added without a check of the pool.
constexpr size_t kMaxPredictedGroupBytes = 255;

template <typename Item>
void SortDistinct(std::vector<Item>& items) {
  std::ranges::sort(items);
  items.erase(std::unique(items.begin(), items.end()), items.end());
}

}  // namespace

TransactionCoordinator::TransactionCoordinator(const Dependencies& dependencies,
                                               const TransactionOptions& options,
                                               std::shared_ptr<broker::Partition> partition,
                                               NewCoordinator self)
    : dependencies_(dependencies),
      options_(options),
      self_(self),
      log_({.executor = dependencies.executor,
            .reader = dependencies.reader,
            .clock = dependencies.clock},
           std::move(partition), table_, [this](const absl::Status& why) {
             if (absl::IsDataLoss(why) || absl::IsUnimplemented(why)) dependencies_.on_failure(why);
             End();
           }) {}

// ---- start and end ----

void TransactionCoordinator::Start() {
  CAIRN_DCHECK_ON(dependencies_.executor);
  scope_.Every(kLoadingNs, [this] {
    RunWaitingTasks(nullptr, ErrorCode::kCoordinatorLoading);
    return !ready_;
  });
  log_.Start(weak_from_this(), EncodeRecord(self_), [this] { BecomeReady(); });
}

void TransactionCoordinator::BecomeReady() {
  CAIRN_DCHECK_ON(dependencies_.executor);
  ready_ = true;
  ready_ns_ = now_ns();
  listed_pools_ = {dependencies_.pools.Add("transactional_ids", table_.id_pool()),
                   dependencies_.pools.Add("open_transactions", table_.open_pool())};

  for (const auto& [id, state] : table_.entries()) {
    if (state.phase == Phase::kIdle) continue;
    Slot& slot = SlotOf(id);
    StartTimeoutOrMarkers(slot, state);
    slot.inherited = true;
  }

  scope_.Every(kTickNs, [this] {
    Tick();
    return true;
  });
  scope_.Every(kExpireEveryNs, [this] {
    Expire();
    return true;
  });

  RunWaitingTasks(this, ErrorCode::kNone);
}

void TransactionCoordinator::RunWaitingTasks(TransactionCoordinator* coordinator, ErrorCode error) {
  std::vector<Task> tasks = std::exchange(waiting_, {});
  for (Task& task : tasks) task(coordinator, error);
}

void TransactionCoordinator::WhenReady(Task task) {
  CAIRN_DCHECK_ON(dependencies_.executor);
  if (ended()) return task(nullptr, ErrorCode::kNotCoordinator);
  if (ready_) return task(this, ErrorCode::kNone);
  waiting_.push_back(std::move(task));
}

void TransactionCoordinator::End() {
  CAIRN_DCHECK_ON(dependencies_.executor);
  if (ended()) return;

  scope_.Stop();
  listed_pools_.clear();
  log_.End();

  for (auto& [id, slot] : slots_) {
    SetUnfinished(slot, false);
    slot.markers_duty.reset();

    std::deque<Waiting> queued = std::exchange(slot.queue, {});
    for (Waiting& waiting : queued) waiting.done({.error = ErrorCode::kNotCoordinator});
    std::vector<Waiting> until_idle = std::exchange(slot.until_idle, {});
    for (Waiting& waiting : until_idle) {
      waiting.done(waiting.retries ? Answer{.error = ErrorCode::kNotCoordinator} : waiting.answer);
    }
  }

  RunWaitingTasks(nullptr, ErrorCode::kNotCoordinator);
}

// ---- requests ----

TransactionCoordinator::Slot& TransactionCoordinator::SlotOf(const std::string& id) {
  // An earlier coordinator may have accepted requests from any older connection.
  const ConnectionOrder first =
      table_.Find(id) != nullptr ? ConnectionOrder(ready_ns_) : ConnectionOrder();
  return slots_.try_emplace(id, first).first->second;
}

void TransactionCoordinator::Handle(Request request, Done done) {
  CAIRN_DCHECK_ON(dependencies_.executor);
  CAIRN_DCHECK(ready_, "requests wait until the log is read");

  const bool is_valid_id = !request.id.empty() && request.id.size() <= kMaxIdBytes;
  const bool is_client_operation =
      request.operation >= Operation::kInit && request.operation <= Operation::kFence;
  if (!is_valid_id || !is_client_operation) return done({.error = ErrorCode::kInvalidRequest});

  const bool is_valid_timeout =
      request.timeout_ms > 0 && request.timeout_ms <= options_.max_timeout_ms;
  if (request.operation == Operation::kInit && !is_valid_timeout) {
    return done({.error = ErrorCode::kInvalidTransactionTimeout});
  }

  const auto slot = slots_.find(request.id);
  const bool is_queue_full =
      slot != slots_.end() && slot->second.queue.size() >= kMaxQueuedRequests;
  if (log_.read_only() || is_queue_full) return done({.error = ErrorCode::kCoordinatorLoading});

  SortDistinct(request.partitions);
  SortDistinct(request.groups);
  Enqueue(std::move(request), std::move(done));
}

bool TransactionCoordinator::HaveOffsetsArrived(const std::string& id) const {
  const auto slot = slots_.find(id);
  return slot != slots_.end() && slot->second.have_offsets_arrived;
}

void TransactionCoordinator::Enqueue(Request request, Done done) {
  const std::string id = request.id;
  const int64_t wait_ns = request.operation == Operation::kInit ? kInitWaitNs : kWaitNs;
  SlotOf(id).queue.push_back(
      {.request = std::move(request), .done = std::move(done), .deadline_ns = now_ns() + wait_ns});
  Advance(id);
}

void TransactionCoordinator::Advance(const std::string& id) {
  CAIRN_DCHECK_ON(dependencies_.executor);
  const auto found = slots_.find(id);
  if (found == slots_.end()) return;
  Slot& slot = found->second;
  while (!ended() && !slot.busy && !slot.queue.empty()) Begin(slot);
  if (!ended() && slot.queue.empty() && table_.Find(id) == nullptr) slots_.erase(found);
}

// A client adds a partition by its topic's name, and only once, even if that topic is re-created.
// The old name is no longer known, so any deleted partition with the same index stands for it.
bool TransactionCoordinator::FollowsNewTopic(const Transaction* state,
                                             const Request& request) const {
  const bool verifies_partitions =
      request.operation == Operation::kVerify && request.groups.empty();
  if (!verifies_partitions || state == nullptr || state->phase != Phase::kOpen) return false;

  std::set<PartitionId> deleted;
  for (const GroupId added : state->partitions) {
    if (dependencies_.peers.IsDeleted(added)) deleted.insert(cluster::PartitionOf(added));
  }
  return std::ranges::all_of(request.partitions, [&](GroupId partition) {
    return std::ranges::binary_search(state->partitions, partition) ||
           deleted.contains(cluster::PartitionOf(partition));
  });
}

void TransactionCoordinator::Begin(Slot& slot) {
  const Request& request = slot.queue.front().request;
  const std::string id = request.id;
  const Transaction* const state = table_.Find(id);
  if (!IsDue(slot, state, request.operation)) return Finish(slot, {});
  if (NeedsProducerId(state, request) && slot.spare_producer_id < 0) {
    return AllocateProducerId(slot);
  }

  Step step = Decide(state, request, slot.spare_producer_id, dependencies_.clock.WallMs());
  if (step.answer.error == ErrorCode::kTransactionAbortable && FollowsNewTopic(state, request)) {
    Request addition = request;
    addition.operation = Operation::kAdd;
    step = Decide(state, addition, slot.spare_producer_id, dependencies_.clock.WallMs());
  }

  const bool is_verified =
      request.operation == Operation::kVerify && step.answer.error == ErrorCode::kNone;
  const bool names_predicted_group =
      !slot.predicted_group.empty() &&
      std::ranges::binary_search(request.groups, slot.predicted_group);
  if (is_verified && names_predicted_group) {
    step.answer = {.error = ErrorCode::kTransactionAbortable};
  }

  const bool accepted =
      step.answer.error == ErrorCode::kNone || step.then == Step::Then::kRetryWhenIdle;
  if (accepted && !AdmitConnection(slot, request)) {
    ++dependencies_.counters.late_requests;
    dependencies_.peers.Report("closed a stale connection of a transactional producer", id,
                               request.producer);
    return Finish(slot, {.answer = {.error = ErrorCode::kNetworkException}});
  }

  auto room = ReserveRoom(state, request, step);
  if (!room.ok()) {
    // Open transactions end, so the client of a known id retries.
    const ErrorCode error =
        state == nullptr ? ErrorCode::kPolicyViolation : ErrorCode::kConcurrentTransactions;
    return Finish(slot, {.answer = {.error = error}});
  }
  PredictGroup(slot, step);

  // A deposed coordinator may hand out an old number: partitions reject it. Every other answer has
  // to come from the leader. That includes an addition in a request of its own, which has an
  // origin: its client gets no number, and a lost addition would fail its next write fatally.
  const bool gives_number =
      request.operation == Operation::kVerify ||
      (request.operation == Operation::kAdd && request.origin.connection == 0);
  if (accepted && !request.groups.empty()) slot.have_offsets_arrived = gives_number;
  const bool needs_no_confirmation =
      step.then == Step::Then::kRetryWhenIdle || (gives_number && accepted);
  if (!step.record && needs_no_confirmation) {
    CAIRN_DCHECK(step.answer.error == ErrorCode::kNone || step.then != Step::Then::kAnswer,
                 "only a confirmed leader rejects a request");
    return Finish(slot, step);
  }

  slot.busy = true;
  std::vector<std::string> records;
  if (step.record) records.push_back(EncodeRecord(*step.record));
  // If the log ends first, End answers the request.
  auto then = [this, id, &slot, step = std::move(step),
               lease = *std::move(room)](bool done) mutable {
    lease.reset();
    if (!done || ended()) return;
    slot.busy = false;
    Finish(slot, step);
    Advance(id);
  };
  if (records.empty()) return log_.Confirm(std::move(then));
  log_.Write(std::move(records), std::move(then));
}

// A producer usually commits offsets of the same group in each transaction. Storing that group with
// the first partition saves one sync. A wrong prediction costs one marker.
void TransactionCoordinator::PredictGroup(Slot& slot, Step& step) {
  const Request& request = slot.queue.front().request;
  if (request.operation != Operation::kAdd || step.answer.error != ErrorCode::kNone) return;
  if (auto* const opened = step.record ? std::get_if<Transaction>(&*step.record) : nullptr) {
    slot.predicted_group = std::move(slot.requested_group);
    slot.requested_group.clear();
    if (!opened->groups.empty()) slot.predicted_group.clear();
    if (!slot.predicted_group.empty()) opened->groups = {slot.predicted_group};
  }

  for (const std::string& group : request.groups) {
    if (group == slot.predicted_group) slot.predicted_group.clear();
    if (group.size() <= kMaxPredictedGroupBytes) slot.requested_group = group;
  }
}

absl::StatusOr<base::SharedPool::Lease> TransactionCoordinator::ReserveRoom(
    const Transaction* state, const Request& request, const Step& step) const {
  if (!step.record) return nullptr;
  if (state == nullptr) {
    return table_.id_pool()->Take(request.user.value_or(base::PoolUser()),
                                  IdBytesOf(std::get<Transaction>(*step.record)));
  }

  if (request.operation != Operation::kAdd) return nullptr;
  const size_t added = OpenBytesOf(request.partitions, request.groups);
  const bool is_small =
      added + OpenBytesOf(state->partitions, state->groups) <= kSmallTransactionBytes;
  return table_.open_pool()->Take({.name = state->owner.value_or("")}, added,
                                  is_small ? base::Claim::kRunning : base::Claim::kNew);
}

// The coordinator's own requests may be overtaken in the queue.
bool TransactionCoordinator::IsDue(const Slot& slot, const Transaction* state,
                                   Operation operation) const {
  if (operation <= Operation::kFence) return true;
  if (state == nullptr) return false;
  if (operation == Operation::kTimeOut) return HasTimedOut(slot, *state);
  if (operation == Operation::kStore) return slot.completed_ns.has_value();

  const std::optional<int64_t> now_ms = dependencies_.clock.ExpiryMs();
  return state->phase == Phase::kIdle && now_ms &&
         *now_ms - state->changed_ms > options_.id_retention_ms;
}

// Only the wall clock tells how long a transaction was open before this coordinator started. While
// that clock may be wrong, the timeout counts from the start.
bool TransactionCoordinator::HasTimedOut(const Slot& slot, const Transaction& state) const {
  if (state.phase != Phase::kOpen) return false;
  if (now_ns() >= slot.timeout_at_ns) return true;
  if (!slot.inherited) return false;
  const std::optional<int64_t> now_ms = dependencies_.clock.ExpiryMs();
  return now_ms && *now_ms - state.opened_ms >= state.timeout_ms;
}

void TransactionCoordinator::AllocateProducerId(Slot& slot) {
  slot.busy = true;
  dependencies_.peers.AllocateProducerId(scope_.Bind(
      [this, &slot, id = slot.queue.front().request.id](const absl::StatusOr<int64_t>& allocated) {
        slot.busy = false;
        if (allocated.ok()) {
          slot.spare_producer_id = *allocated;
        } else {
          Finish(slot, {.answer = {.error = ErrorCode::kCoordinatorLoading}});
        }
        Advance(id);
      }));
}

// Flink commits on another connection than it writes on, and offsets go to the node of their group.
ConnectionOrder& TransactionCoordinator::OrderOf(Slot& slot, const Request& request) const {
  if (request.operation == Operation::kInit) return slot.inits;
  if (request.operation == Operation::kEnd) return slot.ends;
  if (request.operation == Operation::kAdd) return slot.additions;

  const std::string group = request.groups.empty() ? "" : request.groups.front();
  return slot.offsets.Of(group, now_ns());
}

bool TransactionCoordinator::AdmitConnection(Slot& slot, const Request& request) const {
  if (request.origin.connection == 0) return true;

  ConnectionOrder& order = OrderOf(slot, request);
  if (!order.Accepts(request.origin)) return false;
  if (request.operation == Operation::kAdd && !slot.ends.Accepts(request.origin)) return false;
  order.Note(request.origin, now_ns());
  return true;
}

void TransactionCoordinator::ReportEnding(const Request& request, const Transaction& stored) const {
  TransactionCounters& counters = dependencies_.counters;
  const bool has_timed_out = stored.ending == Ending::kTimedOut;
  if (stored.ending == Ending::kCommitted) {
    ++counters.committed;
  } else if (has_timed_out) {
    ++counters.timed_out;
  } else {
    ++counters.aborted;
  }

  if (request.operation == Operation::kEnd) return;
  dependencies_.peers.Report(has_timed_out ? "aborted a transaction after its timeout"
                                           : "aborted a transaction and fenced its producer",
                             request.id, stored.marked);
}

void TransactionCoordinator::Finish(Slot& slot, const Step& step) {
  CAIRN_DCHECK(!slot.busy && !slot.queue.empty(), "the requests of one id run one at a time");
  Waiting waiting = std::move(slot.queue.front());
  slot.queue.pop_front();
  const Request& request = waiting.request;
  const Transaction* const state = table_.Find(request.id);

  if (const auto* stored = step.record ? std::get_if<Transaction>(&*step.record) : nullptr) {
    CAIRN_DCHECK(
        state != nullptr && state->number == stored->number && state->producer == stored->producer,
        "a step is committed before it is answered");
    slot.completed_ns.reset();
    if (stored->producer.id == slot.spare_producer_id) slot.spare_producer_id = -1;

    // No request of a new epoch can be late.
    if (request.operation == Operation::kInit) {
      slot.ends = {};
      slot.additions = {};
      slot.offsets = {};
      slot.requested_group.clear();
    }

    if (stored->phase == Phase::kEnding) ReportEnding(request, *stored);
    StartTimeoutOrMarkers(slot, *stored);
    waiting.deadline_ns = std::max(waiting.deadline_ns, now_ns() + kWaitNs);
  }

  ++tickets_;
  waiting.answer = step.answer;
  waiting.answer.ticket = (int64_t{self_.term} << 32) + tickets_;
  waiting.retries = step.then == Step::Then::kRetryWhenIdle;
  if (step.then == Step::Then::kAnswer || state->phase != Phase::kEnding) {
    return waiting.done(waiting.answer);
  }
  slot.until_idle.push_back(std::move(waiting));
}

void TransactionCoordinator::List(ListRequest request, absl::AnyInvocable<void(ListAnswer)> done) {
  CAIRN_DCHECK_ON(dependencies_.executor);
  log_.Confirm([this, request = std::move(request), done = std::move(done)](bool leads) mutable {
    if (!leads) return done({.error = ErrorCode::kNotCoordinator});

    ListAnswer answer;
    const auto add = [&](const Transaction* state) {
      if (state == nullptr) return;
      const bool is_named =
          request.producers && std::ranges::binary_search(*request.producers, state->producer.id);
      if (request.unfinished_only && state->phase == Phase::kIdle && !is_named) return;
      answer.transactions.push_back(*state);
    };

    for (const std::string& id : request.ids) add(table_.Find(id));
    if (request.ids.empty()) {
      for (const auto& [id, state] : table_.entries()) add(&state);
    }
    done(std::move(answer));
  });
}

// ---- timeouts and markers ----

void TransactionCoordinator::SetUnfinished(Slot& slot, bool unfinished) {
  if (slot.unfinished == unfinished) return;
  slot.unfinished = unfinished;
  dependencies_.counters.unfinished += unfinished ? 1 : -1;
}

void TransactionCoordinator::StartTimeoutOrMarkers(Slot& slot, const Transaction& state) {
  if (state.phase == Phase::kIdle) return;
  CAIRN_DCHECK(slot.missing_markers == 0, "the markers of the previous transaction are written");

  watched_.insert(state.id);
  SetUnfinished(slot, true);
  if (state.phase == Phase::kOpen) {
    slot.timeout_at_ns = now_ns() + state.timeout_ms * int64_t{1'000'000};
    slot.inherited = false;
    return;
  }

  const Marker marker{state.marked, state.number, state.ending == Ending::kCommitted, self_.term,
                      state.owner.value_or("")};
  slot.missing_markers = state.partitions.size() + state.groups.size();
  for (const GroupId partition : state.partitions) {
    WriteMarker(state.id, partition, marker, kMarkerBackoffNs);
  }
  for (const std::string& group : state.groups) {
    WriteMarker(state.id, group, marker, kMarkerBackoffNs);
  }
}

template <typename Target>
void TransactionCoordinator::WriteMarker(const std::string& id, const Target& target,
                                         const Marker& marker, base::Backoff backoff) {
  dependencies_.peers.WriteMarker(
      target, marker,
      scope_.Bind([this, id, target, marker, backoff](const absl::Status& written) mutable {
        if (written.ok()) {
          Slot& slot = slots_.at(id);
          CAIRN_DCHECK(slot.missing_markers > 0, "each marker is counted once");
          --slot.missing_markers;
          if (slot.missing_markers == 0) Complete(id);
          return;
        }

        MarkersDuty(id, slots_.at(id)).Report(written);
        const int64_t pause_ns = backoff.Next();
        scope_.After(pause_ns, [this, id, target, marker, backoff] {
          WriteMarker(id, target, marker, backoff);
        });
      }));
}

telemetry::DutyItem& TransactionCoordinator::MarkersDuty(const std::string& id, Slot& slot) const {
  if (slot.markers_duty == nullptr) {
    slot.markers_duty = std::make_unique<telemetry::DutyItem>(
        dependencies_.duties, telemetry::Duty::kTransactionMarkers,
        "transactional id " + base::EscapeName(id));
  }
  return *slot.markers_duty;
}

void TransactionCoordinator::Complete(const std::string& id) {
  CAIRN_DCHECK(table_.Find(id) != nullptr && table_.Find(id)->phase == Phase::kEnding,
               "markers follow a committed decision");
  table_.Complete(id);
  Slot& slot = slots_.at(id);
  slot.completed_ns = now_ns();
  slot.markers_duty.reset();

  if (dependencies_.duties != nullptr) {
    dependencies_.duties->NoteSuccess(telemetry::Duty::kTransactionMarkers);
  }
  SetUnfinished(slot, false);

  // The requests that have waited came before those in the queue.
  auto place = slot.queue.begin() + (slot.busy ? 1 : 0);
  std::vector<Waiting> until_idle = std::exchange(slot.until_idle, {});
  for (Waiting& waiting : until_idle) {
    if (waiting.retries) {
      place = std::next(slot.queue.insert(place, std::move(waiting)));
    } else {
      waiting.done(waiting.answer);
    }
  }
  Advance(id);
}

void TransactionCoordinator::Tick() {
  CAIRN_DCHECK_ON(dependencies_.executor);
  const int64_t now = now_ns();
  std::vector<Request> due;

  for (auto id = watched_.begin(); id != watched_.end();) {
    const auto found = slots_.find(*id);
    const bool needs_watching =
        found != slots_.end() && (found->second.unfinished || found->second.completed_ns);
    if (!needs_watching) {
      id = watched_.erase(id);
      continue;
    }

    Slot& slot = found->second;
    if (slot.missing_markers > 0) MarkersDuty(*id, slot).MarkDue();
    std::erase_if(slot.until_idle, [now](Waiting& waiting) {
      if (now < waiting.deadline_ns) return false;
      waiting.done(waiting.answer);
      return true;
    });

    const bool is_completion_unstored = slot.completed_ns && now - *slot.completed_ns > kSecondNs;
    if (slot.queue.size() < 2 && IsDue(slot, table_.Find(*id), Operation::kTimeOut)) {
      due.push_back({.operation = Operation::kTimeOut, .id = *id});
    } else if (slot.queue.empty() && is_completion_unstored) {
      // Otherwise each new coordinator would send the last markers of every id again.
      due.push_back({.operation = Operation::kStore, .id = *id});
    }
    ++id;
  }

  for (Request& request : due) Enqueue(std::move(request), [](const Answer& /*answer*/) {});
}

void TransactionCoordinator::Expire() {
  const Slot none{ConnectionOrder()};
  std::vector<std::string> due;
  for (const auto& [id, state] : table_.entries()) {
    if (IsDue(none, &state, Operation::kExpire)) due.push_back(id);
  }
  for (std::string& id : due) {
    Enqueue({.operation = Operation::kExpire, .id = std::move(id)},
            [](const Answer& /*answer*/) {});
  }
}

}  // namespace cairn::transactions
