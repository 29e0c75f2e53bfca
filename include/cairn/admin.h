// Administration: topics and the cluster.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "cairn/balance.h"
#include "cairn/client.h"
#include "cairn/export.h"
#include "cairn/status.h"
#include "cairn/tenants.h"

namespace cairn {

// What becomes of old records.
enum class CleanupPolicy {
  kDelete = 1,   // they go as the retention says
  kCompact = 2,  // the last one of each key is kept for ever; records need keys
  kCompactAndDelete = 3,
  kNone = 4,  // all records are kept, whatever the retention says
};

// What is not set keeps the broker's default (CreateTopic) or the present value (AlterTopic).
struct TopicSettings {
  std::optional<int64_t> retention_bytes = {};  // per partition; -1 keeps all
  std::optional<int64_t> retention_ms = {};     // by record timestamp; -1 keeps all
  std::optional<int64_t> segment_bytes = {};    // size at which a new segment file is begun
  std::optional<int64_t> segment_ms = {};       // age at which a new segment file is begun
  std::optional<int64_t> max_record_bytes = {};
  std::optional<int64_t> max_batch_bytes = {};
  // How much of a partition stays on the nodes' disks once it is archived; -1: all.
  std::optional<int64_t> local_retention_bytes = {};
  std::optional<int64_t> local_retention_ms = {};
  std::optional<CleanupPolicy> cleanup_policy = {};
  // Kafka topic configs by their Kafka names, such as delete.retention.ms. If both a config and the
  // member above that it corresponds to are set, the member decides. A server before 0.4 applies
  // only the members above, and the call returns UNIMPLEMENTED.
  std::map<std::string, std::string> kafka_configs = {};
  // Member names and Kafka names of settings that return to their defaults, unless they are given
  // another value here. Empty in a TopicInfo. Requires a server of 0.4, too.
  std::vector<std::string> use_default = {};
};

// The offsets [first, end), which an accepted loss has skipped. They have no records.
struct OffsetGap {
  uint64_t first = 0;
  uint64_t end = 0;
};

struct PartitionInfo {
  int32_t partition = 0;
  uint64_t log_start = 0;              // first offset that can be read
  uint64_t high_watermark = 0;         // first offset that is not there yet
  std::string error = {};              // why the broker asked does not serve it; empty when it does
  int32_t leader = 0;                  // its node; 0: nobody, as far as the broker asked knows
  std::vector<int32_t> replicas = {};  // the nodes that should hold it; the first should lead
  // The start of the oldest open transaction, where committed reads stop.
  std::optional<uint64_t> last_stable_offset = {};
  std::vector<OffsetGap> gaps = {};  // ascending
};

struct TopicInfo {
  std::string name = {};
  std::string id = {};  // UUID; a topic created again under the same name has another
  int32_t partition_count = 0;
  int32_t replication_factor = 0;
  TopicSettings settings = {};                 // all set
  int64_t created_ms = 0;                      // since the Unix epoch
  std::vector<PartitionInfo> partitions = {};  // DescribeTopic only
  // Of a restored topic: the folder in the archive of the one whose records come before its own.
  std::string restored_from = {};
  // The members of `settings` that were not set for this topic, and came from the node's defaults.
  std::vector<std::string> inherited_settings = {};
  // An ACL rule denies the caller describe-configs, so no member of `settings` is set.
  bool settings_hidden = false;
};

// What `cairn restore` says of a topic whose older records stay in the archive.
struct TopicPast {
  std::string id = {};  // the new topic's, a UUID; its part of the archive is there already
  std::string restored_from = {};
  // Above the ids of all producers that wrote those records, when another cluster gave them.
  int64_t foreign_producers_end = 0;
  // Of each partition: the records before it were deleted, and stay so.
  std::vector<uint64_t> deleted_before = {};
  // Among those records, by partition.
  std::map<int32_t, std::vector<OffsetGap>> gaps = {};
};

struct NewTopic {
  std::string name = {};
  int32_t partition_count = 0;     // 0 means the broker's default
  int32_t replication_factor = 0;  // 0 means the broker's default
  TopicSettings settings = {};
  // Where each partition begins, for a topic that is restored; empty: all begin at 0.
  std::vector<uint64_t> first_offsets = {};
  std::optional<TopicPast> past = {};
  // Where the records that a restore copies will end in each partition. Kafka consumers of an
  // earlier topic of this name keep their positions up to there.
  std::vector<uint64_t> restored_ends = {};
};

// Which records of a topic are to be deleted.
struct RecordDeletion {
  enum class Before {
    kOffset,     // `value`
    kTimestamp,  // the first record at `value`, in ms since the Unix epoch, or later
    kLast,       // the last `value` records of each partition; 0: all are deleted
  };
  std::string topic = {};
  std::vector<int32_t> partitions = {};  // empty: all
  Before before = Before::kOffset;
  int64_t value = 0;
};

enum class NodeState { kActive, kDraining, kDead };

struct NodeInfo {
  int32_t id = 0;
  std::string name = {};
  std::string address = {};  // HOST:PORT
  std::string rack = {};
  std::string version = {};
  NodeState state = NodeState::kActive;
  bool reachable = false;  // answers the controller
  // "alive", "leaving", "left", "failed", "unknown": what the node that is asked hears in gossip;
  // "" of a server that does not say it.
  std::string gossip = {};
  bool drained = false;            // it is draining, and nothing relies on it any more
  int64_t stop_lease_left_ms = 0;  // see Admin::LeaseStop
};

// A copy of a partition, as its leader sees it.
struct PartitionMember {
  int32_t node = 0;
  bool votes = false;  // else it catches up, and does not count for a majority
  bool reachable = false;
  bool damaged = false;                      // repairs its log
  std::optional<uint64_t> lag_entries = {};  // batches behind the leader, when that is known
  std::optional<uint64_t> lag_bytes = {};    // an estimate of their size
  // It answers, has a healthy disk and log, and has what the leader had two seconds ago.
  bool in_sync = false;
};

struct PartitionStateInfo {
  std::string topic = {};
  int32_t partition = 0;
  int32_t leader = 0;                         // 0: nobody has reported lately that it leads
  std::vector<int32_t> replicas = {};         // where it should be; the first should lead
  std::vector<PartitionMember> members = {};  // where it is
  bool under_replicated = false;              // fewer vote and keep up than should
  bool pinned = false;                        // an operator chose its replicas or its leader
};

struct ClusterInfo {
  std::string id = {};
  int32_t controller = 0;  // the node that decides
  // Who decides with it: while a majority of the voters runs, the cluster can be changed.
  std::vector<PartitionMember> controller_members = {};
  std::vector<NodeInfo> nodes = {};
  std::vector<PartitionStateInfo> partitions = {};
};

struct ClusterSettings {
  // How long a node may be unreachable before its replicas are rebuilt on other nodes.
  int64_t grace_ms = 0;
  // The MiB per second that each node may spend on filling new replicas.
  int32_t copy_rate_mib = 0;
  // Replicas move away from a disk that is fuller than this.
  int32_t disk_high_percent = 0;
  bool balance_paused = false;
  // All settings, including newer ones that have no member. Empty from a server before 0.5.
  std::map<std::string, int64_t> by_name = {};
};

// Absent settings stay as they are.
struct ClusterSettingsChange {
  std::optional<int64_t> grace_ms = {};
  std::optional<int32_t> copy_rate_mib = {};
  std::optional<int32_t> disk_high_percent = {};
  std::optional<bool> balance_paused = {};  // false also ends BalanceInfo::hold_left_ms
  // Any settings by name; a boolean is 0 or 1. A server before 0.5 applies only the members above,
  // and the call returns UNIMPLEMENTED.
  std::map<std::string, int64_t> by_name = {};
};

// What the cluster has not brought about yet, and what that waits for.
struct WaitInfo {
  std::string about = {};  // "node 3 (name)", "partition orders/2"
  std::string why = {};
};

// Who gossips, as the node that was asked sees it.
struct MemberInfo {
  std::string name = {};
  std::string address = {};  // IP:PORT of its gossip
  std::string status = {};   // "alive", "leaving", "left", "failed"
  std::string kind = {};     // "broker", "joining", "other cluster", "foreign"
  std::map<std::string, std::string> tags = {};
};

enum class KeyOperation { kList, kInstall, kUse, kRemove };

// What the members answered to an operation on their keys.
struct KeysInfo {
  int32_t members = 0;  // that were asked
  int32_t answers = 0;
  int32_t errors = 0;
  std::map<std::string, std::string> messages = {};  // of those that refused, by member
  std::map<std::string, int32_t> keys = {};          // how many members have each, by base64
  std::map<std::string, int32_t> primary_keys = {};  // how many seal with each
};

// Who may do what, where nodes take it from the cluster.
struct AccessPolicyInfo {
  uint64_t version = 0;    // how often it was set; 0: the cluster has none
  std::string model = {};  // Casbin's, as text
  std::string policy = {};
  int64_t set_ms = 0;   // since the Unix epoch
  bool in_use = false;  // whether the node that answered takes its policy from the cluster
};

// What proves a password without showing it (RFC 5802, section 3).
struct PasswordRecord {
  std::string mechanism = {};  // "SCRAM-SHA-256" or "SCRAM-SHA-512"
  int32_t iterations = 0;
  std::string salt = {};  // bytes, as the keys
  std::string stored_key = {};
  std::string server_key = {};
};

struct UserInfo {
  std::string name = {};
  std::vector<std::string> mechanisms = {};
  int64_t set_ms = 0;                      // when its password was set, since 1970
  std::vector<PasswordRecord> salts = {};  // one for each mechanism, without the keys
};

struct UsersInfo {
  std::vector<UserInfo> users = {};
  bool in_use = false;  // whether clients can log in with a password at the node that answered
};

// How far the verification of a replica has come.
struct ReplicaVerification {
  // Positions in the replica's log, which are no offsets.
  uint64_t next = 0;
  uint64_t end = 0;
  bool complete = false;
  uint64_t verified_bytes = 0;
  uint64_t log_bytes = 0;   // the size of the replica
  std::string damage = {};  // the first corruption that was found; empty: none
};

// How far a partition is archived, as its leader says.
struct ArchivedPartition {
  std::string topic = {};
  int32_t partition = 0;
  int32_t leader = 0;                         // its node; 0: unknown
  uint64_t log_start = 0;                     // on the leader's disk
  std::optional<uint64_t> archived_end = {};  // the archive has what is below; absent: not known
  uint64_t end = 0;                           // first offset that is not committed yet
  int64_t waiting_ms = 0;                     // the oldest record that is not archived
  uint64_t waiting_bytes = 0;                 // about
  std::string error = {};                     // why it is not archived now; empty when it is
  // What the archive still has begins here, and how much that is, about; absent: not known yet.
  std::optional<uint64_t> archived_start = {};
  std::optional<uint64_t> archived_bytes = {};
};

// Each call blocks up to the client's timeout_ms. Thread-safe.
// With several brokers, one that does not answer is passed over for the next; a call that was
// broken off may then have had its effect (a topic that was created EXISTS). Errors of all:
// UNAVAILABLE when no broker answers, DEADLINE_EXCEEDED; docs/errors.md has the rest.
class CAIRN_EXPORT Admin {
 public:
  explicit Admin(std::shared_ptr<Client> client);

