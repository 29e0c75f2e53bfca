// AnyGroup: what a coordinator requires of every kind of group, and the requests that all kinds
// answer.
//
// Groups are pure: time is an argument, and changes go to a store. Thread-compatible.
#pragma once

#include <cstdint>
#include <limits>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "base/pool_user.h"
#include "groups/group_records.h"
#include "groups/topic_catalog.h"
#include "kafka/error_code.h"

namespace cairn::groups {

using kafka::ErrorCode;

inline constexpr int64_t kNsPerMs = 1'000'000;
// Of AnyGroup::next_poll_ns().
inline constexpr int64_t kNever = std::numeric_limits<int64_t>::max();

// The sender of a request: a member's id and, for a static member, its instance.
struct MemberRef {
  std::string member;
  std::string instance;  // "": a dynamic member
  int32_t generation = -1;
  kafka::Tagged<base::PoolUser> user = {};  // of joins and commits

  base::PoolUser sender() const { return user.value_or(base::PoolUser()); }

  static void Fields(auto& self, auto& v) {
    v("member", self.member);
    v("instance", self.instance);
    v("generation", self.generation);
    v("user", self.user, kafka::FieldRule().Tag(0));
  }
};

struct JoinRequest {
  MemberRef who;  // without an id: a new member
  std::string client_id;
  std::string client_host;
  std::string protocol_type;
  std::vector<GroupProtocol> protocols;  // in the member's order of preference
  int32_t session_ms = 0;
  int32_t rebalance_ms = 0;
  bool joins_twice = false;         // a new member is given its id, and joins again with it
  bool may_skip_assigning = false;  // as leader, it can be told not to assign again

  static void Fields(auto& self, auto& v) {
    v("who", self.who);
    v("client_id", self.client_id);
    v("client_host", self.client_host);
    v("protocol_type", self.protocol_type);
    v("protocols", self.protocols);
    v("session_ms", self.session_ms);
    v("rebalance_ms", self.rebalance_ms);
    v("joins_twice", self.joins_twice);
    v("may_skip_assigning", self.may_skip_assigning);
  }
};

struct JoinAnswer {
  struct Member {
    std::string id;
    std::string instance;
    std::string metadata;

    static void Fields(auto& self, auto& v) {
      v("id", self.id);
      v("instance", self.instance);
      v("metadata", self.metadata);
    }
  };

  ErrorCode error = ErrorCode::kNone;
  int32_t generation = -1;
  std::string protocol_type;
  std::string protocol;
  std::string leader;
  std::string member;
  bool skip_assigning = false;
  std::vector<Member> members;  // for the leader

  static void Fields(auto& self, auto& v) {
    v("error", self.error);
    v("generation", self.generation);
    v("protocol_type", self.protocol_type);
    v("protocol", self.protocol);
    v("leader", self.leader);
    v("member", self.member);
    v("skip_assigning", self.skip_assigning);
    v("members", self.members);
  }
};
using JoinDone = absl::AnyInvocable<void(const JoinAnswer& answer)>;

struct SyncRequest {
  MemberRef who;
  std::string protocol_type;                                     // "": not given
  std::string protocol;                                          // "": not given
  std::vector<std::pair<std::string, std::string>> assignments;  // from the leader, by member
  std::vector<std::string> withheld = {};  // the coordinator took these topics out of them
};
struct SyncAnswer {
  ErrorCode error = ErrorCode::kNone;
  std::string protocol_type;
  std::string protocol;
  std::string assignment;

  static void Fields(auto& self, auto& v) {
    v("error", self.error);
    v("protocol_type", self.protocol_type);
    v("protocol", self.protocol);
    v("assignment", self.assignment);
  }
};
using SyncDone = absl::AnyInvocable<void(const SyncAnswer& answer)>;

enum class GroupKind : uint8_t {
  kClassic,   // Group
  kConsumer,  // ConsumerGroup
  kShare,     // ShareGroup
};

class AnyGroup {
 public:
  virtual ~AnyGroup() = default;

  virtual GroupKind kind() const = 0;
  virtual const std::string& id() const = 0;
  // Kafka's name of the state.
  virtual std::string_view state_name() const = 0;
  virtual bool has_members() const = 0;
  // True if the group never had a member and expects none.
  virtual bool is_unused() const = 0;
  // The group as a record of the classic protocol. `now_ms` is stored as the time at which the
  // group became empty.
  virtual GroupRecord Record(int64_t now_ms) const = 0;

  // ---- requests; each is answered once, at once or later ----
  virtual void Sync(const SyncRequest& request, int64_t now_ns, SyncDone done) = 0;
  virtual ErrorCode Heartbeat(const MemberRef& who, int64_t now_ns) = 0;
  // Removes a member by its id, or by its instance alone.
  virtual ErrorCode Leave(const MemberRef& who, int64_t now_ns) = 0;
  // Calls `done` when the next coordinator would find the present members.
  using StoredDone = absl::AnyInvocable<void(ErrorCode error)>;
  virtual void AwaitStored(StoredDone done) { done(ErrorCode::kNone); }
  // Checks whether offsets may be stored for the group.
  virtual ErrorCode MayCommit(const MemberRef& who, int64_t now_ns) = 0;
  // Answers all waiting requests with `error`.
  virtual void Dismiss(ErrorCode error) = 0;

  // Drops members that are silent or late. Call it at next_poll_ns().
  virtual void Poll(int64_t now_ns) = 0;
  virtual int64_t next_poll_ns() const = 0;

  // ---- for kinds whose members know topics only by name ----
  // Starts a rebalance if a subscribed topic was deleted and created again.
  virtual void WatchTopics(const TopicCatalog& /*catalog*/, int64_t /*now_ns*/) {}
  // True if the member's assignment has an earlier topic with the name of the offset's topic.
  virtual bool HasEarlierTopic(const MemberRef& /*who*/, const CommittedOffset& /*offset*/) const {
    return false;
  }

  // Returns the equivalent classic group, if this one should become that now.
  virtual std::optional<GroupRecord> Downgrade() const { return std::nullopt; }
};

}  // namespace cairn::groups
