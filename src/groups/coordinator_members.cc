// What members of groups ask of the coordinator, and what becomes of the silent.
#include <algorithm>
#include <memory>
#include <utility>

#include "base/debug_check.h"
#include "base/strings.h"
#include "env/ownership.h"
#include "groups/coordinator.h"
#include "groups/share/share_group.h"
#include "groups/withheld_topics.h"
#include "kafka/subscription.h"

namespace cairn::groups {
namespace {

// Of the members of one group whose coordinator assigns: they are written anew together.
constexpr size_t kMaxConsumerBytes = 4 << 20;

ConsumerRecord WithoutNewerTags(ConsumerRecord member) {
  member.assignment_epochs.reset();
  member.rack.reset();
  return member;
}

// Only the leader watches the partition counts, and its next process takes the current ones for
// assigned. True if `instance` leads, and a topic has more partitions than the group has assigned.
bool LeaderHasMissedPartitions(const GroupRecord& group, const std::string& instance,
                               const TopicCatalog& catalog) {
  const auto leader = std::ranges::find(group.members, group.leader, &GroupMember::id);
  if (leader == group.members.end() || leader->instance != instance) return false;
  const std::optional<TopicSet> topics = SubscribedTopics(group);
  if (!topics) return false;

  std::map<std::string, int32_t> highest;
  for (const GroupMember& member : group.members) {
    // A needless rebalance loses nothing.
    const auto assignment = kafka::DecodeAssignment(member.assignment);
    if (!assignment.ok()) return true;
    for (const kafka::TopicPartitions& given : *assignment) {
      for (const int32_t partition : given.partitions) {
        int32_t& known = highest[given.topic];
        known = std::max(known, partition);
      }
    }
  }

  return std::ranges::any_of(*topics, [&](const std::string& name) {
    const std::optional<KnownTopic> topic = catalog.Find(name);
    return topic && (!highest.contains(name) || highest.at(name) < topic->partitions - 1);
  });
}

}  // namespace

// ---- groups ----

void Coordinator::OpenStored(const std::string& group, const GroupTable::Entry& entry) {
  if (entry.share != nullptr) {
    InstallShareGroup(*entry.share);
    return FindShareGroup(group)->AwaitSettings();
  }
  if (entry.stored.empty() && entry.consumers.empty()) return;
  // They could be read when they were applied.
  GroupRecord stored{.id = group};
  if (!entry.stored.empty()) stored = std::get<GroupRecord>(*Decode(entry.stored));
  if (entry.consumers.empty()) {
    Install(std::make_unique<Group>(stored, options_.group, *this, dependencies_.random, now_ns()));
    return;
  }
  std::vector<ConsumerRecord> members;
  members.reserve(entry.consumers.size());
  for (const auto& [id, consumer] : entry.consumers) {
    members.push_back(std::get<ConsumerRecord>(*Decode(consumer)));
  }
  Install(std::make_unique<ConsumerGroup>(group, stored.generation, members, options_.group,
                                          dependencies_.topics, *this, now_ns()));
}

std::shared_ptr<Coordinator::Live> Coordinator::Open(const std::string& group, GroupKind kind,
                                                     const MemberRef& who, ErrorCode& error) {
  std::shared_ptr<Live> known = FindLive(group);
  if (known != nullptr) known->user = who.sender();
  if (known != nullptr && known->group->kind() == kind) return known;
  error = ErrorCode::kInconsistentProtocol;
  if (known != nullptr && (known->group->has_members() || FindShareGroup(group) != nullptr)) {
    return nullptr;
  }
  error = ErrorCode::kGroupFull;
  if (known == nullptr) {
    Live first{.group = nullptr, .user = who.sender()};
    if (table_.Find(group) == nullptr) {
      auto lease = new_groups_->Take(first.user);
      if (!lease.ok() || !HasRoomFor(group, first.user, group.size(), base::Claim::kNew))
        return nullptr;
      first.unstored = *std::move(lease);
    }
    live_[group] = std::make_shared<Live>(std::move(first));  // Install completes it
  }
  error = ErrorCode::kNone;
  const int32_t generation = known == nullptr ? 0 : known->group->Record(0).generation;
  if (kind == GroupKind::kClassic) {
    return Install(std::make_unique<Group>(GroupRecord{.id = group, .generation = generation},
                                           options_.group, *this, dependencies_.random, now_ns()));
  }
  return Install(std::make_unique<ConsumerGroup>(group, generation, options_.group,
                                                 dependencies_.topics, *this));
}

std::shared_ptr<Coordinator::Live> Coordinator::Install(std::unique_ptr<AnyGroup> group) {
  CAIRN_DCHECK_ON(dependencies_.executor);
  std::shared_ptr<Live>& live = live_[group->id()];
  Live next{.group = std::move(group)};
  if (live != nullptr) {
    dependencies_.executor.Cancel(live->timer);
    next.user = live->user;
    next.unstored = std::move(live->unstored);
  }
  live = std::make_shared<Live>(std::move(next));
  Schedule(live);
  return live;
}

void Coordinator::DropIfUnused(const Live& live) {
  if (!live.group->is_unused() || table_.Find(live.group->id()) != nullptr) return;
  dependencies_.executor.Cancel(live.timer);
  live_.erase(live.group->id());
}

base::Claim Coordinator::ClaimOfMembers(const std::string& group) const {
  return table_.Find(group) == nullptr ? base::Claim::kNew : base::Claim::kRunning;
}

void Coordinator::WriteMembers(const std::string& group, size_t growth,
                               std::vector<std::string> records, Done done) {
  const std::shared_ptr<Live> live = FindLive(group);
  // The group lives until it has heard of it.
  WriteFor(group, live == nullptr ? base::PoolUser() : live->user, growth, std::move(records),
           [live, then = std::move(done)](ErrorCode error) mutable {
             if (live != nullptr) live->unstored.reset();
             then(error);
           });
}

ConsumerGroup* Coordinator::ConsumersOf(const std::shared_ptr<Live>& live) {
  const bool is_one = live != nullptr && live->group->kind() == GroupKind::kConsumer;
  return is_one ? static_cast<ConsumerGroup*>(live->group.get()) : nullptr;
}

std::shared_ptr<Coordinator::Live> Coordinator::FindLive(const std::string& group) const {
  CAIRN_DCHECK_ON(dependencies_.executor);
  const auto live = live_.find(group);
  return live == live_.end() ? nullptr : live->second;
}

// A group's next look comes later with each sign of life: its timer finds that out when it ends.
void Coordinator::Schedule(const std::shared_ptr<Live>& live) {
  CAIRN_DCHECK_ON(dependencies_.executor);
  const int64_t next_ns = live->group->next_poll_ns();
  if (next_ns >= live->timer_ns) return;
  dependencies_.executor.Cancel(live->timer);
  live->timer_ns = next_ns;
  live->timer =
      dependencies_.executor.PostAfter(next_ns - now_ns(), [self = shared_from_this(), live] {
        live->timer_ns = kNever;
        if (self->ended()) return;
        AnyGroup& group = *live->group;
        group.Poll(self->now_ns());
        self->Schedule(live);
        self->DropIfUnused(*live);
      });
}

// ---- members that share among themselves ----

void Coordinator::Join(const std::string& group, JoinRequest request, JoinDone done) {
  if (log_.read_only()) {
    return done({.error = ErrorCode::kCoordinatorLoading, .member = request.who.member});
  }
  if (FindLive(group) == nullptr && !request.who.member.empty()) {
    return done({.error = ErrorCode::kUnknownMember, .member = request.who.member});
  }
  const std::shared_ptr<Live> mixed = FindLive(group);
  ConsumerGroup* const consumers = ConsumersOf(mixed);
  if (consumers != nullptr && consumers->has_members() && dependencies_.may_mix_protocols()) {
    if (!consumers->members().contains(request.who.member) &&
        !HasRoomForConsumer(group, request.who)) {
      return done({.error = ErrorCode::kGroupFull, .member = request.who.member});
    }
    const std::string new_id =
        base::StrCat(request.who.instance.empty() ? request.client_id : request.who.instance, "-",
                     NewMemberId());
    consumers->Join(std::move(request), new_id, now_ns(), std::move(done));
    return Schedule(mixed);
  }
  ErrorCode error = ErrorCode::kNone;
  const std::shared_ptr<Live> live = Open(group, GroupKind::kClassic, request.who, error);
  if (live == nullptr) return done({.error = error, .member = request.who.member});
  auto& classic = static_cast<Group&>(*live->group);
  const bool may_be_restart = request.who.member.empty() && !request.who.instance.empty() &&
                              classic.state() == GroupState::kStable;
  if (may_be_restart &&
      LeaderHasMissedPartitions(classic.Record(0), request.who.instance, dependencies_.topics)) {
    classic.ShareAnew(now_ns());
  }
  classic.Join(std::move(request), now_ns(), std::move(done));
  Schedule(live);
  DropIfUnused(*live);
}

void Coordinator::Sync(const std::string& group, const SyncRequest& request, SyncDone done) {
  const std::shared_ptr<Live> live = FindLive(group);
  if (live == nullptr) return done({.error = ErrorCode::kUnknownMember});
  live->group->WatchTopics(dependencies_.topics, now_ns());
  std::optional<SyncRequest> changed;
  if (live->group->kind() == GroupKind::kClassic) {
    const auto& classic = static_cast<const Group&>(*live->group);
    changed = WithoutHeldTopics(request, classic.protocol_type(), classic.protocol(),
                                dependencies_.topics);
  }
  live->group->Sync(changed ? *changed : request, now_ns(), std::move(done));
  Schedule(live);
}

void Coordinator::WatchTopics(const std::string& group) {
  const std::shared_ptr<Live> live = FindLive(group);
  if (live == nullptr || live->group->state_name() != ToString(GroupState::kStable)) return;
  live->group->WatchTopics(dependencies_.topics, now_ns());
  Schedule(live);
}

ErrorCode Coordinator::Heartbeat(const std::string& group, const MemberRef& who) {
  if (const auto mixed = FindLive(group); mixed != nullptr) Downgrade(*mixed->group);
  const std::shared_ptr<Live> live = FindLive(group);
  if (live == nullptr) return ErrorCode::kUnknownMember;
  live->group->WatchTopics(dependencies_.topics, now_ns());
  const ErrorCode error = live->group->Heartbeat(who, now_ns());
  Schedule(live);
  return error;
}

ErrorCode Coordinator::Leave(const std::string& group, const MemberRef& who) {
  const std::shared_ptr<Live> live = FindLive(group);
  if (live == nullptr) return ErrorCode::kUnknownMember;
  const ErrorCode error = live->group->Leave(who, now_ns());
  Schedule(live);
  return error;
}

void Coordinator::AwaitMembersStored(const std::string& group, Done done) {
  if (log_.read_only()) return done(ErrorCode::kCoordinatorLoading);
  const std::shared_ptr<Live> live = FindLive(group);
  if (live == nullptr) return done(ErrorCode::kNone);
  live->group->AwaitStored(std::move(done));
}

void Coordinator::Keep(const Group& group, absl::AnyInvocable<void(ErrorCode error)> done) {
  const GroupRecord state = group.Record(dependencies_.clock.WallMs());
  std::string record = Encode(state);
  const GroupTable::Entry* const entry = table_.Find(group.id());
  const size_t growth =
      record.size() - std::min(record.size(), entry == nullptr ? 0 : entry->stored_bytes);
  const std::shared_ptr<Live> live = FindLive(group.id());
  if (group.has_members() && live != nullptr &&
      !HasRoomFor(group.id(), live->user, growth, base::Claim::kRunning)) {
    return done(ErrorCode::kGroupFull);
  }
  if (group.shares_topic_lists()) record = Encode(ShareTopicLists(state));
  WriteMembers(group.id(), growth, {std::move(record)}, std::move(done));
}

// ---- members whose coordinator assigns ----

bool Coordinator::HasRoomForConsumer(const std::string& group, const MemberRef& who) const {
  const GroupTable::Entry* entry = table_.Find(group);
  return (entry == nullptr || entry->consumer_bytes <= kMaxConsumerBytes) &&
         HasRoomFor(group, who.sender(), 1, ClaimOfMembers(group));
}

std::string Coordinator::NewMemberId() {
  const uint64_t high = dependencies_.random.Next();
  return base::Uuid::FromRandom(high, dependencies_.random.Next()).ToString();
}

void Coordinator::Beat(const std::string& group, ConsumerBeat beat, ConsumerDone done) {
  if (beat.who.member.empty()) beat.who.member = NewMemberId();  // older clients bring no id
  const auto refuse = [&](ErrorCode error) {
    done({.error = error, .member = beat.who.member, .epoch = beat.who.generation});
  };
  if (FindShareGroup(group) != nullptr) return refuse(ErrorCode::kUnknownGroup);
  std::shared_ptr<Live> live = FindLive(group);
  if (beat.who.generation == kJoins) {
    if (log_.read_only()) return refuse(ErrorCode::kCoordinatorLoading);
    if (!HasRoomForConsumer(group, beat.who)) return refuse(ErrorCode::kGroupFull);
    ErrorCode error = ErrorCode::kNone;
    if (live != nullptr && live->group->kind() == GroupKind::kClassic &&
        live->group->has_members()) {
      error = Upgrade(*live->group);
    }
    if (error != ErrorCode::kNone) return refuse(error);
    live = Open(group, GroupKind::kConsumer, beat.who, error);
    if (live == nullptr) return refuse(error);
  }
  ConsumerGroup* const consumers = ConsumersOf(live);
  if (consumers == nullptr) return refuse(ErrorCode::kUnknownMember);
  consumers->Beat(std::move(beat), now_ns(), std::move(done));
  Schedule(live);
  DropIfUnused(*live);
}

void Coordinator::Keep(const ConsumerGroup& group, const std::vector<AnyRecord>& records,
                       absl::AnyInvocable<void(ErrorCode error)> done) {
  std::vector<std::string> bytes;
  bytes.reserve(records.size() + 1);
  const bool with_tags = MayWriteTags();
  for (const AnyRecord& record : records) {
    const auto* const member = std::get_if<ConsumerRecord>(&record);
    bytes.push_back(member == nullptr || with_tags ? Encode(record)
                                                   : Encode(WithoutNewerTags(*member)));
  }
  if (!group.has_members()) bytes.push_back(Encode(group.Record(dependencies_.clock.WallMs())));
  WriteMembers(group.id(), 0, std::move(bytes), std::move(done));
}

// ---- migration between the protocols ----

// The members are stored with the first answer of the new group. Until then the log has the classic
// group, which is still true.
ErrorCode Coordinator::Upgrade(AnyGroup& classic) {
  CAIRN_DCHECK(classic.kind() == GroupKind::kClassic, "only a classic group is upgraded");
  const GroupRecord group = classic.Record(0);
  const auto members = ConsumerGroup::Upgrade(group, dependencies_.topics);
  if (!members || !dependencies_.may_mix_protocols()) return ErrorCode::kInconsistentProtocol;
  size_t bytes = 0;
  for (const ConsumerRecord& member : *members) bytes += Encode(member).size();
  if (bytes > kMaxConsumerBytes || !HasRoomFor(group.id, {}, bytes, base::Claim::kRunning))
    return ErrorCode::kGroupFull;
  classic.Dismiss(ErrorCode::kRebalanceInProgress);
  auto upgraded = std::make_unique<ConsumerGroup>(
      group.id, group.generation, *members, options_.group, dependencies_.topics, *this, now_ns());
  upgraded->MarkAllChanged();
  Install(std::move(upgraded));
  return ErrorCode::kNone;
}

void Coordinator::Downgrade(const AnyGroup& mixed) {
  const std::optional<GroupRecord> group = mixed.Downgrade();
  if (!group) return;
  // One write is one batch, so the next coordinator finds either kind of group complete.
  std::vector<std::string> records = {Encode(*group)};
  if (records.front().size() > options_.group.max_record_bytes) return;
  for (const GroupMember& member : group->members) {
    records.push_back(Encode(ConsumerGoneRecord{.group = group->id, .id = member.id}));
  }
  auto downgraded =
      std::make_unique<Group>(*group, options_.group, *this, dependencies_.random, now_ns());
  Group& classic = *downgraded;
  const std::shared_ptr<Live> live = Install(std::move(downgraded));
  // A write that fails ends the coordinator.
  Write(std::move(records), [](ErrorCode /*error*/) {});
  // The members elect a leader, and use their own assignor again.
  classic.ShareAnew(now_ns());
  Schedule(live);
}

}  // namespace cairn::groups