  // On disk when it returns. Errors: ALREADY_EXISTS (TOPIC_EXISTS), INVALID_ARGUMENT.
  absl::StatusOr<TopicInfo> CreateTopic(const NewTopic& topic);
  // Sorted by name.
  absl::StatusOr<std::vector<TopicInfo>> ListTopics();
  // Errors: NOT_FOUND (UNKNOWN_TOPIC); also of the calls below.
  absl::StatusOr<TopicInfo> DescribeTopic(const std::string& name);
  // replication_factor 0: as many as the cluster's default allows; nullopt: as it is.
  absl::StatusOr<TopicInfo> AlterTopic(const std::string& name, const TopicSettings& change,
                                       std::optional<int32_t> replication_factor = {});
  // As above, and as AddPartitions if `partition_count` is set, in one request. A server of 0.5 or
  // later applies all of it or nothing; an older one adds the partitions first.
  absl::StatusOr<TopicInfo> AlterTopic(const std::string& name, const TopicSettings& change,
                                       std::optional<int32_t> replication_factor,
                                       std::optional<int32_t> partition_count);
  // Makes the topic have `partition_count` partitions, more than it has. The new ones are empty,
  // and records of a key may go to another partition than before.
  absl::StatusOr<TopicInfo> AddPartitions(const std::string& name, int32_t partition_count);
  absl::Status DeleteTopic(const std::string& name);
  // For good, on all nodes and in the archive: of all these partitions, or of none. Returns where
  // each begins now. Errors: OUT_OF_RANGE (OFFSET_OUT_OF_RANGE) for an offset beyond the end of a
  // partition; FAILED_PRECONDITION for a topic with CleanupPolicy::kCompact.
  absl::StatusOr<std::map<int32_t, uint64_t>> DeleteRecords(const RecordDeletion& deletion);

