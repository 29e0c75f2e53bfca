// Group: the members of one consumer group and their assignments, by Kafka's classic protocol.
//
// Members join. When all have joined, one of them, the leader, gets all subscriptions and assigns
// the partitions, and the group hands the assignments out. Each such round is a generation.
// Assignments are opaque: only the members understand them.
//
//   kEmpty ─join─▶ kPreparing ─all have joined─▶ kCompleting ─the leader's decision is stored─▶
//   kStable
//                      ▲──────────── a member comes, goes, or wants something else
//                      ────────────────┘
//
// Pure: time is an argument, and changes go to a GroupStore. Thread-compatible.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "cluster/plan/settings/group_settings.h"
#include "env/random.h"
#include "groups/any_group.h"
#include "groups/group_records.h"
#include "groups/shared_topics.h"
#include "groups/topic_lists.h"
#include "kafka/error_code.h"

namespace cairn::groups {

class Group;

class GroupStore {
 public:
  virtual ~GroupStore() = default;
  // Stores the group's current state. `done` is called once, possibly within the call.
  virtual void Keep(const Group& group, absl::AnyInvocable<void(ErrorCode error)> done) = 0;
};

enum class GroupState : uint8_t { kEmpty, kPreparing, kCompleting, kStable };
// Kafka's name of the state.
std::string_view ToString(GroupState state);

// How long the members of an empty group wait for each other, the limits, and the settings.
struct GroupOptions {
  int64_t initial_delay_ms = 500;
  // A group of 2,000 members has room for their successors, while the old sessions still last.
  size_t max_members = 5000;
  size_t max_record_bytes = 4 << 20;
  // Returns the current settings of a group. Empty: every group has the defaults.
  std::function<cluster::GroupSettings(const std::string& group)> settings_of = {};
  // True if every node can read a SharedListsRecord. Empty: none can.
  std::function<bool()> may_share_topic_lists = {};
  // True if every node knows GroupRecord::rebalances. Empty: none does.
  std::function<bool()> may_store_rebalances = {};

  bool MayShareTopicLists() const { return may_share_topic_lists && may_share_topic_lists(); }
  bool MayStoreRebalances() const { return may_store_rebalances && may_store_rebalances(); }
};

class Group final : public AnyGroup {
 public:
  // The references outlive the group.
  Group(std::string id, const GroupOptions& options, GroupStore& store, env::Random& random);
  // Restores a stored group. Every session begins anew.
  Group(const GroupRecord& stored, const GroupOptions& options, GroupStore& store,
        env::Random& random, int64_t now_ns);

  // Each request is answered once, at once or later.
  void Join(JoinRequest request, int64_t now_ns, JoinDone done);
  void Sync(const SyncRequest& request, int64_t now_ns, SyncDone done) override;
  ErrorCode Heartbeat(const MemberRef& who, int64_t now_ns) override;
  ErrorCode Leave(const MemberRef& who, int64_t now_ns) override;
  void AwaitStored(StoredDone done) override;
  // Also renews the member's session.
  ErrorCode MayCommit(const MemberRef& who, int64_t now_ns) override;
  void Dismiss(ErrorCode error) override;

  // Starts a rebalance, unless one is under way.
  void ShareAnew(int64_t now_ns) {
    if (state_ == GroupState::kStable) Prepare(now_ns);
  }
  void WatchTopics(const TopicCatalog& catalog, int64_t now_ns) override {
    if (shared_topics_.generation() != generation_) shared_topics_.Note(Record(0), catalog);
    if (shared_topics_.HaveChanged(catalog)) ShareAnew(now_ns);
    for (const std::string& topic : withheld_) {
      if (!catalog.IsHeld(topic)) ShareAnew(now_ns);
    }
  }
  bool HasEarlierTopic(const MemberRef& who, const CommittedOffset& offset) const override {
    return members_.contains(who.member) && shared_topics_.HasEarlierTopic(offset);
  }

