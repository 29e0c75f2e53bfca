// Coordinator: the groups of one partition of the topic of groups, while this node leads it.
//
// The partition's log is the state (broker/state_log.h): an answer goes out when what it says is
// committed there.
//
// Lives in a shared_ptr, which its partition does not keep. All of it belongs to the executor.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "broker/partition.h"
#include "broker/state_log.h"
#include "env/clock.h"
#include "env/executor.h"
#include "env/random.h"
#include "groups/consumer_group.h"
#include "groups/group.h"
#include "groups/group_table.h"
#include "groups/shared_topics.h"

namespace cairn::groups {

struct CoordinatorOptions {
  GroupOptions group;
  int64_t offsets_retention_ms = 7LL * 24 * 3600 * 1000;  // behind the end of a group's last member
};

class Coordinator final : public GroupStore,
                          public ConsumerGroupStore,
                          public std::enable_shared_from_this<Coordinator> {
 public:
  // All of it outlives the coordinator.
  struct Dependencies {
    env::Executor& executor;
    env::Executor& reader;  // for what blocks on the disk
    env::Clock& clock;
    env::Random& random;
    const TopicCatalog& topics;
    std::function<void(const absl::Status& why)> on_failure;
  };
  using Task = absl::AnyInvocable<void(Coordinator* coordinator, ErrorCode error)>;
  using Done = absl::AnyInvocable<void(ErrorCode error)>;

  // `partition` is shared with its other users.
  Coordinator(const Dependencies& dependencies, const CoordinatorOptions& options,
              std::shared_ptr<broker::Partition> partition, LeadsRecord leads);

  // Reads the log. What is asked meanwhile waits, for a while.
  void Start();
  // Somebody else coordinates, or nobody: all who wait are told so, and nothing is answered any
  // more.
  void End(ErrorCode error = ErrorCode::kNotCoordinator);
  bool ended() const { return state_ == State::kEnded; }
  Term term() const { return Term(leads_.term); }

  // Runs `task` once the log is read; without a coordinator, and with an error, if that does not
  // happen.
  void WhenReady(Task task);

  // ---- from here on only when it is ready ----
  void Join(const std::string& group, JoinRequest request, JoinDone done);
  void Sync(const std::string& group, const SyncRequest& request, SyncDone done);
  ErrorCode Heartbeat(const std::string& group, const MemberRef& who);
  // For clients that know topics by their names only: leaves out what belongs to a topic that was
  // deleted since the group's members have shared.
  void Sift(const std::string& group, std::vector<CommittedOffset>& offsets) const;
  ErrorCode Leave(const std::string& group, const MemberRef& who);
  // Of members whose coordinator assigns.
  void Beat(const std::string& group, ConsumerBeat beat, ConsumerDone done);
  void Commit(const std::string& group, const MemberRef& who, std::vector<CommittedOffset> offsets,
              Done done);
  // `read` gets what is committed, null for nothing: nobody can know more than it.
  using Read = absl::AnyInvocable<void(const GroupTable::Entry* entry, ErrorCode error)>;
  void ReadOffsets(const std::string& group, Read read);

  struct Description {
    std::string state = "Dead";
    bool coordinator_assigns = false;
    GroupRecord group;
  };
  Description Describe(const std::string& group) const;
  // Null: there is no such group whose coordinator assigns.
  const ConsumerGroup* FindConsumers(const std::string& group) const;
  std::vector<Description> List() const;
  // Offsets, or the whole group when there are none.
  void Forget(const std::string& group, std::vector<GoneRecord::Offset> offsets, Done done);

  // ---- for groups ----
  void Keep(const Group& group, absl::AnyInvocable<void(ErrorCode error)> done) override;
  void Keep(const ConsumerGroup& group, const std::vector<AnyRecord>& records,
            absl::AnyInvocable<void(ErrorCode error)> done) override;

 private:
  enum class State : uint8_t { kLoading, kReady, kEnded };
  struct Live {
    template <typename Kind, typename... Arguments>
    explicit Live(std::in_place_type_t<Kind> kind, Arguments&&... arguments)
        : group(kind, std::forward<Arguments>(arguments)...) {}

    bool has_members() const {
      return std::visit([](const auto& one) { return one.has_members(); }, group);
    }

    std::variant<Group, ConsumerGroup> group;
    SharedTopics topics;  // of members that share among themselves
    env::Executor::TimerId timer = 0;
    int64_t timer_ns = kNever;
  };
  int64_t now_ns() const { return dependencies_.clock.MonotonicNs(); }
  void BecomeReady();
  void OnLost(const absl::Status& why);

  void OpenStored(const std::string& group, const GroupTable::Entry& entry);
  // Of this kind, if need be made anew: a group without members becomes what the next one wants.
  // Null, and an error: it is of the other kind, or there are too many groups.
  template <typename Kind>
  std::shared_ptr<Live> Open(const std::string& group, ErrorCode& error);
  std::shared_ptr<Live> FindLive(const std::string& group) const;
  template <typename Kind>
  static Kind* As(const std::shared_ptr<Live>& live) {
    return live == nullptr ? nullptr : std::get_if<Kind>(&live->group);
  }
  void Schedule(const std::shared_ptr<Live>& live);
  void LookAtTopics(const std::shared_ptr<Live>& live);
  // Whether the partition may hold so much more.
  bool HasRoomFor(size_t bytes) const;
  // `done` when they are applied.
  void Write(std::vector<std::string> records, Done done);
  void ExpireLater();
  void Expire();

  const Dependencies dependencies_;
  const CoordinatorOptions options_;
  const LeadsRecord leads_;
  State state_ = State::kLoading;
  ErrorCode ended_with_ = ErrorCode::kNone;
  std::vector<Task> waiting_;  // until it is ready
  env::Executor::TimerId load_timer_ = 0;
  env::Executor::TimerId expiry_timer_ = 0;

  GroupTable table_;  // what is committed
  broker::StateLog log_;
  std::map<std::string, std::shared_ptr<Live>> live_;  // shared with what is on its way
};

}  // namespace cairn::groups