  // The cluster as its controller sees it. `topic`: only the partitions of this one; "" means all.
  // Errors: UNAVAILABLE (NOT_LEADER) when there is no controller; also of the calls below.
  absl::StatusOr<ClusterInfo> DescribeCluster(const std::string& topic = {});
  // The nodes' names by their IDs, which need no controller from version 0.7 on. With `topic`, the
  // permission to describe it suffices.
  absl::StatusOr<std::map<int32_t, std::string>> ListNodeNames(const std::string& topic = {});
  // What the controller waits for; empty when all is as it should be.
  absl::StatusOr<std::vector<WaitInfo>> ExplainCluster();
  // Makes `node`, which holds a replica, lead the partition; 0: whichever can. Returns who leads.
  // Errors: FAILED_PRECONDITION (NOT_A_REPLICA), UNAVAILABLE when nobody can take over.
  absl::StatusOr<int32_t> TransferLeadership(const std::string& topic, int32_t partition,
                                             int32_t node);
  // Begins to move everything away from a node; it is removed when it is empty. Errors: NOT_FOUND
  // (UNKNOWN_NODE); also of the calls below.
  absl::Status DrainNode(int32_t node);
  // As DrainNode. Returns warnings about topics that will have fewer replicas than they ask for.
  absl::StatusOr<std::vector<std::string>> StartDrain(int32_t node);
  // Cancels a drain, and ends a demotion.
  absl::Status ResumeNode(int32_t node);
  // Removes a node that holds nothing, for ever. Errors: FAILED_PRECONDITION (NODE_IN_USE).
  absl::Status RemoveNode(int32_t node);
  // Reserves the right to stop a node, for up to an hour; 0 ends its lease. Until then, or until
  // the node has restarted, it counts as stopped for other nodes. Errors: FAILED_PRECONDITION when
  // it must not stop now, and with MIXED_VERSIONS; ABORTED after a race; UNIMPLEMENTED before 0.5.
  absl::Status LeaseStop(int32_t node, int64_t duration_ms);
  // Says that the clock of a node is right which nobody else can tell the time: it deletes old
  // records again. Errors: FAILED_PRECONDITION when other clocks say that it is wrong.
  absl::Status ConfirmClock(int32_t node);

