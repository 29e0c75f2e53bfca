#include "groups/share/share_queue.h"

#include <algorithm>
#include <memory>
#include <span>
#include <utility>

#include "base/debug_check.h"

namespace cairn::groups {
namespace {

// A group at its quota continues with this many unfinished records.
constexpr int64_t kUnfinishedAtQuota = 100;
// A larger change takes several records, which bounds their size.
constexpr size_t kMaxChangedSpans = 5'000;

void AddToCount(int64_t jobs, kafka::Tagged<int64_t>& count) {
  if (jobs > 0) count.emplace(count.value_or(0) + jobs);
}

}  // namespace

ShareQueue::ShareQueue(const ShareTable& stored, const Conditions& conditions,
                       const TopicCatalog& topics)
    : group_(stored.group().group), conditions_(conditions), topics_(topics) {
  for (const auto& [key, from] : stored.partitions()) {
    std::vector<JobRange> ranges;
    for (const auto& [first, range] : from.state.ranges()) {
      if (range.holder != nullptr && range.deliveries >= conditions.rules.delivery_limit) {
        last_deliveries_.Hold(range.holder->worker, key, first);
      }

      // The previous coordinator's clock may have been ahead.
      const int64_t delay_ms =
          std::clamp<int64_t>(range.until_ms - conditions.wall_ms, 0, range.delay_ms);
      JobRange& restored = ranges.emplace_back(range);
      restored.until_ms =
          conditions.now_ms +
          (range.state == JobState::kAcquired ? conditions.rules.lock_ms : delay_ms);
    }

    Partition& partition = partitions_[key];
    partition.header = from.header;
    partition_bytes_ += kSharePartitionBytes + group_.size() + key.first.size();
    Update(partition, [&ranges, &committed = from.state](DeliveryState& state) {
      state = committed;
      state.Restore(committed.next(), {}, std::move(ranges));
    });
  }
}

const ShareQueue::Partition* ShareQueue::Find(const SharePartition& id) const {
  const auto found = partitions_.find(QueueKeyOf(id));
  const bool matches =
      found != partitions_.end() && found->second.header.id.topic_id == id.topic_id;
  return matches ? &found->second : nullptr;
}

ShareQueue::Partition* ShareQueue::FindMutable(const SharePartition& id) {
  return const_cast<Partition*>(Find(id));
}

const ShareQueue::Partition* ShareQueue::FindTopic(const std::string& name) const {
  const auto first = partitions_.lower_bound({name, 0});
  if (first == partitions_.end() || first->first.first != name) return nullptr;
  return first->second.header.holds_letters ? nullptr : &first->second;
}

size_t ShareQueue::error_room() const {
  const size_t used = partition_bytes_ + static_cast<size_t>(scheduled_) * kScheduledJobBytes;
  return kMaxAllErrorBytes + kMaxScheduleBytes - std::min(used, kMaxScheduleBytes);
}

size_t ShareQueue::spare_bytes() const {
  const size_t of_errors = std::max(error_bytes_, kMaxAllErrorBytes);
  return error_room() - std::min(of_errors, error_room());
}

bool ShareQueue::HasTooLongErrors() const {
  const size_t if_shortest =
      static_cast<size_t>(failed_) * (kErrorFramingBytes + kMinJobErrorBytes);
  const auto exceeds_its_record = [this](const QueueKey& key) {
    return partitions_.at(key).state.error_bytes() > kMaxAllErrorBytes;
  };
  return error_bytes_ > std::clamp(if_shortest, kMaxAllErrorBytes, error_room()) ||
         (error_bytes_ > kMaxAllErrorBytes && std::ranges::any_of(changed_, exceeds_its_record));
}

DeliveryState::Context ShareQueue::context() {
  const bool has_room = conditions_.room == Room::kEnough && error_bytes_ <= kMaxAllErrorBytes;
  const size_t max_error_bytes = has_room ? kMaxJobErrorBytes : kMinJobErrorBytes;
  return {.rules = conditions_.rules,
          .now_ms = conditions_.now_ms,
          .outcomes = outcomes_,
          .wall_ms = conditions_.wall_ms,
          .schedule_room =
              std::clamp<int64_t>(conditions_.max_scheduled - scheduled_, 0,
                                  static_cast<int64_t>(spare_bytes() / kScheduledJobBytes)),
          .max_error_bytes = conditions_.is_managed ? max_error_bytes : 0};
}

void ShareQueue::Update(Partition& partition, absl::FunctionRef<void(DeliveryState&)> change) {
  DeliveryState& state = partition.state;
  const auto add_to_totals = [&](int64_t sign) {
    unfinished_ += sign * state.unfinished();
    failed_ += sign * state.count(JobState::kFailed);
    holders_ += sign * std::ssize(state.holders());
  };
  // These two stay in the totals during the change, because context() needs them.
  const int64_t scheduled_before = state.schedule().size();
  const size_t error_bytes_before = state.error_bytes();

  add_to_totals(-1);
  change(state);
  AddToCount(state.PopDiscarded(), partition.header.discarded);

  add_to_totals(1);
  scheduled_ += state.schedule().size() - scheduled_before;
  error_bytes_ = error_bytes_ - error_bytes_before + state.error_bytes();
  NoteTimers(state);
  const auto changed = changed_.insert(QueueKeyOf(partition.header.id)).first;
  last_deliveries_.Update(*changed, state);
}

void ShareQueue::NoteTimers(const DeliveryState& state) {
  due_ms_ = std::min(due_ms_, state.due_ms());
  const int64_t earliest_ms = state.schedule().earliest_ms();
  if (state.schedule().size() == 0 || earliest_ms <= conditions_.wall_ms) return;
  due_ms_ = std::min(due_ms_, conditions_.now_ms + (earliest_ms - conditions_.wall_ms));
}

// ---- workers ----

std::vector<ShareExchangeAnswer::Step> ShareQueue::Exchange(const ShareExchangeCall& call) {
  FollowHolds();
  std::vector<Partition*> named;
  named.reserve(call.partitions.size());
  for (const SharePartition& id : call.partitions) {
    Partition* const partition = FindMutable(id);
    named.push_back(partition != nullptr && !partition->header.holds_letters ? partition : nullptr);
  }

  const std::set<int64_t> lost(call.lost_tickets.begin(), call.lost_tickets.end());
  const auto is_lost = [&lost](const JobRange& range) { return lost.contains(range.ticket); };
  for (auto at = partitions_.begin(); !lost.empty() && at != partitions_.end(); ++at) {
    Update(at->second, [&](DeliveryState& state) {
      state.Unlock(context(), is_lost, DeliveryState::Delivery::kIsUndone);
    });
  }

  for (const ReadNote& note : call.notes) {
    Partition* const partition = named[static_cast<size_t>(note.partition)];
    if (partition != nullptr) ApplyNote(*partition, note);
  }

  // All acknowledgements come first, because they make room for the fetches.
  std::vector<ShareExchangeAnswer::Step> answers(call.steps.size());
  for (size_t i = 0; i < answers.size(); ++i) {
    for (const AckSet& acks : call.steps[i].acks) {
      answers[i].ack_errors.push_back(
          Acknowledge(named[static_cast<size_t>(acks.partition)], call.steps[i], acks));
    }
    Close(call, call.steps[i]);
  }

  if (HasTooLongErrors()) ShortenErrors();
  if (call.node_stops) {
    EndSessions([&call](const LockHolder& holder) { return holder.run == call.run; },
                DeliveryState::Delivery::kIsUndone);
  }

  DeliveryState::Fetch fetch{
      .ticket = call.ticket, .new_offsets = RoomForNewOffsets(), .kept_for_due = KeptForDue()};
  for (size_t i = 0; i < answers.size(); ++i) {
    const ShareStep& step = call.steps[i];
    if (step.sources.empty()) continue;
    fetch.holder = std::make_shared<LockHolder>(
        LockHolder{step.worker, call.node, call.run, step.session, conditions_.now_ms});
    const bool is_served = Fetch(step, named, fetch);
    if (!is_served) answers[i].held_back.emplace(true);
    answers[i].grants = std::exchange(fetch.grants, {});
  }
  return answers;
}

void ShareQueue::ShortenErrors() {
  const auto fits = [this](size_t max_bytes) {
    size_t bytes = 0;
    for (const auto& [key, partition] : partitions_) {
      bytes += partition.state.ErrorBytesIfCut(max_bytes);
    }
    return bytes <= kMaxAllErrorBytes;
  };
  // Coarse steps, so that the same errors are not written again for each further one.
  size_t max_bytes = kMaxJobErrorBytes;
  while (max_bytes > kMinJobErrorBytes && !fits(max_bytes)) {
    max_bytes = std::max(max_bytes * 3 / 4, kMinJobErrorBytes);
  }

  size_t room = error_room();
  for (auto& [key, partition] : partitions_) {
    if (partition.state.error_bytes() == 0) continue;
    // The state of a partition must also fit into one record.
    size_t own_room = std::min(room, kMaxAllErrorBytes);
    Update(partition, [&](DeliveryState& state) { state.ShortenErrors(max_bytes, own_room); });
    room -= partition.state.error_bytes();
  }
  CAIRN_DCHECK(error_bytes_ <= error_room(), "the group fits into one batch");
}

base::OffsetSpans ShareQueue::GapsOf(const Partition& partition) const {
  return conditions_.find_gaps ? conditions_.find_gaps(partition.header.id) : base::OffsetSpans();
}

void ShareQueue::ApplyNote(Partition& partition, const ReadNote& note) {
  base::OffsetSpans gaps;
  if (note.type == ReadNote::Type::kRemoved) gaps = GapsOf(partition);
  Update(partition, [&](DeliveryState& state) {
    partition.header.lost += state.Apply(context(), note, gaps);
  });

  kafka::Tagged<LongestWait>& longest = partition.header.longest;
  if (!note.longest) return;
  // Ages that differ by a moment are the same delay, whose latest job counts.
  constexpr int64_t kSameAgeMs = 60'000;
  const bool is_outdated = !longest || longest->due_ms <= conditions_.wall_ms;
  const bool is_longer = longest && note.longest->age_ms > longest->age_ms;
  const bool is_same_but_later = longest && note.longest->age_ms + kSameAgeMs > longest->age_ms &&
                                 note.longest->due_ms > longest->due_ms;
  if (is_outdated || is_longer || is_same_but_later) longest = note.longest;
}

ErrorCode ShareQueue::Acknowledge(Partition* partition, const ShareStep& step, const AckSet& acks) {
  ErrorCode error = ErrorCode::kInvalidRequest;
  if (partition == nullptr) return error;
  Update(*partition, [&](DeliveryState& state) {
    error = state.Acknowledge(
        context(), step.worker, acks.ranges,
        step.repeated ? DeliveryState::Attempt::kRepeated : DeliveryState::Attempt::kFirst);
  });
  if (error == ErrorCode::kNone) NoteOwnCommit(partition->header.id);
  return error;
}

void ShareQueue::Close(const ShareExchangeCall& call, const ShareStep& step) {
  if (step.close == ShareClose::kNothing) return;
  EndSessions(
      [&](const LockHolder& holder) {
        return holder.run == call.run && holder.worker == step.worker &&
               (step.close == ShareClose::kSessionsOfNode || holder.session == step.session);
      },
      DeliveryState::Delivery::kCounts);
}

bool ShareQueue::HoldsAny(const std::string& worker) const {
  return std::ranges::any_of(partitions_, [&worker](const auto& entry) {
    return std::ranges::any_of(entry.second.state.holders(),
                               [&worker](const auto& held) { return held.first.worker == worker; });
  });
}

bool ShareQueue::HasSessionBusySince(int64_t time_ms) const {
  return std::ranges::any_of(partitions_, [time_ms](const auto& entry) {
    return std::ranges::any_of(entry.second.state.holders(), [time_ms](const auto& held) {
      return held.first.session != 0 && held.first.since_ms <= time_ms;
    });
  });
}

void ShareQueue::Acquire(const ShareStep::Source& source, Partition& partition,
                         DeliveryState::Fetch& fetch) {
  if (partition.is_held) return;

  const size_t before = fetch.grants.size();
  Update(partition, [&](DeliveryState& state) {
    state.Acquire(context(), source.end, std::max<int64_t>(source.spread, 1), fetch);
  });

  const std::span<ShareGrant> added = std::span(fetch.grants).subspan(before);
  for (ShareGrant& grant : added) grant.partition = source.partition;
  std::ranges::sort(added, {}, &ShareGrant::first);
}

bool ShareQueue::Fetch(const ShareStep& step, const std::vector<Partition*>& named,
                       DeliveryState::Fetch& fetch) {
  fetch.wanted = std::min(step.max_records, kMaxShareFetchRecords);
  if (fetch.wanted <= 0 || !MayLock()) return true;

  // An agent of an earlier release would repeat a fetch that was held back without a pause.
  if (step.session != 0 && conditions_.is_managed) {
    if (last_deliveries_.HoldsOne(step.worker)) return false;
    for (const ShareStep::Source& source : step.sources) {
      Partition* const partition = named[static_cast<size_t>(source.partition)];
      const bool offers_last_delivery = partition != nullptr && partition->state.OffersLastDelivery(
                                                                    conditions_.rules, source.end);
      if (!offers_last_delivery) continue;

      if (HoldsAny(step.worker)) {
        last_deliveries_.Drain(step.worker, conditions_.now_ms);
        return false;
      }
      Acquire(source, *partition, fetch);
      last_deliveries_.Hold(step.worker, QueueKeyOf(partition->header.id),
                            fetch.grants.front().first);
      return true;
    }
    if (last_deliveries_.IsDraining(step.worker, conditions_.now_ms)) return false;
  }

  for (const ShareStep::Source& source : step.sources) {
    if (fetch.wanted <= 0 || !MayLock()) break;
    if (Partition* const partition = named[static_cast<size_t>(source.partition)]) {
      Acquire(source, *partition, fetch);
    }
  }
  return true;
}

void ShareQueue::EndSessions(absl::FunctionRef<bool(const LockHolder&)> selects,
                             DeliveryState::Delivery delivery) {
  const auto ends = [&](const LockHolder& holder) {
    return holder.session != 0 && selects(holder);
  };
  for (auto& [key, partition] : partitions_) {
    if (std::ranges::none_of(partition.state.holders(),
                             [&](const auto& held) { return ends(held.first); })) {
      continue;
    }
    Update(partition, [&](DeliveryState& state) {
      state.Unlock(
          context(), [&](const JobRange& range) { return ends(*range.holder); }, delivery);
    });
  }
}

// ---- time ----

void ShareQueue::Expire() {
  due_ms_ = INT64_MAX;
  for (auto& [key, partition] : partitions_) {
    if (partition.state.due_ms() <= conditions_.now_ms) {
      Update(partition, [this](DeliveryState& state) { state.Expire(context()); });
    }
    // These have failed before the queue was told to discard.
    const bool has_failed = partition.state.count(JobState::kFailed) > 0;
    if (has_failed && conditions_.rules.discards == cluster::Discards::kAll) {
      Update(partition, [](DeliveryState& state) { state.DiscardFailed(); });
    }
    if (partition.state.schedule().size() > 0) UpdateOffer(partition);
    NoteTimers(partition.state);
  }
  last_deliveries_.Expire(conditions_.now_ms);
}

void ShareQueue::RestartLocks() {
  for (auto& [key, partition] : partitions_) {
    Update(partition, [this](DeliveryState& state) { state.RestartLocks(context()); });
  }
}

// ---- partitions ----

void ShareQueue::Reset(QueueHeader header, int64_t start) {
  holds_version_ = -1;  // The partition may be new.
  const auto [place, is_new] = partitions_.try_emplace(QueueKeyOf(header.id));
  if (is_new) partition_bytes_ += kSharePartitionBytes + group_.size() + header.id.topic.size();
  Partition& partition = place->second;

  // A counter never falls.
  header.lost = partition.header.lost;
  header.discarded = partition.header.discarded;
  header.dead_lettered = partition.header.dead_lettered;
  partition.header = std::move(header);
  partition.writes_whole = true;
  partition.offer = kNoOffer;
  Update(partition, [start](DeliveryState& state) { state = DeliveryState(start); });
}

void ShareQueue::Remove(const QueueKey& key) {
  Update(partitions_.at(key), [](DeliveryState& state) { state = DeliveryState(); });
  partition_bytes_ -= kSharePartitionBytes + group_.size() + key.first.size();
  changed_.erase(key);
  partitions_.erase(key);
}

void ShareQueue::SetOrigin(const SharePartition& id, OffsetOrigin origin) {
  Partition* const partition = FindMutable(id);
  if (partition == nullptr) return;
  partition->header.origin = origin;
  partition->writes_whole = true;
  changed_.insert(QueueKeyOf(id));
}

void ShareQueue::Trim(const SharePartition& id, int64_t log_start) {
  Partition* const partition = FindMutable(id);
  if (partition == nullptr || log_start <= partition->state.start()) return;
  Update(*partition, [&](DeliveryState& state) {
    partition->header.lost += state.Trim(log_start, GapsOf(*partition));
  });
}

void ShareQueue::FinishFailed(const SharePartition& id, OffsetSpan span) {
  if (Partition* const partition = FindMutable(id)) {
    Update(*partition, [&](DeliveryState& state) {
      AddToCount(state.FinishFailed(span), partition->header.dead_lettered);
    });
  }
}

bool ShareQueue::Finish(const SharePartition& id, const base::OffsetSpans& spans) {
  bool fits = true;
  if (Partition* const partition = FindMutable(id)) {
    partition->header.longest.reset();
    Update(*partition,
           [&](DeliveryState& state) { fits = state.Finish(spans, context().schedule_room); });
  }
  return fits;
}

void ShareQueue::NoteOwnCommit(const SharePartition& id) {
  if (Partition* const partition = FindMutable(id)) {
    partition->header.origin = {topics_.MirrorEpochOf(id.topic)};
  }
}

// ---- offers and records ----

bool ShareQueue::MayLock() const {
  return !conditions_.is_paused &&
         holders_ < (conditions_.room == Room::kNone ? 1 : kMaxShareHolders);
}

int64_t ShareQueue::RoomForNewOffsets() const {
  if (conditions_.room == Room::kNone) return 0;
  const int64_t limit =
      conditions_.room == Room::kEnough ? kMaxUnfinishedRecords : kUnfinishedAtQuota;
  return std::clamp<int64_t>(limit - unfinished_, 0, kMaxShareFetchRecords);
}

int64_t ShareQueue::KeptForDue() const { return std::min(scheduled_, kUnfinishedAtQuota / 2); }

void ShareQueue::UpdateOffer(Partition& partition) {
  const DeliveryState& state = partition.state;
  int64_t offer = state.first_available();
  if (RoomForNewOffsets() > KeptForDue() && state.unfinished() < conditions_.rules.max_unfinished) {
    offer = std::min(offer, state.next());
  }
  if (RoomForNewOffsets() > 0 && state.RoomForDue(conditions_.rules) > 0) {
    offer = std::min(offer, state.schedule().FirstDue(conditions_.wall_ms).first);
  }
  if (!MayLock() || partition.is_held || partition.header.holds_letters) offer = kNoOffer;

  if (offer < partition.offer) {
    ++version_;
    partition.lowered_in = version_;
  }
  partition.offer = offer;
}

void ShareQueue::FollowHolds() {
  const int64_t version = topics_.version();
  if (holds_version_ == version) return;
  holds_version_ = version;

  std::string_view topic;
  bool is_held = false;
  for (auto& [key, partition] : partitions_) {
    if (topic != key.first) {
      topic = key.first;
      is_held = topics_.IsHeld(topic);
    }
    if (partition.is_held == is_held) continue;
    partition.is_held = is_held;
    UpdateOffer(partition);
  }
}

void ShareQueue::PopRecords(std::vector<std::string>& records) {
  FollowHolds();
  const std::set<QueueKey> changed = std::exchange(changed_, {});
  for (const QueueKey& key : changed) {
    Partition& partition = partitions_.at(key);
    UpdateOffer(partition);

    std::vector<OffsetSpan> changes = partition.state.PopChanges();
    if (changes.empty() && !partition.writes_whole) continue;
    const bool is_smaller_whole =
        changes.size() > kMaxChangedSpans && partition.state.schedule().size() == 0;
    if (partition.writes_whole || is_smaller_whole) changes.clear();
    partition.writes_whole = false;

    std::span<const OffsetSpan> rest = changes;
    do {
      const auto slice = rest.first(std::min(rest.size(), kMaxChangedSpans));
      rest = rest.subspan(slice.size());
      DeliveriesRecord record{
          .group = group_, .header = partition.header, .cleared = {slice.begin(), slice.end()}};
      if (!conditions_.is_managed) {
        record.header.discarded.reset();
        record.header.dead_lettered.reset();
      }
      AppendDeliveries(std::move(record), partition.state, conditions_.wall_ms - conditions_.now_ms,
                       records);
    } while (!rest.empty());
  }

  const std::tuple limits(MayLock(), RoomForNewOffsets() > 0, RoomForNewOffsets() > KeptForDue(),
                          conditions_.rules.max_unfinished);
  if (offered_under_ == limits) return;
  offered_under_ = limits;
  for (auto& [key, partition] : partitions_) UpdateOffer(partition);
}

}  // namespace cairn::groups
