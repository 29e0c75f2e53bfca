// MemberSession: a member of a consumer group on behalf of a client that holds a stream to this
// node. Joins, decides who reads what when the group asks it to, says that it lives, and tells the
// client what it may read.
//
//   kJoining ─▶ kSharing ─assigned─▶ kOwning ─the group shares anew─▶ kRevoking ─the client has let
//   go─▶ kJoining
//
// Lives in a shared_ptr, which its calls keep. Everything happens on one executor; the public
// functions may be called by any thread.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "base/uuid.h"
#include "env/executor.h"
#include "groups/group_calls.h"
#include "kafka/subscription.h"

namespace cairn::groups {

struct MemberOptions {
  std::string group;
  std::vector<std::string> topics;
  std::string instance;  // "": a dynamic member
  std::string client_id;
  std::string client_host;
  int32_t session_ms = 10'000;    // without a sign of life from this node
  int32_t rebalance_ms = 60'000;  // for the client to let go of its partitions
  // Of a session that broke off and that this one goes on with; without a generation the client has
  // let go of its partitions since.
  std::string member;
  int32_t generation = -1;
  base::PoolUser user = {};
  bool answers_pings = false;
};

// What a member may read.
struct MemberShare {
  int32_t generation = -1;
  std::string member;                       // its id
  std::vector<CommittedOffset> partitions;  // offset -1: nothing is committed there
};

// The client, on the session's executor. Must not block.
class MemberListener {
 public:
  virtual ~MemberListener() = default;
  virtual void OnAssigned(const MemberShare& share) = 0;
  // To be answered with Revoked, when the client has committed what it wants to.
  virtual void OnRevoke() = 0;
  // To be answered with Pong. It is called only with MemberOptions::answers_pings.
  virtual void OnPing() {}
  // The session is over. Nothing else is called behind it.
  virtual void OnEnd(absl::Status why) = 0;
};

class MemberSession final : public std::enable_shared_from_this<MemberSession> {
 public:
  struct Topic {
    base::Uuid id;
    int32_t partition_count = 0;
    bool is_held = false;  // as TopicCatalog::IsHeld
  };
  // All of it outlives the session.
  struct Dependencies {
    env::Executor& executor;
    CallRoute& route;
    // nullopt: there is no such topic, as far as this node knows. Thread-safe.
    std::function<std::optional<Topic>(const std::string& name)> find_topic;
  };

  MemberSession(Dependencies dependencies, MemberOptions options);

  // `listener` is shared with the session until its end.
  void Start(std::shared_ptr<MemberListener> listener);
  void Revoked();
  void Pong();
  // `done` runs on the executor. Errors: FAILED_PRECONDITION with STALE_MEMBER when `generation` is
  // over; UNAVAILABLE; those of the coordinator.
  using CommitDone = absl::AnyInvocable<void(absl::Status)>;
  void Commit(int32_t generation, std::vector<CommittedOffset> offsets, CommitDone done);

  // Whether others get the partitions at once, or the client may go on elsewhere as this member.
  enum class Leaving : uint8_t { kAtOnce, kMayComeBack };
  // `done` runs on the executor, when the coordinator has answered. OnEnd is not called any more.
  void Stop(Leaving leaving, absl::AnyInvocable<void()> done);

 private:
  enum class State : uint8_t { kNew, kJoining, kSharing, kOwning, kRevoking, kEnded };

  template <typename Call, typename What>
  void AskOn(const Call& call, int64_t timeout_ns, const What& what);
  template <typename What>
  void Later(int64_t delay_ns, const What& what);
  MemberRef Self() const {
    return {.member = member_,
            .instance = options_.instance,
            .generation = generation_,
            .user = options_.user};
  }

  void Join();
  void TakeJoined(const absl::StatusOr<JoinAnswer>& answer);
  std::vector<SyncCall::Share> Decide(const JoinAnswer& joined);
  void Sync(std::vector<SyncCall::Share> shares);
  void TakeSynced(const absl::StatusOr<SyncAnswer>& answer);
  void ReadOffsets(const std::vector<kafka::TopicPartitions>& assigned);
  void HeartbeatLater();
  void Heartbeat();
  void EndSilence();
  void PingLater();
  void Ping();
  bool TopicsHaveChanged() const;
  void Revoke();
  void Fail(absl::Status why);
  void SendElsewhere();
  void End(Leaving leaving, absl::AnyInvocable<void()> done);

  const Dependencies dependencies_;
  const MemberOptions options_;
  const int64_t heartbeat_ns_;

  // All of it belongs to the executor.
  std::shared_ptr<MemberListener> listener_;  // until the end
  State state_ = State::kNew;
  uint64_t round_ = 0;  // of joining: what belongs to an earlier one is not heard any more
  std::string member_;
  int32_t generation_ = -1;
  bool owns_ = false;                       // the client may be reading
  std::map<std::string, int32_t> counted_;  // of a leader: partitions by topic, when it decided
  env::Executor::TimerId heartbeat_timer_ = 0;
  std::optional<env::Executor::TimerId> silence_timer_;  // while heartbeats reach no coordinator
  env::Executor::TimerId ping_timer_ = 0;
  int unanswered_pings_ = 0;
  int failed_joins_ = 0;  // in a row, for the same reason
};

}  // namespace cairn::groups