  struct LossRequest {
    std::string topic;                   // empty: all partitions, and the controller's group
    std::vector<int32_t> without_nodes;  // not waited for, although their logs may have more
    bool dry_run = false;
    bool without_archive = false;  // continue without the records that only the archive has
    bool without_gap = false;      // reuse the lost offsets; readers can then skip new records
    // Not 0: groups with two histories continue with that of this node. Try
    // a dry run first, because a server before 0.8 ignores it.
    int32_t keep_node = 0;
  };
  struct LossGroup {
    std::string name;                    // "partition orders/2"
    int32_t source_node = 0;             // has the most up-to-date log; 0: no replica is left
    uint64_t end_offset = 0;             // of that log, or of the archive
    std::vector<int32_t> awaited_nodes;  // may have more, so the group is unchanged
    std::vector<int32_t> fenced_nodes;   // can never connect again, once the group continues
    uint64_t next_offset = 0;            // of the first new record; 0 before 0.6
    bool loads_from_archive = false;
    std::string archive_error = {};              // in a dry run: why the archive could not be read
    std::vector<std::string> transactions = {};  // may end up partial
    std::string transactions_error = {};         // why that list may be incomplete
    std::vector<std::string> affected_topics = {};  // others that need the fenced nodes
    uint64_t unconfirmed_records = 0;               // before end_offset; not known to be committed
    std::vector<int32_t> rebuilt_nodes = {};        // their replica is deleted and copied again
    bool precedes_partitions = false;               // of group 0: call again once it continues
    bool has_two_histories = false;                 // so it is unchanged; see keep_node
  };
  // Lets partitions with too few intact or surviving voters continue from their most up-to-date
  // log. Acknowledged records may be lost. Errors: NOT_FOUND; FAILED_PRECONDITION (MIXED_VERSIONS);
  // UNIMPLEMENTED before 0.5.
  absl::StatusOr<std::vector<LossGroup>> AcceptLoss(const LossRequest& loss);

