#include "groups/group.h"

#include <algorithm>
#include <set>

#include "base/debug_check.h"
#include "base/strings.h"
#include "base/uuid.h"
#include "groups/subscriptions.h"
#include "kafka/subscription.h"

namespace cairn::groups {
namespace {

// The shortest rebalance timeout, whatever members ask for.
constexpr int64_t kMinRebalanceMs = 1000;

// The coordinator and the group's leader hold every member's topics. With this factor, the largest
// group is within one user's share of kMaxStateBytes.
constexpr size_t kMaxSharingFactor = 6;

const std::string* MetadataFor(const std::vector<GroupProtocol>& protocols, std::string_view name) {
  for (const GroupProtocol& protocol : protocols) {
    if (protocol.name == name) return &protocol.metadata;
  }
  return nullptr;
}

// True for the member that has sent the request, also before its restart.
bool IsSender(const GroupMember& member, const MemberRef& who) {
  return member.id == who.member || (!who.instance.empty() && member.instance == who.instance);
}

}  // namespace

std::string_view ToString(GroupState state) {
  switch (state) {
    case GroupState::kEmpty:
      return "Empty";
    case GroupState::kPreparing:
      return "PreparingRebalance";
    case GroupState::kCompleting:
      return "CompletingRebalance";
    case GroupState::kStable:
      return "Stable";
  }
  return "Dead";
}

Group::Group(std::string id, const GroupOptions& options, GroupStore& store, env::Random& random)
    : id_(std::move(id)),
      options_(options),
      store_(store),
      random_(random),
      next_poll_ns_(kNever) {}

Group::Group(const GroupRecord& stored, const GroupOptions& options, GroupStore& store,
             env::Random& random, int64_t now_ns)
    : Group(stored.id, options, store, random) {
  generation_ = stored.generation;
  protocol_type_ = stored.protocol_type;
  protocol_ = stored.protocol;
  leader_ = stored.leader;
  if (stored.withheld) withheld_ = *stored.withheld;
  state_ = stored.members.empty() ? GroupState::kEmpty : GroupState::kStable;
  for (const GroupMember& one : stored.members) {
    Member& member = members_[one.id];
    member.stored = one;
    sizes_.Add(one);
    member.synced = true;
    if (!one.instance.empty()) ids_[one.instance] = one.id;
    order_.push_back(one.id);
    Renew(member, now_ns);
  }
  is_decided_ = true;
  if (stored.rebalances && !members_.empty()) Prepare(now_ns);
}

// ---- checking the sender ----

std::string Group::NewId() {
  const uint64_t high = random_.Next();
  return base::Uuid::FromRandom(high, random_.Next()).ToString();
}

ErrorCode Group::Find(const MemberRef& who, Member*& found) {
  if (!who.instance.empty()) {
    const auto known = ids_.find(who.instance);
    if (known == ids_.end()) return ErrorCode::kUnknownMember;
    if (known->second != who.member) return ErrorCode::kFencedInstance;
  }
  const auto member = members_.find(who.member);
  if (member == members_.end()) return ErrorCode::kUnknownMember;
  found = &member->second;
  return ErrorCode::kNone;
}

void Group::Renew(Member& member, int64_t now_ns) {
  member.expires_ns = now_ns + member.stored.session_ms * kNsPerMs;
  LookAt(member.expires_ns);
}

// ---- joining ----

void Group::Join(JoinRequest request, int64_t now_ns, JoinDone done) {
  const auto refuse = [&](ErrorCode error) {
    done({.error = error, .member = request.who.member});
  };
  if (!HasCommonProtocol(request)) return refuse(ErrorCode::kInconsistentProtocol);
  if (!HasRoomFor(request)) return refuse(ErrorCode::kGroupFull);
  if (request.who.member.empty()) return JoinNew(std::move(request), now_ns, std::move(done));
  if (expected_ns_.erase(request.who.member) > 0) {
    const std::string id = request.who.member;
    return Add(id, std::move(request), now_ns, std::move(done));
  }
  Member* member = nullptr;
  if (const ErrorCode error = Find(request.who, member); error != ErrorCode::kNone)
    return refuse(error);
  JoinAgain(*member, std::move(request), now_ns, std::move(done));
}

bool Group::HasCommonProtocol(const JoinRequest& request) const {
  if (request.protocol_type.empty() || request.protocols.empty()) return false;
  if (members_.empty()) return true;
  if (request.protocol_type != protocol_type_) return false;
  return std::any_of(
      request.protocols.begin(), request.protocols.end(), [&](const GroupProtocol& offered) {
        return std::all_of(members_.begin(), members_.end(), [&](const auto& member) {
          return IsSender(member.second.stored, request.who) ||
                 MetadataFor(member.second.stored.protocols, offered.name) != nullptr;
        });
      });
}

// The members' metadata may take half of a record, and the leader's assignments the other half.
// Known members get a further quarter, because a cooperative one adds its partitions when it
// rejoins. The topic's limit on records leaves room for that.
bool Group::HasRoomFor(const JoinRequest& request) {
  const auto named = ids_.find(request.who.instance);
  const auto known = members_.find(named == ids_.end() ? request.who.member : named->second);
  const bool is_known = known != members_.end();
  const GroupMember next{
      .instance = is_known ? known->second.stored.instance : request.who.instance,
      .client_id = request.client_id,
      .protocols = request.protocols};

  // The sizes are measured with the request in the place of its sender.
  if (is_known) sizes_.Remove(known->second.stored);
  sizes_.Add(next);
  const size_t plain_bytes = sizes_.plain_bytes();
  const size_t shared_bytes = sizes_.shared_bytes();
  sizes_.Remove(next);
  if (is_known) sizes_.Add(known->second.stored);

  const size_t limit = options_.max_record_bytes / 4 * (is_known ? 3 : 2);
  if (plain_bytes <= limit) return true;
  return options_.MayShareTopicLists() && shared_bytes <= limit &&
         plain_bytes <= kMaxSharingFactor * limit;
}

bool Group::shares_topic_lists() const {
  return sizes_.plain_bytes() > options_.max_record_bytes / 4 * 3 && options_.MayShareTopicLists();
}

void Group::JoinNew(JoinRequest request, int64_t now_ns, JoinDone done) {
  const std::string& instance = request.who.instance;
  if (const auto known = ids_.find(instance); !instance.empty() && known != ids_.end()) {
    const std::string old_id = known->second;
    return Replace(old_id, std::move(request), now_ns, std::move(done));
  }
  if (members_.size() + expected_ns_.size() >= options_.max_members) {
    return done({.error = ErrorCode::kGroupFull});
  }
  const std::string id =
      base::StrCat(instance.empty() ? request.client_id : instance, "-", NewId());
  if (instance.empty() && request.joins_twice) {
    // A client that misses this answer leaves no member behind.
    expected_ns_[id] = now_ns + request.session_ms * kNsPerMs;
    LookAt(expected_ns_[id]);
    return done({.error = ErrorCode::kMemberIdRequired, .member = id});
  }
  Add(id, std::move(request), now_ns, std::move(done));
}

void Group::Add(const std::string& id, JoinRequest request, int64_t now_ns, JoinDone done) {
  CAIRN_DCHECK(!members_.contains(id), "a member id is given out once");
  if (members_.empty()) protocol_type_ = request.protocol_type;
  Member& member = members_[id];
  member.stored = {.id = id, .instance = request.who.instance};
  sizes_.Add(member.stored);
  if (!member.stored.instance.empty()) ids_[member.stored.instance] = id;
  order_.push_back(id);
  newcomers_ = true;
  Update(member, std::move(request));
  Wait(member, now_ns, std::move(done));
}

void Group::Update(Member& member, JoinRequest request) {
  sizes_.Remove(member.stored);
  member.stored.client_id = std::move(request.client_id);
  member.stored.client_host = std::move(request.client_host);
  member.stored.protocols = std::move(request.protocols);
  member.stored.session_ms = request.session_ms;
  member.stored.rebalance_ms = request.rebalance_ms;
  member.may_skip_assigning = request.may_skip_assigning;
  sizes_.Add(member.stored);
}

// Holds the answer until all members have joined.
void Group::Wait(Member& member, int64_t now_ns, JoinDone done) {
  if (member.join) member.join({.error = ErrorCode::kUnknownMember, .member = member.stored.id});
  member.join = std::move(done);
  if (state_ != GroupState::kPreparing) Prepare(now_ns);
  TryToComplete(now_ns);
}

void Group::JoinAgain(Member& member, JoinRequest request, int64_t now_ns, JoinDone done) {
  const bool same = member.stored.protocols == request.protocols;
  const bool leads = member.stored.id == leader_;
  // The member has missed the last answer. But a leader that joins a stable group wants a new
  // assignment.
  if (same && (state_ == GroupState::kCompleting || (state_ == GroupState::kStable && !leads))) {
    Renew(member, now_ns);
    return done(AnswerFor(member));
  }
  Update(member, std::move(request));
  Wait(member, now_ns, std::move(done));
}

// True if the assignments stay valid when `request` comes from the next process of `member`.
bool Group::MayKeepAssignment(const GroupMember& member, const JoinRequest& request) const {
  const std::string* const before = MetadataFor(member.protocols, protocol_);
  const std::string* const now = MetadataFor(request.protocols, protocol_);
  if (state_ != GroupState::kStable || before == nullptr || now == nullptr) return false;

  if (protocol_type_ != kafka::kConsumerProtocol) return *before == *now;
  return HaveSameTopics(*before, *now) && !OwesRebalance(Record(0), member);
}

// A static member has restarted, and takes the place of its old member id.
void Group::Replace(const std::string& old_id, JoinRequest request, int64_t now_ns, JoinDone done) {
  const bool keeps_assignment = MayKeepAssignment(members_.at(old_id).stored, request);

  auto node = members_.extract(old_id);
  CAIRN_DCHECK(!node.empty(), "an instance id names a member");
  Member& member = node.mapped();
  if (member.join)
    std::exchange(member.join, nullptr)({.error = ErrorCode::kFencedInstance, .member = old_id});
  if (member.sync) std::exchange(member.sync, nullptr)({.error = ErrorCode::kFencedInstance});
  const std::string id = base::StrCat(request.who.instance, "-", NewId());
  const bool led = leader_ == old_id;
  node.key() = member.stored.id = id;
  ids_[member.stored.instance] = id;
  std::replace(order_.begin(), order_.end(), old_id, id);
  if (led) leader_ = id;
  members_.insert(std::move(node));

  Update(member, std::move(request));
  if (!keeps_assignment || ChooseProtocol() != protocol_) {
    // A coordinator that knew only the old id would fence the member.
    auto answer_when_stored = [this, then = std::move(done)](const JoinAnswer& answer) mutable {
      if (answer.error != ErrorCode::kNone) return then({.error = answer.error});
      AwaitStored([answer, tell = std::move(then)](ErrorCode error) mutable {
        tell(error == ErrorCode::kNone ? answer : JoinAnswer{.error = error});
      });
    };
    return Wait(member, now_ns, std::move(answer_when_stored));
  }

  Renew(member, now_ns);
  JoinAnswer answer = AnswerFor(member);
  if (led) {
    // The leader must not assign anew. Older clients do so whenever they are named as leader.
    answer.skip_assigning = member.may_skip_assigning;
    if (!member.may_skip_assigning) {
      answer.leader = old_id;
      answer.members.clear();
    }
  }
  store_.Keep(*this, [answer = std::move(answer), done = std::move(done)](ErrorCode error) mutable {
    done(error == ErrorCode::kNone ? answer : JoinAnswer{.error = error});
  });
}

JoinAnswer Group::AnswerFor(const Member& member) const {
  JoinAnswer answer{.generation = generation_,
                    .protocol_type = protocol_type_,
                    .protocol = protocol_,
                    .leader = leader_,
                    .member = member.stored.id};
  if (member.stored.id != leader_) return answer;
  for (const auto& [id, other] : members_) {
    const std::string* metadata = MetadataFor(other.stored.protocols, protocol_);
    answer.members.push_back({.id = id,
                              .instance = other.stored.instance,
                              .metadata = metadata == nullptr ? "" : *metadata});
  }
  return answer;
}

// ---- from one generation to the next ----

int64_t Group::LongestRebalanceNs() const {
  int64_t longest_ms = kMinRebalanceMs;
  for (const auto& [id, member] : members_)
    longest_ms = std::max<int64_t>(longest_ms, member.stored.rebalance_ms);
  return longest_ms * kNsPerMs;
}

void Group::Prepare(int64_t now_ns) {
  for (auto& [id, member] : members_) {
    if (member.sync)
      std::exchange(member.sync, nullptr)({.error = ErrorCode::kRebalanceInProgress});
  }
  latest_ns_ = deadline_ns_ = now_ns + LongestRebalanceNs();
  initial_ = state_ == GroupState::kEmpty && options_.initial_delay_ms > 0;
  if (initial_) deadline_ns_ = std::min(latest_ns_, now_ns + options_.initial_delay_ms * kNsPerMs);
  newcomers_ = false;
  is_decided_ = false;
  state_ = GroupState::kPreparing;
  LookAt(deadline_ns_);
}

void Group::TryToComplete(int64_t now_ns) {
  if (state_ != GroupState::kPreparing || initial_ || !expected_ns_.empty()) return;
  for (const auto& [id, member] : members_) {
    if (!member.join) return;
  }
  Complete(now_ns);
}

void Group::Complete(int64_t now_ns) {
  CAIRN_DCHECK(state_ == GroupState::kPreparing, "only a rebalance begins a generation");
  CAIRN_DCHECK(order_.size() == members_.size(), "each member has one place in the order");
  std::vector<std::string> absent;
  for (const auto& [id, member] : members_) {
    if (!member.join && member.stored.instance.empty()) absent.push_back(id);
  }
  for (const std::string& id : absent) Remove(id);
  initial_ = false;
  if (members_.empty()) return BecomeEmpty();
  const auto has_joined = [&](const std::string& id) {
    const auto member = members_.find(id);
    return member != members_.end() && member->second.join;
  };
  if (!has_joined(leader_)) {
    const auto next = std::find_if(order_.begin(), order_.end(), has_joined);
    if (next == order_.end()) {  // only absent static members are left; their sessions will expire
      deadline_ns_ = now_ns + LongestRebalanceNs();
      return LookAt(deadline_ns_);
    }
    leader_ = *next;
  }
  ++generation_;
  protocol_ = ChooseProtocol();
  state_ = GroupState::kCompleting;
  deadline_ns_ = now_ns + LongestRebalanceNs();
  LookAt(deadline_ns_);
  for (auto& [id, member] : members_) {
    member.synced = false;
    if (!member.join) continue;
    Renew(member, now_ns);
    std::exchange(member.join, nullptr)(AnswerFor(member));
  }
}

// The protocol that all members support and most prefer.
std::string Group::ChooseProtocol() const {
  std::map<std::string_view, size_t> supporters;
  for (const auto& [id, member] : members_) {
    std::set<std::string_view> offered;
    for (const GroupProtocol& protocol : member.stored.protocols) offered.insert(protocol.name);
    for (const std::string_view name : offered) ++supporters[name];
  }

  std::map<std::string, int> votes;
  for (const auto& [id, member] : members_) {
    for (const GroupProtocol& liked : member.stored.protocols) {
      if (supporters[liked.name] < members_.size()) continue;
      ++votes[liked.name];
      break;
    }
  }
  const auto best = std::max_element(
      votes.begin(), votes.end(), [](const auto& a, const auto& b) { return a.second < b.second; });
  return best == votes.end() ? "" : best->first;
}

void Group::BecomeEmpty() {
  ++generation_;
  state_ = GroupState::kEmpty;
  protocol_.clear();
  leader_.clear();
  // Another kind of group may replace an empty one, so no later record may follow.
  store_.Keep(*this, [waiting = std::exchange(awaiting_store_, {})](ErrorCode error) mutable {
    for (StoredDone& done : waiting) done(error);
  });
}

void Group::AwaitStored(StoredDone done) {
  if (members_.empty()) {
    return generation_ == 0 ? done(ErrorCode::kNone) : store_.Keep(*this, std::move(done));
  }
  if (!options_.MayStoreRebalances()) return done(ErrorCode::kNone);

  awaiting_store_.push_back(std::move(done));
  if (!is_storing_) StoreForWaiting();
}

// A record has all members, so thousands that leave together must not write one each.
void Group::StoreForWaiting() {
  is_storing_ = true;
  store_.Keep(*this, [this, waiting = std::exchange(awaiting_store_, {})](ErrorCode error) mutable {
    for (StoredDone& done : waiting) done(error);
    is_storing_ = false;
    if (!awaiting_store_.empty()) StoreForWaiting();
  });
}

// ---- the leader's decision ----

void Group::Sync(const SyncRequest& request, int64_t now_ns, SyncDone done) {
  const auto refuse = [&](ErrorCode error) { done({.error = error}); };
  if (state_ == GroupState::kEmpty) return refuse(ErrorCode::kUnknownMember);
  Member* member = nullptr;
  if (const ErrorCode error = Find(request.who, member); error != ErrorCode::kNone)
    return refuse(error);
  if (request.who.generation != generation_) return refuse(ErrorCode::kIllegalGeneration);
  if ((!request.protocol_type.empty() && request.protocol_type != protocol_type_) ||
      (!request.protocol.empty() && request.protocol != protocol_)) {
    return refuse(ErrorCode::kInconsistentProtocol);
  }
  if (state_ == GroupState::kPreparing) return refuse(ErrorCode::kRebalanceInProgress);
  Renew(*member, now_ns);
  if (state_ == GroupState::kStable) return done(AssignmentOf(*member));
  if (member->sync) std::exchange(member->sync, nullptr)({.error = ErrorCode::kUnknownMember});
  member->sync = std::move(done);
  member->synced = true;
  if (member->stored.id == leader_) Decide(request);
}

void Group::Decide(const SyncRequest& request) {
  CAIRN_DCHECK(state_ == GroupState::kCompleting, "a stable generation keeps its assignment");
  size_t bytes = 0;
  for (auto& [id, member] : members_) member.stored.assignment.clear();
  for (const auto& [id, assignment] : request.assignments) {
    const auto member = members_.find(id);
    if (member == members_.end()) continue;
    member->second.stored.assignment = assignment;
    bytes += assignment.size();
  }
  withheld_ = request.withheld;
  if (bytes > options_.max_record_bytes / 2) {
    return std::exchange(members_.at(leader_).sync, nullptr)({.error = ErrorCode::kGroupFull});
  }
  is_decided_ = true;
  store_.Keep(*this, [this, generation = generation_](ErrorCode error) {
    // Members that are told of an error join again.
    if (error != ErrorCode::kNone) return Dismiss(error);
    if (state_ == GroupState::kCompleting && generation == generation_) BecomeStable();
  });
}

void Group::BecomeStable() {
  state_ = GroupState::kStable;
  for (auto& [id, member] : members_) {
    if (member.sync) std::exchange(member.sync, nullptr)(AssignmentOf(member));
  }
}

SyncAnswer Group::AssignmentOf(const Member& member) const {
  return {.protocol_type = protocol_type_,
          .protocol = protocol_,
          .assignment = member.stored.assignment};
}

// ---- heartbeats and timeouts ----

ErrorCode Group::Heartbeat(const MemberRef& who, int64_t now_ns) {
  if (state_ == GroupState::kEmpty) return ErrorCode::kUnknownMember;
  Member* member = nullptr;
  if (const ErrorCode error = Find(who, member); error != ErrorCode::kNone) return error;
  if (who.generation != generation_) return ErrorCode::kIllegalGeneration;
  Renew(*member, now_ns);
  return state_ == GroupState::kPreparing ? ErrorCode::kRebalanceInProgress : ErrorCode::kNone;
}

ErrorCode Group::MayCommit(const MemberRef& who, int64_t now_ns) {
  if (who.generation < 0 && who.member.empty()) {
    return members_.empty() ? ErrorCode::kNone : ErrorCode::kUnknownMember;
  }
  Member* member = nullptr;
  if (const ErrorCode error = Find(who, member); error != ErrorCode::kNone) return error;
  if (who.generation != generation_) return ErrorCode::kIllegalGeneration;
  if (state_ == GroupState::kCompleting) return ErrorCode::kRebalanceInProgress;
  Renew(*member, now_ns);
  return ErrorCode::kNone;
}

ErrorCode Group::Leave(const MemberRef& who, int64_t now_ns) {
  if (expected_ns_.erase(who.member) > 0) {
    TryToComplete(now_ns);
    return ErrorCode::kNone;
  }
  MemberRef member = who;
  if (const auto known = ids_.find(who.instance); who.member.empty() && known != ids_.end()) {
    member.member = known->second;
  }
  Member* found = nullptr;
  if (const ErrorCode error = Find(member, found); error != ErrorCode::kNone) return error;
  Remove(member.member);
  GoOnWithout(now_ns);
  return ErrorCode::kNone;
}

void Group::Remove(const std::string& id) {
  const auto node = members_.extract(id);
  CAIRN_DCHECK(!node.empty(), "only a member is removed");
  std::erase(order_, id);
  const Member& member = node.mapped();
  sizes_.Remove(member.stored);
  if (!member.stored.instance.empty()) ids_.erase(member.stored.instance);
  if (node.mapped().join) node.mapped().join({.error = ErrorCode::kUnknownMember, .member = id});
  if (node.mapped().sync) node.mapped().sync({.error = ErrorCode::kUnknownMember});
}

// Continues after a member has left.
void Group::GoOnWithout(int64_t now_ns) {
  if (state_ == GroupState::kStable || state_ == GroupState::kCompleting) Prepare(now_ns);
  TryToComplete(now_ns);
}

void Group::Poll(int64_t now_ns) {
  std::erase_if(expected_ns_, [&](const auto& one) { return one.second <= now_ns; });
  std::vector<std::string> gone;
  for (const auto& [id, member] : members_) {
    const bool waits = member.join || member.sync;
    const bool silent = !waits && member.expires_ns <= now_ns;
    const bool late = state_ == GroupState::kCompleting && !member.synced && deadline_ns_ <= now_ns;
    if (silent || late) gone.push_back(id);
  }
  for (const std::string& id : gone) Remove(id);
  if (!gone.empty()) GoOnWithout(now_ns);
  if (state_ == GroupState::kPreparing && deadline_ns_ <= now_ns) {
    if (initial_ && std::exchange(newcomers_, false) && now_ns < latest_ns_) {
      deadline_ns_ = std::min(latest_ns_, now_ns + options_.initial_delay_ms * kNsPerMs);
    } else {
      Complete(now_ns);
    }
  } else {
    TryToComplete(now_ns);
  }

  // A deadline that has passed by now is waiting for the disk.
  if (deadline_ns_ <= now_ns) deadline_ns_ = now_ns + kMinRebalanceMs * kNsPerMs;
  next_poll_ns_ =
      state_ == GroupState::kPreparing || state_ == GroupState::kCompleting ? deadline_ns_ : kNever;
  for (const auto& [id, expires_ns] : expected_ns_) LookAt(expires_ns);
  for (const auto& [id, member] : members_) {
    if (!member.join && !member.sync) LookAt(member.expires_ns);
  }
}

void Group::Dismiss(ErrorCode error) {
  for (auto& [id, member] : members_) {
    if (member.join) std::exchange(member.join, nullptr)({.error = error, .member = id});
    if (member.sync) std::exchange(member.sync, nullptr)({.error = error});
  }
  for (StoredDone& done : std::exchange(awaiting_store_, {})) done(error);
}

GroupRecord Group::Record(int64_t now_ms) const {
  GroupRecord record{.id = id_,
                     .generation = generation_,
                     .protocol_type = protocol_type_,
                     .protocol = protocol_,
                     .leader = leader_,
                     .stored_ms = now_ms};
  for (const auto& [id, member] : members_) record.members.push_back(member.stored);
  if (!withheld_.empty() && !members_.empty()) record.withheld = withheld_;
  if (!is_decided_ && !members_.empty()) record.rebalances.emplace(true);
  return record;
}

}  // namespace cairn::groups
