#include "groups/share/share_queue.h"

#include <algorithm>
#include <memory>
#include <utility>

namespace cairn::groups {
namespace {

// A group at its quota continues with this many unfinished records.
constexpr int64_t kUnfinishedAtQuota = 100;
// A larger change is stored as the whole state, which bounds the size of a record.
constexpr size_t kMaxChangedSpans = 10'000;

}  // namespace

ShareQueue::ShareQueue(const ShareTable& stored, const Conditions& conditions,
                       const TopicCatalog& topics)
    : group_(stored.group().group), conditions_(conditions), topics_(topics) {
  for (const auto& [key, from] : stored.partitions()) {
    std::vector<JobRange> ranges;
    for (const auto& [first, range] : from.state.ranges()) {
      // The previous coordinator's clock may have been ahead.
      const int64_t delay_ms =
          std::clamp<int64_t>(range.until_ms - conditions.wall_ms, 0, range.delay_ms);
      ranges.emplace_back(range).until_ms =
          conditions.now_ms +
          (range.state == JobState::kAcquired ? conditions.rules.lock_ms : delay_ms);
    }
    Partition& partition = partitions_[key];
    partition.header = from.header;
    Update(partition, [&ranges, next = from.state.next()](DeliveryState& state) {
      state.Restore(next, {}, std::move(ranges));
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
  return first != partitions_.end() && first->first.first == name ? &first->second : nullptr;
}

void ShareQueue::Update(Partition& partition, absl::FunctionRef<void(DeliveryState&)> change) {
  DeliveryState& state = partition.state;
  const auto add_to_totals = [&](int64_t sign) {
    unfinished_ += sign * state.unfinished();
    failed_ += sign * state.count(JobState::kFailed);
    holders_ += sign * std::ssize(state.holders());
  };
  add_to_totals(-1);
  change(state);
  if (!conditions_.has_dead_letter_topic) {
    for (const JobRange& range : state.Failed(INT64_MAX)) {
      state.FinishFailed({range.first, range.end});
    }
  }
  add_to_totals(1);
  due_ms_ = std::min(due_ms_, state.due_ms());
  changed_.insert(QueueKeyOf(partition.header.id));
}

// ---- workers ----

std::vector<ShareExchangeAnswer::Step> ShareQueue::Exchange(const ShareExchangeCall& call) {
  std::vector<Partition*> named;
  named.reserve(call.partitions.size());
  for (const SharePartition& id : call.partitions) named.push_back(FindMutable(id));

  const std::set<int64_t> lost(call.lost_tickets.begin(), call.lost_tickets.end());
  const auto is_lost = [&lost](const JobRange& range) { return lost.contains(range.ticket); };
  for (auto at = partitions_.begin(); !lost.empty() && at != partitions_.end(); ++at) {
    Update(at->second, [&](DeliveryState& state) {
      state.Unlock(context(), is_lost, DeliveryState::Delivery::kIsUndone);
    });
  }
  for (const ReadNote& note : call.notes) {
    Partition* const partition = named[static_cast<size_t>(note.partition)];
    if (partition == nullptr) continue;
    Update(*partition,
           [&](DeliveryState& state) { partition->header.lost += state.Apply(context(), note); });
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
  if (call.node_stops) {
    EndSessions([&call](const LockHolder& holder) { return holder.run == call.run; },
                DeliveryState::Delivery::kIsUndone);
  }
  DeliveryState::Fetch fetch{.ticket = call.ticket, .new_offsets = RoomForNewOffsets()};
  for (size_t i = 0; i < answers.size(); ++i) {
    const ShareStep& step = call.steps[i];
    if (step.sources.empty()) continue;
    fetch.holder =
        std::make_shared<LockHolder>(LockHolder{step.worker, call.node, call.run, step.session});
    Fetch(step, named, fetch);
    answers[i].grants = std::exchange(fetch.grants, {});
  }
  return answers;
}

ErrorCode ShareQueue::Acknowledge(Partition* partition, const ShareStep& step, const AckSet& acks) {
  ErrorCode error = ErrorCode::kInvalidRequest;
  if (partition == nullptr) return error;
  Update(*partition, [&](DeliveryState& state) {
    error = state.Acknowledge(
        context(), step.worker, acks.ranges,
        step.repeated ? DeliveryState::Attempt::kRepeated : DeliveryState::Attempt::kFirst);
  });
  // For the mirror, this is a commit by the group itself.
  if (error == ErrorCode::kNone) {
    partition->header.origin = {topics_.MirrorEpochOf(partition->header.id.topic)};
  }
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

void ShareQueue::Fetch(const ShareStep& step, const std::vector<Partition*>& named,
                       DeliveryState::Fetch& fetch) {
  fetch.wanted = std::min(step.max_records, kMaxShareFetchRecords);
  for (const ShareStep::Source& source : step.sources) {
    if (fetch.wanted <= 0 || !MayLock()) return;
    Partition* const partition = named[static_cast<size_t>(source.partition)];
    if (partition == nullptr) continue;
    size_t added = fetch.grants.size();
    Update(*partition, [&](DeliveryState& state) {
      state.Acquire(context(), source.end, std::max<int64_t>(source.spread, 1), fetch);
    });
    for (; added < fetch.grants.size(); ++added) fetch.grants[added].partition = source.partition;
  }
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
    // Failed records are finished here after their dead-letter topic was unset.
    if (partition.state.due_ms() <= conditions_.now_ms ||
        partition.state.count(JobState::kFailed) > 0) {
      Update(partition, [this](DeliveryState& state) { state.Expire(context()); });
    }
    due_ms_ = std::min(due_ms_, partition.state.due_ms());
  }
}

void ShareQueue::RestartLocks() {
  for (auto& [key, partition] : partitions_) {
    Update(partition, [this](DeliveryState& state) { state.RestartLocks(context()); });
  }
}

// ---- partitions ----

void ShareQueue::Reset(QueueHeader header, int64_t start) {
  Partition& partition = partitions_[QueueKeyOf(header.id)];
  header.lost = partition.header.lost;  // a counter never falls
  partition.header = std::move(header);
  partition.writes_whole = true;
  partition.offer = kNoOffer;
  Update(partition, [start](DeliveryState& state) { state = DeliveryState(start); });
}

void ShareQueue::Remove(const QueueKey& key) {
  Update(partitions_.at(key), [](DeliveryState& state) { state = DeliveryState(); });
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
  Update(*partition,
         [&](DeliveryState& state) { partition->header.lost += state.Trim(log_start); });
}

void ShareQueue::FinishFailed(const SharePartition& id, OffsetSpan span) {
  if (Partition* const partition = FindMutable(id)) {
    Update(*partition, [span](DeliveryState& state) { state.FinishFailed(span); });
  }
}

// ---- offers and records ----

bool ShareQueue::MayLock() const {
  return holders_ < (conditions_.room == Room::kNone ? 1 : kMaxShareHolders);
}

int64_t ShareQueue::RoomForNewOffsets() const {
  if (conditions_.room == Room::kNone) return 0;
  const int64_t limit =
      conditions_.room == Room::kEnough ? kMaxUnfinishedRecords : kUnfinishedAtQuota;
  return std::clamp<int64_t>(limit - unfinished_, 0, kMaxShareFetchRecords);
}

void ShareQueue::UpdateOffer(Partition& partition) {
  const DeliveryState& state = partition.state;
  int64_t offer = state.first_available();
  if (RoomForNewOffsets() > 0 && state.unfinished() < conditions_.rules.max_unfinished) {
    offer = std::min(offer, state.next());
  }
  if (!MayLock()) offer = kNoOffer;
  if (offer < std::exchange(partition.offer, offer)) partition.lowered_in = ++version_;
}

void ShareQueue::TakeRecords(std::vector<std::string>& records) {
  for (const QueueKey& key : std::exchange(changed_, {})) {
    Partition& partition = partitions_.at(key);
    UpdateOffer(partition);
    std::vector<OffsetSpan> changes = partition.state.TakeChanges();
    if (changes.empty() && !partition.writes_whole) continue;
    if (std::exchange(partition.writes_whole, false) || changes.size() > kMaxChangedSpans) {
      changes.clear();
    }
    DeliveriesRecord record{
        .group = group_, .header = partition.header, .cleared = std::move(changes)};
    record.CopyFrom(partition.state, conditions_.wall_ms - conditions_.now_ms);
    records.push_back(EncodeShareRecord(std::move(record)));
  }
  const std::tuple limits(MayLock(), RoomForNewOffsets() > 0, conditions_.rules.max_unfinished);
  if (std::exchange(offered_under_, limits) == limits) return;
  for (auto& [key, partition] : partitions_) UpdateOffer(partition);
}

}  // namespace cairn::groups