  // Changes cluster-wide settings, and returns all of them. Errors: INVALID_ARGUMENT;
  // FAILED_PRECONDITION (MIXED_VERSIONS); UNIMPLEMENTED from a server before 0.4.
  absl::StatusOr<ClusterSettings> AlterCluster(const ClusterSettingsChange& change);

  // ---- balancing. Errors: FAILED_PRECONDITION (MIXED_VERSIONS); UNIMPLEMENTED before 0.4 ----

  // `preview` adds the moves that balancing would make without a pause, and
  // NodeBalanceInfo::if_lost.
  absl::StatusOr<BalanceInfo> DescribeBalance(bool preview = false);
  // Begins to move a replica. Errors: NOT_FOUND; FAILED_PRECONDITION, with NOT_A_REPLICA for
  // `from`.
  absl::Status MoveReplica(const std::string& topic, int32_t partition, int32_t from, int32_t to);
  // Keeps a partition on its present voters. Errors: FAILED_PRECONDITION when it is not moving.
  absl::Status CancelMove(const std::string& topic, int32_t partition);
  // A move or a transfer pins its partition. This lets balancing even out these partitions again,
  // or all of the topic. Errors: NOT_FOUND; UNIMPLEMENTED before 0.5.
  absl::Status UnpinPartitions(const std::string& topic,
                               const std::vector<int32_t>& partitions = {});
  // Moves all leaderships away from a node until ResumeNode. It keeps its replicas.
  absl::Status DemoteNode(int32_t node);

  absl::StatusOr<AccessPolicyInfo> GetAccessPolicy();
  // For all nodes at once. `expected_version`: only if that one is set now. The answer has no
  // texts. Errors: INVALID_ARGUMENT with the line that is wrong; FAILED_PRECONDITION when the
  // caller could not set another one afterwards, or as `unenforced` says; ABORTED when another
  // version is set.
  absl::StatusOr<AccessPolicyInfo> SetAccessPolicy(const std::string& model,
                                                   const std::string& policy,
                                                   std::optional<uint64_t> expected_version = {},
                                                   Unenforced unenforced = Unenforced::kReject);

  // ---- users, who log in with a name and a password ----

