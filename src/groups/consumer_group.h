// ConsumerGroup: a group whose coordinator assigns the partitions (KIP-848).
//
// Members report their subscriptions and partitions in heartbeats. Each member has a target. It
// first gives up the partitions outside its target, and then gets the missing ones as other members
// give them up. No member waits for the slowest, and no partition has two readers.
//
//   a member:  joins ─▶ has its target ─the target changes─▶ gives up ─▶ has its target
//
// *Epoch*: the version of the targets. A member's epoch is that of the last target for which it had
// nothing to give up. A commit with an earlier epoch is accepted only for partitions that the
// member has had since then (KIP-1251).
//
// New targets cost work in proportion to the group's size, so a large group computes them at
// intervals, for all the joins, departures and subscriptions since the last time.
//
// Members of the classic protocol may take part while a group migrates (consumer_group_classic.cc).
// Their generation is their epoch. They move towards their target when they rejoin, and their
// heartbeats tell them when to do so. None of them is the leader.
//
// Pure, like Group: time is an argument, and changes go to a ConsumerGroupStore. Thread-compatible.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "groups/group.h"
#include "groups/group_records.h"
#include "groups/places.h"
#include "kafka/error_code.h"

namespace cairn::groups {

// Special values of a member's epoch.
inline constexpr int32_t kJoins = 0;
inline constexpr int32_t kLeaves = -1;
inline constexpr int32_t kComesBack = -2;  // a static member that leaves for a while

// The coordinator's assignors.
inline constexpr std::string_view kUniform = "uniform";
inline constexpr std::string_view kByRange = "range";

std::vector<ConsumerRecord::Topic> ByTopic(const Places& places);

class ConsumerGroup;

class ConsumerGroupStore {
 public:
  virtual ~ConsumerGroupStore() = default;
  // Stores the records, and notes it if the group has become empty. Calls take effect in their
  // order. `done` is called once, possibly within the call.
  virtual void Keep(const ConsumerGroup& group, const std::vector<AnyRecord>& records,
                    absl::AnyInvocable<void(ErrorCode error)> done) = 0;
};

// A heartbeat. Absent fields are unchanged.
struct ConsumerBeat {
  MemberRef who;  // its epoch is the generation
  std::string client_id;
  std::string client_host;
  std::optional<std::string> rack;
  std::optional<int32_t> rebalance_ms;
  std::optional<std::vector<std::string>> topics;
  std::optional<std::string> regex;
  std::optional<std::string> assignor;
  std::optional<Places> owned;
  // Returns the topics that match a regular expression. Members share the result.
  std::function<std::vector<std::string>(const std::string& regex)> match;
  // Whether this client may read a matching topic. Empty: it may.
  std::function<bool(const std::string& topic)> may_read = {};
};

struct ConsumerAnswer {
  ErrorCode error = ErrorCode::kNone;
  std::string member;
  int32_t epoch = 0;
  int32_t heartbeat_ms = 0;
  std::optional<Places> assigned;  // set when the member may not know it
};
using ConsumerDone = absl::AnyInvocable<void(const ConsumerAnswer& answer)>;

class ConsumerGroup final : public AnyGroup {
 public:
  struct Member {
    ConsumerRecord stored;  // without the partitions
    Places assigned;
    Places revoking;
    Places target;
    std::map<Place, int32_t> assignment_epochs;  // of `assigned` and `revoking`
    int64_t expires_ns = 0;                      // the end of its session
    int64_t revoke_by_ns = 0;                    // it is removed if it has not revoked by then
    int64_t matched_version = -1;                // of the catalog
    bool must_rejoin = false;  // a classic member was told to, and has until revoke_by_ns
    bool must_sync = false;    // a classic member has joined and not fetched its assignment

    bool has_deadline() const { return must_rejoin || !revoking.empty(); }
    bool is_classic() const { return stored.classic.has_value(); }
    bool is_away() const { return stored.epoch == kComesBack; }
  };

  // The references outlive the group. `epoch` is the last epoch of an earlier group with this id.
  ConsumerGroup(std::string id, int32_t epoch, const GroupOptions& options,
                const TopicCatalog& catalog, ConsumerGroupStore& store);
  // Restores the group from its stored members. Every session begins anew.
  ConsumerGroup(std::string id, int32_t epoch, const std::vector<ConsumerRecord>& members,
                const GroupOptions& options, const TopicCatalog& catalog, ConsumerGroupStore& store,
                int64_t now_ns);

  // `done` is called once, at once or later.
  void Beat(ConsumerBeat beat, int64_t now_ns, ConsumerDone done);
  // Removes a member at an operator's request, by its id or by its instance alone.
  ErrorCode Leave(const MemberRef& who, int64_t now_ns) override;
  void AwaitStored(StoredDone done) override { Save(std::move(done)); }
  // Checks whether the member may store and read offsets.
  ErrorCode MayCommit(const MemberRef& who) const;
  ErrorCode MayCommit(const MemberRef& who, int64_t /*now_ns*/) override { return MayCommit(who); }
  // True if the member has had the partitions of these offsets ever since the epoch that it names.
  bool OwnsSince(const MemberRef& who, const std::vector<CommittedOffset>& offsets) const;
  bool HasEarlierTopic(const MemberRef& who, const CommittedOffset& offset) const override;

