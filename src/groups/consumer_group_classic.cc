// Classic members of a ConsumerGroup, and the conversion of a group between the two protocols
// (KIP-848, "Supporting Online Consumer Group Upgrade").
#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "groups/consumer_group.h"
#include "kafka/subscription.h"

namespace cairn::groups {
namespace {

// Leaves out partitions that do not exist.
Places PlacesByName(const std::vector<kafka::TopicPartitions>& topics,
                    const TopicCatalog& catalog) {
  Places places;
  for (const kafka::TopicPartitions& topic : topics) {
    const std::optional<KnownTopic> known = catalog.Find(topic.topic);
    if (!known) continue;
    for (const int32_t partition : topic.partitions) {
      if (partition >= 0 && partition < known->partitions)
        places.emplace_back(known->id, partition);
    }
  }
  std::sort(places.begin(), places.end());
  places.erase(std::unique(places.begin(), places.end()), places.end());
  return places;
}

bool OffersProtocol(const std::vector<GroupProtocol>& protocols, const std::string& name) {
  return std::ranges::contains(protocols, name, &GroupProtocol::name);
}

}  // namespace

// ---- requests ----

void ConsumerGroup::Join(JoinRequest request, const std::string& new_id, int64_t now_ns,
                         JoinDone done) {
  const MemberRef& who = request.who;
  const auto refuse = [&](ErrorCode error) { done({.error = error, .member = who.member}); };
  // Classic members must keep a common assignor, which they need after a downgrade.
  const std::string protocol = CommonProtocol(request.protocols, who);
  if (request.protocol_type != kafka::kConsumerProtocol || protocol.empty()) {
    return refuse(ErrorCode::kInconsistentProtocol);
  }
  auto subscription = kafka::DecodeSubscription(request.protocols.front().metadata);
  if (!subscription.ok()) return refuse(ErrorCode::kInconsistentProtocol);
  if (who.member.empty() && who.instance.empty() && request.joins_twice) {
    return done({.error = ErrorCode::kMemberIdRequired, .member = new_id});
  }
  const size_t members_before = members_.size();
  Member* member = nullptr;
  if (const ErrorCode error = AdmitClassic(who, new_id, member); error != ErrorCode::kNone) {
    return refuse(error);
  }
  ConsumerRecord& stored = member->stored;
  const bool wants_change =
      members_.size() > members_before || !stored.classic || stored.topics != subscription->topics;
  stored.client_id = std::move(request.client_id);
  stored.client_host = std::move(request.client_host);
  stored.rebalance_ms = request.rebalance_ms;
  stored.topics = std::move(subscription->topics);
  stored.assignor.clear();
  stored.regex.clear();
  stored.matched.clear();
  stored.classic.emplace(ClassicMemberState{.session_ms = request.session_ms,
                                            .protocols = std::move(request.protocols)});
  member->must_rejoin = false;
  member->must_sync = true;
  Change(*member);
  Renew(*member, now_ns);
  if (TopicsHaveChanged() || wants_change) Retarget();
  // The first step revokes partitions. The second one completes that at once if the member no
  // longer owns them, as after an eager rebalance.
  const Places owned = PlacesByName(subscription->owned, catalog_);
  Reconcile(*member, owned, now_ns);
  Reconcile(*member, owned, now_ns);
  Save([answer = JoinAnswer{.generation = stored.epoch,
                            .protocol_type = std::move(request.protocol_type),
                            .protocol = protocol,
                            .member = stored.id},
        done = std::move(done)](ErrorCode error) mutable {
    done(error == ErrorCode::kNone ? answer : JoinAnswer{.error = error, .member = answer.member});
  });
}

std::string ConsumerGroup::CommonProtocol(const std::vector<GroupProtocol>& protocols,
                                          const MemberRef& except) const {
  for (const GroupProtocol& offered : protocols) {
    const bool is_common = std::ranges::all_of(members_, [&](const auto& one) {
      const ConsumerRecord& other = one.second.stored;
      const bool is_excepted = other.id == except.member ||
                               (!except.instance.empty() && other.instance == except.instance);
      return is_excepted || !other.classic ||
             OffersProtocol(other.classic->protocols, offered.name);
    });
    if (is_common) return offered.name;
  }
  return "";
}

ErrorCode ConsumerGroup::AdmitClassic(const MemberRef& who, const std::string& new_id,
                                      Member*& member) {
  if (!who.member.empty() && (!who.instance.empty() || members_.contains(who.member))) {
    return FindClassic(who, member);
  }
  // A dynamic member with an unknown id has just received it with MEMBER_ID_REQUIRED.
  const std::string& id = who.member.empty() ? new_id : who.member;
  if (const auto named = ids_.find(who.instance); named != ids_.end()) {
    const std::string old_id = named->second;
    Rename(old_id, id);
  } else if (members_.size() >= options_.max_members) {
    return ErrorCode::kGroupFull;
  }
  member = &members_[id];
  member->stored.group = id_;
  member->stored.id = id;
  member->stored.instance = who.instance;
  if (!who.instance.empty()) ids_[who.instance] = id;
  return ErrorCode::kNone;
}

ErrorCode ConsumerGroup::FindClassic(const MemberRef& who, Member*& member) {
  if (!who.instance.empty()) {
    const auto named = ids_.find(who.instance);
    if (named == ids_.end()) return ErrorCode::kUnknownMember;
    if (named->second != who.member) return ErrorCode::kFencedInstance;
  }
  const auto known = members_.find(who.member);
  if (known == members_.end() || !known->second.is_classic()) return ErrorCode::kUnknownMember;
  member = &known->second;
  return ErrorCode::kNone;
}

void ConsumerGroup::Sync(const SyncRequest& request, int64_t now_ns, SyncDone done) {
  Member* member = nullptr;
  if (const ErrorCode error = FindClassic(request.who, member); error != ErrorCode::kNone) {
    return done({.error = error});
  }
  if (request.who.generation != member->stored.epoch) {
    return done({.error = ErrorCode::kIllegalGeneration});
  }
  const std::vector<GroupProtocol>& protocols = member->stored.classic->protocols;
  if ((!request.protocol_type.empty() && request.protocol_type != kafka::kConsumerProtocol) ||
      (!request.protocol.empty() && !OffersProtocol(protocols, request.protocol))) {
    return done({.error = ErrorCode::kInconsistentProtocol});
  }
  member->must_sync = false;
  Renew(*member, now_ns);
  Save([answer = SyncAnswer{.protocol_type = std::string(kafka::kConsumerProtocol),
                            .protocol = request.protocol.empty() ? CommonProtocol(protocols, {})
                                                                 : request.protocol,
                            .assignment = ClassicAssignment(*member)},
        done = std::move(done)](ErrorCode error) mutable {
    done(error == ErrorCode::kNone ? answer : SyncAnswer{.error = error});
  });
}

ErrorCode ConsumerGroup::Heartbeat(const MemberRef& who, int64_t now_ns) {
  Member* member = nullptr;
  if (const ErrorCode error = FindClassic(who, member); error != ErrorCode::kNone) return error;
  if (who.generation != member->stored.epoch) return ErrorCode::kIllegalGeneration;
  Renew(*member, now_ns);
  if (TopicsHaveChanged()) Retarget();
  if (!member->must_rejoin && !NeedsRejoin(*member)) return ErrorCode::kNone;
  if (!member->has_deadline()) {
    member->revoke_by_ns = now_ns + int64_t{member->stored.rebalance_ms} * kNsPerMs;
  }
  member->must_rejoin = true;
  LookAt(member->revoke_by_ns);
  return ErrorCode::kRebalanceInProgress;
}

// A member that waits for partitions rejoins once, when all of them are free.
bool ConsumerGroup::NeedsRejoin(const Member& member) const {
  if (member.stored.epoch != epoch_ || !member.revoking.empty()) return true;
  const Places missing = Without(member.target, member.assigned);
  return !missing.empty() && std::ranges::none_of(missing, [&](const Place& place) {
    return holders_.contains(place);
  });
}

std::string ConsumerGroup::ClassicAssignment(const Member& member) const {
  const std::map<base::Uuid, std::string> names = TopicNames();
  std::vector<kafka::TopicPartitions> topics;
  for (ConsumerRecord::Topic& topic : ByTopic(member.assigned)) {
    const auto name = names.find(topic.id);
    if (name != names.end()) topics.push_back({name->second, std::move(topic.partitions)});
  }
  return kafka::EncodeAssignment(topics);
}

// ---- conversion ----

std::optional<std::vector<ConsumerRecord>> ConsumerGroup::Upgrade(const GroupRecord& group,
                                                                  const TopicCatalog& catalog) {
  if (group.protocol_type != kafka::kConsumerProtocol) return std::nullopt;
  std::vector<ConsumerRecord> members;
  std::vector<Places> owned;
  std::set<Place> held;
  const auto take = [&held](Places places) {
    std::erase_if(places, [&held](const Place& place) { return !held.insert(place).second; });
    return ByTopic(places);
  };
  for (const GroupMember& member : group.members) {
    if (member.protocols.empty() || kafka::HasUserData(member.assignment)) return std::nullopt;
    auto subscription = kafka::DecodeSubscription(member.protocols.front().metadata);
    const auto assignment = kafka::DecodeAssignment(member.assignment);
    if (!subscription.ok() || !assignment.ok()) return std::nullopt;
    ConsumerRecord& record = members.emplace_back();
    record.group = group.id;
    record.id = member.id;
    record.instance = member.instance;
    record.client_id = member.client_id;
    record.client_host = member.client_host;
    record.rebalance_ms = member.rebalance_ms;
    record.topics = std::move(subscription->topics);
    record.epoch = record.previous_epoch = group.generation;
    record.assigned = take(PlacesByName(*assignment, catalog));
    record.classic.emplace(
        ClassicMemberState{.session_ms = member.session_ms, .protocols = member.protocols});
    owned.push_back(PlacesByName(subscription->owned, catalog));
  }
  // A cooperative member may still read partitions that the last assignment took from it.
  for (size_t i = 0; i < members.size(); ++i) members[i].revoking = take(std::move(owned[i]));
  return members;
}

void ConsumerGroup::MarkAllChanged() {
  for (const auto& [id, member] : members_) Change(member);
}

std::optional<GroupRecord> ConsumerGroup::Downgrade() const {
  const bool is_settled = std::ranges::all_of(members_, [this](const auto& one) {
    const Member& member = one.second;
    return member.is_classic() && !member.must_sync && !member.has_deadline() &&
           member.stored.epoch == epoch_ && member.assigned == member.target;
  });
  if (members_.empty() || !is_settled) return std::nullopt;
  const ConsumerRecord& first = members_.begin()->second.stored;
  GroupRecord group{.id = id_,
                    .generation = epoch_,
                    .protocol_type = std::string(kafka::kConsumerProtocol),
                    .protocol = CommonProtocol(first.classic->protocols, {}),
                    .leader = first.id};
  for (const auto& [id, member] : members_) {
    group.members.push_back({.id = id,
                             .instance = member.stored.instance,
                             .client_id = member.stored.client_id,
                             .client_host = member.stored.client_host,
                             .session_ms = member.stored.classic->session_ms,
                             .rebalance_ms = member.stored.rebalance_ms,
                             .protocols = member.stored.classic->protocols,
                             .assignment = ClassicAssignment(member)});
  }
  return group;
}

}  // namespace cairn::groups