  // Gives a user these passwords, whether there is one or not: the same one for each mechanism. Its
  // connections end. Errors: INVALID_ARGUMENT; FAILED_PRECONDITION (MIXED_VERSIONS).
  absl::Status SetUser(const std::string& name, const std::vector<PasswordRecord>& passwords);
  // As above. `with_current_salts` is the same password with the salts and iterations of
  // UserInfo::salts. If it is the user's current password, no connection is closed.
  absl::Status SetUser(const std::string& name, const std::vector<PasswordRecord>& passwords,
                       const std::vector<PasswordRecord>& with_current_salts);
  absl::StatusOr<UsersInfo> ListUsers();
  // Errors: NOT_FOUND (UNKNOWN_USER).
  absl::Status DeleteUser(const std::string& name);

  // ---- ACL rules and quotas ----

  absl::StatusOr<AclsInfo> ListAcls();
  // Adding a rule that exists, and removing one that does not, are no errors. A server of 0.5 or
  // later applies the whole change or nothing, up to 50,000 rules in each list. Returns whether the
  // node that answered uses ACL rules. Errors: INVALID_ARGUMENT; FAILED_PRECONDITION at a limit, or
  // with MIXED_VERSIONS, also of SetQuota; FAILED_PRECONDITION as `unenforced` says.
  absl::StatusOr<bool> ChangeAcls(const std::vector<Acl>& add, const std::vector<Acl>& remove = {},
                                  Unenforced unenforced = Unenforced::kReject);
  absl::StatusOr<std::vector<QuotaInfo>> ListQuotas();
  // Sets limits by their keys, or removes them (nullopt). The entity keeps its other limits.
  absl::Status SetQuota(const QuotaEntity& entity,
                        const std::map<std::string, std::optional<double>>& limits);

  // ---- gossip, as the node that answers sees it ----

  absl::StatusOr<std::vector<MemberInfo>> ListMembers();
  // `key` in base64; "" to list. Errors: FAILED_PRECONDITION without encryption, INVALID_ARGUMENT.
  absl::StatusOr<KeysInfo> ChangeKeys(KeyOperation operation, const std::string& key = {});
  // A user event for all members. Errors: INVALID_ARGUMENT over 512 bytes.
  absl::Status SendEvent(const std::string& name, const std::string& payload = {});

  // ---- what a node says of itself; 0: the one that answers ----

  // Its metrics in the text format of Prometheus (0.0.4); with `names`, those whose names begin
  // with one of them. Errors: NOT_FOUND (UNKNOWN_NODE), UNAVAILABLE (NODE_UNREACHABLE: the node
  // that answers does not reach it; that is not tried again), RESOURCE_EXHAUSTED when they are too
  // many; also of the next.
  absl::StatusOr<std::string> GetMetrics(int32_t node, const std::vector<std::string>& names = {});
  // An object of JSON: build, process, machine, config without keys, health, log (its last lines).
  absl::StatusOr<std::string> GetDiagnostics(int32_t node);

  // Has `node` read the next part of its replica from its disk, for about half a second, and check
  // it. Corruption starts a repair. Pass the result as `so_far` until it is complete. Errors:
  // NOT_FOUND; FAILED_PRECONDITION when the node has no open replica, or runs a release before 0.8;
  // UNAVAILABLE (NODE_UNREACHABLE); INTERNAL when its disk fails.
  absl::StatusOr<ReplicaVerification> VerifyReplica(const std::string& topic, int32_t partition,
                                                    int32_t node,
                                                    const ReplicaVerification& so_far = {});

  // ---- the archive ----

  // `topic` "": all. `flush`: the nodes begin to write what is committed now, and do not wait for
  // their usual time. Errors: NOT_FOUND (UNKNOWN_TOPIC).
  absl::StatusOr<std::vector<ArchivedPartition>> DescribeArchive(const std::string& topic = {},
                                                                 bool flush = false);
  // Writes the object of the archive that begins at `offset` anew, from the leader's disk. Errors:
  // NOT_FOUND when none begins there; FAILED_PRECONDITION when that disk has the records no more;
  // ABORTED while the node repairs another one; UNAVAILABLE (ARCHIVE_UNREACHABLE).
  absl::Status RepairArchive(const std::string& topic, int32_t partition, uint64_t offset);

 private:
  std::shared_ptr<Client> client_;  // shared with the producers and consumers of the program
};

}  // namespace cairn