  // ---- members of the classic protocol ----
  // `new_id` becomes the id of a member that has none.
  void Join(JoinRequest request, const std::string& new_id, int64_t now_ns, JoinDone done);
  void Sync(const SyncRequest& request, int64_t now_ns, SyncDone done) override;
  ErrorCode Heartbeat(const MemberRef& who, int64_t now_ns) override;

  // Converts the members of a classic group for the second constructor. Returns nullopt if they are
  // not plain consumers, whose assignments the coordinator could compute.
  static std::optional<std::vector<ConsumerRecord>> Upgrade(const GroupRecord& group,
                                                            const TopicCatalog& catalog);
  // Makes the next write include every member.
  void MarkAllChanged();
  // Returns the equivalent classic group if only classic members are left and all have their
  // target.
  std::optional<GroupRecord> Downgrade() const override;

  void Poll(int64_t now_ns) override;
  int64_t next_poll_ns() const override { return next_poll_ns_; }
  void Dismiss(ErrorCode error) override;

  GroupKind kind() const override { return GroupKind::kConsumer; }
  const std::string& id() const override { return id_; }
  int32_t epoch() const { return epoch_; }
  std::string_view state_name() const override;
  bool has_members() const override { return !members_.empty(); }
  bool is_unused() const override { return members_.empty() && epoch_ == 0; }
  const std::string& assignor() const { return assignor_; }
  const std::map<std::string, Member>& members() const { return members_; }
  // The names of the subscribed topics.
  std::map<base::Uuid, std::string> TopicNames() const;
  GroupRecord Record(int64_t now_ms) const override;

 private:
  ErrorCode Admit(const ConsumerBeat& beat, Member*& member);
  ErrorCode Find(const ConsumerBeat& beat, Member*& member);
  ErrorCode GoAway(const MemberRef& who, int64_t now_ns);
  ErrorCode FindClassic(const MemberRef& who, Member*& member);
  ErrorCode AdmitClassic(const MemberRef& who, const std::string& new_id, Member*& member);
  // The first of `protocols` that all classic members but `except` support, or "".
  std::string CommonProtocol(const std::vector<GroupProtocol>& protocols,
                             const MemberRef& except) const;
  bool NeedsRejoin(const Member& member) const;
  std::string ClassicAssignment(const Member& member) const;
  // Gives the place of a static member to the next process of its instance.
  void Rename(const std::string& old_id, const std::string& id);
  // Both return true if the member's subscription has changed.
  bool TakeOver(Member& member, ConsumerBeat& beat);
  bool Match(Member& member, const ConsumerBeat& beat);
  // Valid until the next call.
  const std::vector<std::string>& MatchingTopics(const std::string& regex, int64_t version,
                                                 const ConsumerBeat& beat);

  void Remove(const std::string& id);
  bool TopicsHaveChanged();
  void Retarget();
  // Computes the targets now, or after the pause that the last computation has earned.
  void RetargetSoon(int64_t now_ns);
  void RememberNames();
  std::string ChooseAssignor() const;
  std::vector<Places> ShareByRange() const;
  std::vector<Places> ShareUniformly() const;
  void Reconcile(Member& member, const std::optional<Places>& owned, int64_t now_ns);
  void Hold(Member& member, Places assigned, Places revoking);
  int32_t Setting(const cluster::GroupSetting& setting) const;
  void Renew(Member& member, int64_t now_ns);
  void Change(const Member& member) { changed_.insert(member.stored.id); }
  void LookAt(int64_t ns) { next_poll_ns_ = next_poll_ns_ < ns ? next_poll_ns_ : ns; }
  // `done` runs when all changes so far are stored.
  void Save(absl::AnyInvocable<void(ErrorCode error)> done);

  const std::string id_;
  const GroupOptions& options_;
  const TopicCatalog& catalog_;
  ConsumerGroupStore& store_;

  int32_t epoch_;
  std::string assignor_{kUniform};
  std::map<std::string, Member> members_;                    // by id
  std::map<std::string, std::string> ids_;                   // of static members, by instance
  std::map<Place, std::string> holders_;                     // members' ids
  std::map<std::string, std::optional<KnownTopic>> topics_;  // subscribed topics, by name
  int64_t topics_version_ = -1;                              // of the catalog
  std::set<std::string> changed_;                            // members, since the last Save
  int64_t next_poll_ns_ = kNever;
  // Of the subscribed topics, and of earlier ones whose partitions a member still has.
  std::map<base::Uuid, std::string> known_names_;

  bool are_targets_due_ = false;
  int64_t next_targets_ns_ = 0;  // the end of the pause
  int64_t targets_work_ = 0;     // the subscriptions and partitions in the last computation
  std::map<std::string, std::vector<std::string>> matches_;  // by regular expression
  int64_t matches_version_ = -1;                             // of the catalog

  int64_t saves_begun_ = 0;
  int64_t saves_done_ = 0;
  // Callbacks that wait for a save already under way, by its number.
  std::multimap<int64_t, absl::AnyInvocable<void(ErrorCode error)>> behind_;
};

}  // namespace cairn::groups