  void Poll(int64_t now_ns) override;
  int64_t next_poll_ns() const override { return next_poll_ns_; }

  GroupKind kind() const override { return GroupKind::kClassic; }
  const std::string& id() const override { return id_; }
  GroupState state() const { return state_; }
  int32_t generation() const { return generation_; }
  std::string_view state_name() const override { return ToString(state_); }
  bool has_members() const override { return !members_.empty(); }
  bool is_unused() const override {
    return members_.empty() && expected_ns_.empty() && generation_ == 0;
  }
  GroupRecord Record(int64_t now_ms) const override;
  const std::string& protocol() const { return protocol_; }
  // True if the group fits into a record only as a SharedListsRecord.
  bool shares_topic_lists() const;
  const std::string& protocol_type() const { return protocol_type_; }

 private:
  struct Member {
    GroupMember stored;
    int64_t expires_ns = 0;   // the end of its session
    bool synced = false;      // in this generation
    JoinDone join = nullptr;  // waits for the others
    SyncDone sync = nullptr;  // waits for the leader's decision
    bool may_skip_assigning = false;
  };

  std::string NewId();
  ErrorCode Find(const MemberRef& who, Member*& found);
  bool HasCommonProtocol(const JoinRequest& request) const;
  bool HasRoomFor(const JoinRequest& request);
  std::string ChooseProtocol() const;
  int64_t LongestRebalanceNs() const;
  void LookAt(int64_t ns) { next_poll_ns_ = next_poll_ns_ < ns ? next_poll_ns_ : ns; }
  void Renew(Member& member, int64_t now_ns);

  void JoinNew(JoinRequest request, int64_t now_ns, JoinDone done);
  void JoinAgain(Member& member, JoinRequest request, int64_t now_ns, JoinDone done);
  void Replace(const std::string& old_id, JoinRequest request, int64_t now_ns, JoinDone done);
  void Add(const std::string& id, JoinRequest request, int64_t now_ns, JoinDone done);
  bool MayKeepAssignment(const GroupMember& member, const JoinRequest& request) const;
  // Takes all settings of the member from its request.
  void Update(Member& member, JoinRequest request);
  void Wait(Member& member, int64_t now_ns, JoinDone done);
  JoinAnswer AnswerFor(const Member& member) const;
  SyncAnswer AssignmentOf(const Member& member) const;

  void Remove(const std::string& id);
  void GoOnWithout(int64_t now_ns);
  void Prepare(int64_t now_ns);
  void TryToComplete(int64_t now_ns);
  void Complete(int64_t now_ns);
  void BecomeEmpty();
  void Decide(const SyncRequest& request);
  void BecomeStable();
  void StoreForWaiting();

  const std::string id_;
  const GroupOptions& options_;
  GroupStore& store_;
  env::Random& random_;

  GroupState state_ = GroupState::kEmpty;
  int32_t generation_ = 0;
  std::string protocol_type_;
  std::string protocol_;
  std::string leader_;
  std::map<std::string, Member> members_;   // by id
  std::map<std::string, std::string> ids_;  // of static members, by instance
  std::map<std::string, int64_t>
      expected_ns_;  // ids that were given out and have not joined yet, with their deadlines
  std::vector<std::string> order_;          // of joining; the first member is asked to lead
  int64_t deadline_ns_ = 0;                 // of this phase; late members are removed
  int64_t latest_ns_ = 0;                   // the latest end of a new group's initial wait
  bool initial_ = false;                    // the group was empty until now
  bool newcomers_ = false;                  // a member has joined since the last Look
  bool is_decided_ = false;                 // the members have the assignments of this generation
  bool is_storing_ = false;                 // for earlier calls of AwaitStored
  std::vector<StoredDone> awaiting_store_;  // these calls share the next record
  int64_t next_poll_ns_ = 0;
  SharedTopics shared_topics_;
  SubscriptionSizes sizes_;            // of members_
  std::vector<std::string> withheld_;  // as in GroupRecord
};

}  // namespace cairn::groups
