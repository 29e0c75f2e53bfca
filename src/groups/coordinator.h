// Coordinator: serves the groups of one partition of the groups' topic, while this node leads that
// partition.
//
// The partition's log holds the state (broker/state_log.h). An answer is sent when its content is
// committed there. While full disks keep the log read-only, members keep their partitions and
// offsets can be read; joins, commits and deletions get kCoordinatorLoading, which clients retry.
//
// Lives in a shared_ptr, which its partition does not hold. Belongs to the executor.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "base/memory_pool.h"
#include "broker/partition.h"
#include "broker/state_log.h"
#include "cluster/quota/shared_pools.h"
#include "env/clock.h"
#include "env/executor.h"
#include "env/random.h"
#include "env/scope.h"
#include "groups/consumer_group.h"
#include "groups/group.h"
#include "groups/group_table.h"
#include "groups/limits.h"
#include "groups/subscriptions.h"
#include "groups/topic_barrier.h"
#include "security/access.h"
#include "telemetry/duties.h"

namespace cairn::groups {

class Coordinators;
class ShareGroup;

// Groups of which nothing is stored yet.
inline constexpr size_t kMaxNewGroups = 1000;

struct CoordinatorOptions {
  GroupOptions group;
  int64_t offsets_retention_ms = 7LL * 24 * 3600 * 1000;  // of unused offsets and groups
  int32_t min_session_ms = kMinSessionMs;
  int32_t max_session_ms = kMaxSessionMs;
  // For the scheduled jobs of all queues. Shared with the node's metrics.
  std::shared_ptr<base::MemoryPool> schedule_memory = base::MemoryPool::New(64 << 20);
  // Thread-safe. Both are empty if everybody may use every topic.
  std::function<bool(const security::Caller& caller, const std::string& topic)> may_read = {};
  std::function<bool(const security::Caller& caller, const std::string& topic)> may_write = {};
  bool awaits_share_commits = true;  // false is a planted fault for the simulator
};

class Coordinator final : public GroupStore,
                          public ConsumerGroupStore,
                          public std::enable_shared_from_this<Coordinator> {
 public:
  // All dependencies outlive the coordinator.
  struct Dependencies {
    env::Executor& executor;
    env::Executor& reader;  // for blocking reads
    env::Clock& clock;
    env::Random& random;
    const TopicCatalog& topics;
    // True if every node can coordinate a group that has members of both protocols.
    std::function<bool()> may_mix_protocols;
    std::function<void(const absl::Status& why)> on_failure;
    // True if the quotas allow a new group, or allow a stored one to grow. May be empty.
    std::function<bool(const std::string& group, const GroupTable& table)> admit_group = {};
    cluster::SharedPools* pools = nullptr;  // lists the coordinator's pools; may be null
    // True if every node knows the tags of release 0.5 in the records. Empty: they do.
    std::function<bool()> may_write_tags = {};
    // True if every node expires the offsets of single topics. Empty: they do.
    std::function<bool()> may_expire_topics = {};
    Coordinators* coordinators = nullptr;  // of this node; share groups require it
    std::shared_ptr<telemetry::DutyTable> duties = nullptr;
  };
  using Task = absl::AnyInvocable<void(Coordinator* coordinator, ErrorCode error)>;
  using Done = absl::AnyInvocable<void(ErrorCode error)>;

  // `partition` is shared with its other users.
  Coordinator(const Dependencies& dependencies, const CoordinatorOptions& options,
              std::shared_ptr<broker::Partition> partition, LeadsRecord leads);

  // Reads the log. Requests wait meanwhile, for a limited time.
  void Start();
  // Ends the coordinator. All waiting requests get `error`, and no further request is answered.
  void End(ErrorCode error = ErrorCode::kNotCoordinator);
  bool ended() const { return state_ == State::kEnded; }
  Term term() const { return Term(leads_.term); }

  // Runs `task` once the log is read. If that fails, `task` gets an error and no coordinator.
  void WhenReady(Task task);

  // ---- requests that need a loaded log ----
  void Join(const std::string& group, JoinRequest request, JoinDone done);
  void Sync(const std::string& group, const SyncRequest& request, SyncDone done);
  ErrorCode Heartbeat(const std::string& group, const MemberRef& who);
  // Begins a rebalance if a topic was created again, without waiting for a heartbeat.
  void WatchTopics(const std::string& group);
  // For clients that know topics only by name. Returns an error if the offset is a position in an
  // earlier topic of that name; the sender's client survives that error (docs/adr/0088).
  ErrorCode CheckTopicOf(const CommittedOffset& offset, const std::string& group,
                         const MemberRef& who);
  // Answer a leave that has succeeded only after AwaitMembersStored.
  ErrorCode Leave(const std::string& group, const MemberRef& who);
  void AwaitMembersStored(const std::string& group, Done done);
  // Handles a heartbeat of the KIP-848 protocol.
  void Beat(const std::string& group, ConsumerBeat beat, ConsumerDone done);
  // Errors: also those of ConfirmTopics.
  void Commit(const std::string& group, const MemberRef& who, std::vector<CommittedOffset> offsets,
              Done done);
  // As Commit, in a transaction. Errors: also kTransactionAbortable when that has ended;
  // kIllegalGeneration if an offset fails CheckTopicOf.
  void CommitPending(const MemberRef& who, PendingOffsetsRecord record, Done done);
  // Stores a transaction's marker, unless the group has it. A marker without offsets that exceeds
  // the share of `user`, or of the group's owner, is only remembered (docs/adr/0058).
  void EndTransaction(TransactionEndRecord record, const base::PoolUser& user, Done done);
  // `read` gets the group's latest committed state, or null if there is none.
  using Read = absl::AnyInvocable<void(const GroupTable::Entry* entry, ErrorCode error)>;
  void ReadOffsets(const std::string& group, Read read);

  struct Description {
    std::string state = "Dead";
    std::string_view type = "classic";  // or "consumer", or "share"
    GroupRecord group;
  };
  Description Describe(const std::string& group) const;
  bool Has(const std::string& group) const;
  bool HasMembers(const std::string& group) const;
  // Returns null unless this is a KIP-848 group. An empty one is a classic group after a failover.
  const ConsumerGroup* FindConsumers(const std::string& group) const;
  std::vector<Description> List() const;
  const GroupTable& table() const { return table_; }
  // Deletes the given offsets, also from open transactions, or the whole group if the list is
  // empty.
  void Forget(const std::string& group, std::vector<GoneRecord::Offset> offsets, Done done);

  // Returns null unless this is a share group.
  ShareGroup* FindShareGroup(const std::string& group) const;
  // Runs `task` with the share group, which is created if necessary, or with null and an error:
  // kInconsistentProtocol for a group of another type; kInvalidGroupId; kGroupFull; a passing one.
  using ShareTask = absl::AnyInvocable<void(ShareGroup* group, ErrorCode error)>;
  void OpenShareGroup(const std::string& group, const base::PoolUser& user, ShareTask task);
  // Sets the start offsets of a share group. Errors: those of ConfirmTopics, OpenShareGroup and
  // ShareGroup::Reset.
  void ResetQueue(const std::string& group, const base::PoolUser& user,
                  std::vector<CommittedOffset> offsets, bool ignores_workers, Done done);

  // ---- for groups ----
  void Keep(const Group& group, absl::AnyInvocable<void(ErrorCode error)> done) override;
  void Keep(const ConsumerGroup& group, const std::vector<AnyRecord>& records,
            absl::AnyInvocable<void(ErrorCode error)> done) override;

 private:
  enum class State : uint8_t { kLoading, kReady, kEnded };
  struct Live {
    std::unique_ptr<AnyGroup> group;
    env::Executor::TimerId timer = 0;
    int64_t timer_ns = kNever;
    base::PoolUser user = {};                    // of the last join
    base::SharedPool::Lease unstored = nullptr;  // of new_groups_, until its first record
  };
  int64_t now_ns() const { return dependencies_.clock.MonotonicNs(); }
  void BecomeReady();
  void OnLost(const absl::Status& why);

  void OpenStored(const std::string& group, const GroupTable::Entry& entry);
  // Returns the group of this kind, and creates it if needed. An empty group takes the kind of its
  // next member. Returns null and an error for a group of the other kind, or when there are too
  // many groups.
  std::shared_ptr<Live> Open(const std::string& group, GroupKind kind, const MemberRef& who,
                             ErrorCode& error);
  // Forgets a new group whose first member was rejected, or never came back.
  void DropIfUnused(const Live& live);
  // Replaces any group with the same id.
  std::shared_ptr<Live> Install(std::unique_ptr<AnyGroup> group);
  std::shared_ptr<Live> InstallShareGroup(const ShareTable& stored);
  // Convert a group that has members. Upgrade returns an error if that is not possible. Downgrade
  // does nothing before the group is ready for it.
  ErrorCode Upgrade(AnyGroup& classic);
  void Downgrade(const AnyGroup& mixed);
  // True if a member may join a KIP-848 group.
  bool HasRoomForConsumer(const std::string& group, const MemberRef& who) const;
  std::string NewMemberId();
  std::shared_ptr<Live> FindLive(const std::string& group) const;
  // For the requests of KIP-848 groups. Null for no group, or one of another kind.
  static ConsumerGroup* ConsumersOf(const std::shared_ptr<Live>& live);
  void Schedule(const std::shared_ptr<Live>& live);
  ErrorCode MayCommit(const std::string& group, const MemberRef& who,
                      const std::vector<CommittedOffset>& offsets);
  // Hands the offsets back once their topics are known to be current, at once for a member. Errors:
  // kCoordinatorLoading if a topic was replaced, or a reset cannot be confirmed; a passing one.
  using Confirmed = absl::AnyInvocable<void(std::vector<CommittedOffset> offsets, ErrorCode error)>;
  void ConfirmTopics(const std::string& group, const MemberRef& who,
                     std::vector<CommittedOffset> offsets, Confirmed done);
  void CommitConfirmed(const std::string& group, const MemberRef& who,
                       std::vector<CommittedOffset> offsets, Done done);
  void CommitPendingConfirmed(const MemberRef& who, PendingOffsetsRecord record, Done done);
  bool MayWriteTags() const;
  void RememberMarker(const TransactionEndRecord& record);
  // True if the group has room for these offsets, in a record of this size.
  bool HasRoomForOffsets(const std::string& group, size_t growth, size_t record_bytes) const;
  // Whose share the group uses when `sender` changes it.
  base::PoolUser PayerOf(const std::string& group, base::PoolUser sender) const;
  // True if the payer's share has room for this many more bytes. Only a new claim is also held to
  // the group's quotas.
  bool HasRoomFor(const std::string& group, const base::PoolUser& sender, size_t growth,
                  base::Claim claim) const;
  // The members of a stored group are running work.
  base::Claim ClaimOfMembers(const std::string& group) const;

  // Calls `done` when the records are applied.
  void Write(std::vector<std::string> records, Done done);
  // As Write, and holds `growth` meanwhile. The sender becomes the owner of a group that has none,
  // unless it is a super user, who may only prepare the group for a team.
  void WriteFor(const std::string& group, const base::PoolUser& sender, size_t growth,
                std::vector<std::string> records, Done done);
  // As WriteFor, with the records of a group's members.
  void WriteMembers(const std::string& group, size_t growth, std::vector<std::string> records,
                    Done done);

  // ---- expiry (coordinator_expiry.cc) ----
  // What one group loses.
  struct Expiry {
    bool is_whole = false;
    std::set<std::tuple<std::string, int32_t, base::Uuid>> offsets = {};
  };
  using Expiries = std::map<std::string, Expiry>;  // by group
  // Sets the time of leads_ as soon as the cluster allows it. Returns true if it has done that now.
  bool BeginTopicExpiry();
  void CheckExpiry();
  bool HasOffsetsOfDeletedTopics();
  bool IsDeleted(const std::string& topic, const base::Uuid& id) const;
  // The time since which a group has had no members. Nullopt if it has some, or had a moment ago.
  std::optional<int64_t> EmptySinceMs(const std::string& group,
                                      const GroupTable::Entry& entry) const;
  bool IsGroupExpired(const std::string& group, const GroupTable::Entry& entry) const;
  TopicSet FindUnusedTopics(const std::string& group, const GroupTable::Entry& entry) const;
  // The offsets of deleted topics and of `unused`, apart from those in open transactions.
  Expiry FindExpiredOffsets(const GroupTable::Entry& entry, const TopicSet& unused) const;
  Expiries ChooseExpired(bool checks_times);
  void ConfirmExpired(Expiries chosen);
  void RemoveExpired(const Expiries& chosen);
  // Keeps RemoveExpired away from offsets that are on their way to the table.
  void NoteCommit(const std::string& group, const std::vector<CommittedOffset>& offsets);

  const Dependencies dependencies_;
  const CoordinatorOptions options_;
  LeadsRecord leads_;
  State state_ = State::kLoading;
  bool is_expiring_ = false;
  int64_t next_expiry_ns_ = 0;
  // Of the catalog and the table's topics, when no offset belonged to a deleted topic.
  std::pair<int64_t, int64_t> clean_versions_ = {-1, -1};
  std::map<std::string, TopicSet> unused_topics_;  // by group, at the last check
  // By group. It is set while an expiry waits for the earlier writes.
  std::optional<std::map<std::string, std::set<std::pair<std::string, int32_t>>>> late_commits_;
  telemetry::DutyItem expiry_duty_{dependencies_.duties, telemetry::Duty::kGroupExpiry,
                                   "unused groups and offsets"};
  ErrorCode ended_with_ = ErrorCode::kNone;
  std::vector<Task> waiting_;  // until the log is read
  env::Scope scope_{dependencies_.executor};
  TopicBarrier barrier_{dependencies_.executor, dependencies_.topics};

  GroupTable table_;  // the committed state
  broker::StateLog log_;
  const std::shared_ptr<base::SharedPool> new_groups_ =
      base::SharedPool::New("new groups", kMaxNewGroups);
  std::vector<std::shared_ptr<void>> listed_pools_;
  std::map<std::string, std::shared_ptr<Live>> live_;  // shared with pending writes

  std::multiset<std::pair<int64_t, std::string>> writing_offsets_;  // producer and group
  // The last transaction of each producer whose marker was not stored, and the producers by age.
  std::map<int64_t, int64_t> unstored_markers_;
  std::deque<int64_t> unstored_order_;
};

}  // namespace cairn::groups
