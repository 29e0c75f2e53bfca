// Metadata: what the controller's Raft group agrees on. Every node holds all of it, because every
// node follows group 0 and applies the same commands (command.h) in the same order.
//
// A value: no I/O, clock or thread. Only Apply changes it; everything else reads. Equal metadata
// encodes to equal bytes. A copy shares its topics with the original.
#pragma once

#include <algorithm>
#include <cstdint>
#include <cstdlib>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "base/offset_spans.h"
#include "base/shared_map.h"
#include "base/types.h"
#include "base/uuid.h"
#include "broker/topic.h"
#include "cluster/plan/codec/json_rule.h"
#include "cluster/plan/group_id.h"
#include "cluster/plan/identity/node_text.h"
#include "cluster/plan/settings/cluster_settings.h"
#include "cluster/plan/settings/group_settings.h"
#include "cluster/plan/settings/quota.h"
#include "cluster/plan/settings/security_mode.h"
#include "security/acl/acl_table.h"
#include "security/users/user.h"

namespace cairn::cluster {

inline constexpr int kMetadataFormat = 1;

// Every node is a member of group 0, and a group has at most that many (consensus::kMaxMembers).
inline constexpr size_t kMaxNodes = 1024;
// Removed nodes are remembered, so that their data directories are refused; this bounds the memory.
inline constexpr size_t kMaxNodesEver = 16 * kMaxNodes;
// What the metadata may grow to: about 100 bytes for each in every snapshot.
inline constexpr int64_t kMaxPartitionsPerCluster = 100'000;

// Beyond that nobody has written: so the offsets behind it never end.
inline constexpr int64_t kMaxFirstOffset = int64_t{1} << 62;

// A partition keeps the newest of its gaps.
inline constexpr size_t kMaxRecordedGaps = 16;

// Ids end at 2^63.
inline constexpr int64_t kMaxForeignProducers = int64_t{1} << 62;
// UUIDs, a topic's name and its number.
inline constexpr size_t kMaxRestoredFromBytes = 512;

enum class NodeState {
  kActive,    // holds replicas, gets new ones
  kDraining,  // an operator wants it empty; it is removed when it is
  kDead,      // silent for longer than the grace time; active again when it is heard
  kRemoved,   // never comes back; remembered so that it is refused
};
std::string_view ToString(NodeState state);

// What a node says about itself.
struct NodeDescription {
  std::string name;         // unique among the nodes that are not dead or removed
  std::string rpc_address;  // host:port for clients and peers
  std::string rack;         // empty: a rack of its own
  std::string version;      // of the program
  // ip:port where it gossips; empty when it does not, or is of a program that does not say.
  std::string gossip_address = {};

  static void Fields(auto& self, auto& v) {
    v("name", self.name);
    v("rpc_address", self.rpc_address);
    v("rack", self.rack);
    v("version", self.version);
    v("gossip_address", self.gossip_address, field::IfSet());
  }
  friend bool operator==(const NodeDescription&, const NodeDescription&) = default;
};

// A fenced node never becomes active again (docs/adr/0055).
enum class Fence : int8_t {
  kNone = 0,
  kLeaving = 1,  // it may still return, and hand its replicas over
  kLost = 2,     // it may not connect any more
};

// The right to stop a node. Other nodes count it as stopped meanwhile.
struct StopLease {
  int64_t since_ms = 0;  // by the controller's wall clock
  int64_t duration_ms = 0;

  // The clocks of two controllers may differ in either direction.
  int64_t LeftMs(int64_t wall_ms) const {
    return std::max<int64_t>(0, duration_ms - std::abs(wall_ms - since_ms));
  }

  static void Fields(auto& self, auto& v) {
    v("since_ms", self.since_ms, field::kNotNegative);
    v("duration_ms", self.duration_ms, field::kPositive);
  }
  friend bool operator==(const StopLease&, const StopLease&) = default;
};

struct NodeInfo {
  NodeId id;
  base::Uuid uuid;  // of its data directory: a wiped node is a new node
  NodeDescription description;
  NodeState state = NodeState::kActive;
  int64_t registered_ms = 0;
  int64_t state_since_ms = 0;
  bool demoted = false;  // an operator wants it to lead nothing
  // Kafka's replication throttles, in bytes per second. Each lowers the node's copy rate; 0: unset.
  int64_t leader_throttle = 0;
  int64_t follower_throttle = 0;
  bool stays_when_drained = false;  // as a member without replicas
  bool has_first_copies = false;    // it has replaced a node, and taken over that node's replicas
  Fence fence = Fence::kNone;
  StopLease stop_lease = {};
  SecurityMode security = 0;  // as it has last reported

  bool is_member() const { return state != NodeState::kRemoved; }
  bool may_connect() const { return is_member() && fence != Fence::kLost; }
  // Nobody else may register with its name. A dead node's name is free: a node that was wiped
  // comes back under it, as a new node.
  bool holds_name() const { return state == NodeState::kActive || state == NodeState::kDraining; }

  static void Fields(auto& self, auto& v) {
    v("id", self.id);
    v("uuid", self.uuid);
    NodeDescription::Fields(self.description, v);
    v("state", self.state);
    v("registered_ms", self.registered_ms, field::kNotNegative);
    v("state_since_ms", self.state_since_ms, field::kNotNegative);
    v("demoted", self.demoted, field::IfSet());
    v("leader_throttle", self.leader_throttle, field::kPositive.IfSet());
    v("follower_throttle", self.follower_throttle, field::kPositive.IfSet());
    v("stays_when_drained", self.stays_when_drained, field::IfSet());
    v("has_first_copies", self.has_first_copies, field::IfSet());
    v("fence", self.fence, field::IfSet());
    v("stop_lease", self.stop_lease, field::IfSet());
    v("security", self.security, field::kPositive.IfSet());
  }
  friend bool operator==(const NodeInfo&, const NodeInfo&) = default;
};

// What two nodes share that fail together. A node without a rack is a rack of its own.
std::string RackOf(const NodeInfo& node);

// A partition's voters, as its leader has recorded them (docs/adr/0055). The configuration in force
// has these voters, or differs from them in one node of `changing`.
struct VoterRecord {
  std::vector<NodeId> voters = {};  // ascending; empty: unknown
  int64_t index = 0;                // of the partition's log; they were committed there
  std::vector<NodeId> changing = {};

  static void Fields(auto& self, auto& v) {
    v("voters", self.voters);
    v("index", self.index, field::kNotNegative);
    v("changing", self.changing, field::IfSet());
  }
  friend bool operator==(const VoterRecord&, const VoterRecord&) = default;
};

// The last change of a partition's voters that was made without a quorum. One of two forms is set.
struct PartitionRecovery {
  // Without loss: a replica that has these voters drops `dropped`.
  std::vector<NodeId> voters = {};
  NodeId dropped = {};
  // With a possible loss: `source` becomes the only voter, in `term`.
  NodeId source = {};
  int32_t term = 0;

  static void Fields(auto& self, auto& v) {
    v("voters", self.voters, field::IfSet());
    v("dropped", self.dropped, field::IfSet());
    v("source", self.source, field::IfSet());
    v("term", self.term, field::kPositive.IfSet());
  }
  friend bool operator==(const PartitionRecovery&, const PartitionRecovery&) = default;
};

// Whether a partition's last new set of replicas brought a new copy, and was no smaller. A node
// that loads the partition from a snapshot does not know, and assumes that it did not. So it is
// neither stored nor compared, and Apply never depends on it.
struct Replacement {
  bool is_known = false;

  friend bool operator==(const Replacement& /*a*/, const Replacement& /*b*/) { return true; }
};

struct PartitionInfo {
  // Which nodes the leader of the group makes its voters, step by step. First: who should lead.
  std::vector<NodeId> replicas;
  // The configuration in the group's first entry. Never changes.
  std::vector<NodeId> initial;
  // The nodes that may write that first entry themselves: those of `initial` that have been in
  // `replicas` ever since. A node that left and comes back opens an empty log and waits for the
  // leader instead: in the old configuration it would vote for a second leader.
  std::vector<NodeId> founders;
  // Where the log began when it was made: above 0 in a topic that was restored.
  Offset first_offset = {};
  // The records before it were deleted by a client. Never beyond what was committed then.
  Offset deleted_before = {};
  // When an operator chose its replicas or its leader; 0: balancing may even it out.
  int64_t pinned_ms = 0;
  VoterRecord recorded = {};
  PartitionRecovery recovery = {};
  // The offsets that accepted losses have skipped (docs/adr/0063). No count includes them.
  base::OffsetSpans gaps = {};
  // The end of the records that a restore has copied, or is copying (docs/adr/0077); 0: none.
  Offset restored_end = {};
  // Where the archive ended when a replica last removed archived records (docs/adr/0103).
  Offset archived_end = {};
  Replacement replacement = {};

  // Sets `replicas`, and keeps `founders` and `replacement` in step.
  void Retarget(std::vector<NodeId> nodes);

  static void Fields(auto& self, auto& v) {
    v("replicas", self.replicas);
    v("initial", self.initial);
    v("founders", self.founders);
    v("first_offset", self.first_offset, field::IfSet());
    v("deleted_before", self.deleted_before, field::IfSet());
    v("pinned_ms", self.pinned_ms, field::kPositive.IfSet());
    v("recorded", self.recorded, field::IfSet());
    v("recovery", self.recovery, field::IfSet());
    v("gaps", self.gaps, field::List(kMaxRecordedGaps).IfSet());
    v("restored_end", self.restored_end, field::IfSet());
    v("archived_end", self.archived_end, field::IfSet());
  }
  friend bool operator==(const PartitionInfo&, const PartitionInfo&) = default;
};

// Producer ids from `first` on were reserved after a topic was created. A node that loads the topic
// from a snapshot knows only a later bound. So it is neither stored nor compared, and Apply never
// reads it.
struct NewerProducers {
  int64_t first = INT64_MAX;

  friend bool operator==(const NewerProducers& /*a*/, const NewerProducers& /*b*/) { return true; }
};

struct Topic {
  TopicNumber number;
  std::string name;
  base::Uuid id;
  int32_t replication_factor = 0;  // 0: automatic, see Metadata::ReplicationFactor
  broker::TopicSettings settings;
  int64_t created_ms = 0;
  std::vector<PartitionInfo> partitions;
  std::string restored_from = {};  // as in broker::TopicInfo
  NewerProducers newer_producers = {};

  GroupId group(size_t partition) const {
    return GroupOf(number, PartitionId(static_cast<int32_t>(partition)));
  }

  static void Fields(auto& self, auto& v) {
    v("number", self.number);
    v("name", self.name);
    v("id", self.id);
    v("replication_factor", self.replication_factor, field::Range(0, kMaxReplicationFactor));
    v("settings", self.settings);
    v("created_ms", self.created_ms, field::kNotNegative);
    v("partitions", self.partitions, field::List(broker::kMaxPartitionsPerTopic));
    v("restored_from", self.restored_from, field::IfSet());
  }
  friend bool operator==(const Topic&, const Topic&) = default;
};

// Who may do what, where the nodes take it from the cluster: the texts of a Casbin model and
// policy.
struct AccessPolicy {
  uint64_t version = 0;  // how often it was set; 0: never
  std::string model;
  std::string policy;
  int64_t set_ms = 0;

  static void Fields(auto& self, auto& v) {
    v("version", self.version, field::kPositive);
    v("model", self.model);
    v("policy", self.policy);
    v("set_ms", self.set_ms, field::kNotNegative);
  }
  friend bool operator==(const AccessPolicy&, const AccessPolicy&) = default;
};

// Ids from `first` to before `end`.
struct ProducerIds {
  int64_t first = 0;
  int64_t end = 0;

  bool Contains(int64_t id) const { return first <= id && id < end; }

  static void Fields(auto& self, auto& v) {
    v("first", self.first, field::Range(0, kMaxForeignProducers));
    v("end", self.end, field::Range(0, kMaxForeignProducers));
  }
  friend bool operator==(const ProducerIds&, const ProducerIds&) = default;
};

// The highest feature level of the applied commands, and of the state in the last snapshot. Nodes
// may differ in it, so it is neither stored nor compared, and Apply never reads it.
struct UsedFeatures {
  int32_t level = 0;

  friend bool operator==(const UsedFeatures& /*a*/, const UsedFeatures& /*b*/) { return true; }
};

struct Metadata {
  base::Uuid cluster_id;  // nil: there is no cluster yet
  std::string identity;   // as in cluster_identity.h; "": none
  ClusterSettings settings;
  // An operator has given these up, so they are not required again before a node has restarted.
  SecurityMode lowered_security = 0;
  NodeId next_node{1};
  TopicNumber next_topic{1};
  int64_t next_producer_id = 0;
  // The cluster has issued all IDs below next_producer_id, except these two ranges
  // (producer_ids.h). It skipped the first for the producers of a lost cluster, before it had a
  // base. The second ends at that base, or at 0 if there is none yet.
  ProducerIds foreign_producers;
  ProducerIds skipped_producers;
  AccessPolicy access_policy;
  security::UserTable users;
  security::AclTable acls;
  QuotaTable quotas;
  GroupSettingsTable group_settings;
  // The store that has what the nodes' disks have no more; nil: all is on disks.
  base::Uuid archive_store;
  // Every member supports the features up to this level (features.h). 0: none was committed.
  int32_t feature_level = 0;
  // When an operator last moved a replica or a leader while a node was too old for pins; 0: not
  // since balancing was resumed.
  int64_t reassigned_ms = 0;
  std::map<NodeId, NodeInfo> nodes;
  base::SharedMap<TopicNumber, Topic> topics;
  base::SharedMap<std::string, TopicNumber> topic_names;  // of `topics`
  // How many of `topics`, apart from the internal ones, tolerate two failures.
  int64_t well_protected_topics = 0;
  UsedFeatures used_features = {};

  // nullptr when there is none. Pointers live until the metadata changes.
  const NodeInfo* FindNode(NodeId id) const;
  const NodeInfo* FindNodeByUuid(const base::Uuid& uuid) const;
  // The active or draining node of this name: at most one.
  const NodeInfo* FindNodeByName(std::string_view name) const;
  // Whether `successor` has joined with the name of `node`, in its place.
  static bool Replaces(const NodeInfo& successor, const NodeInfo& node);
  bool IsReplaced(const NodeInfo& node) const;
  const Topic* FindTopic(std::string_view name) const;
  const Topic* FindTopic(TopicNumber number) const;
  // The partition whose group this is; nullptr also for group 0.
  const PartitionInfo* FindPartition(GroupId group) const;
  // As PartitionInfo::gaps; none for an unknown partition.
  base::OffsetSpans GapsOf(std::string_view topic, int32_t partition) const;

  // True if this cluster provably gave out the id after it created the topic.
  bool IsNewerThanTopic(int64_t producer_id, TopicNumber number) const;

  // How many replicas a partition of `topic` should have: what was asked for, or for 0 the default
  // as far as there are nodes. Dead nodes count, since they may come back and a smaller group would
  // survive no more; draining ones do not.
  int32_t ReplicationFactor(const Topic& topic) const;
  // The least number of voters of group 0, and of replicas of the internal topics, with which they
  // tolerate as many failures as the best-protected topic, up to two.
  int32_t CoreReplicas() const;
  int64_t partition_count() const;
  size_t node_count(NodeState state) const;
  // How many partitions want a replica on this node.
  int64_t ReplicasOn(NodeId node) const;

  // "node 3 (name)", "partition orders/2", "group 0": how messages name them.
  std::string NodeText(NodeId node) const;
  // Calls NodeText, and is valid as long as this object.
  NodeNamer node_namer() const;
  // "" for an unknown node.
  std::string NameOf(NodeId node) const;
  std::string GroupText(GroupId group) const;

  // As a snapshot, and back. Errors of Decode: DATA_LOSS naming the wrong field;
  // UNIMPLEMENTED for a format or a field of a newer program.
  std::string Encode() const;
  static absl::StatusOr<Metadata> Decode(std::string_view text);

  static void Fields(auto& self, auto& v) {
    v("cluster_id", self.cluster_id);
    v("identity", self.identity, field::IfSet());
    v("settings", self.settings);
    v("lowered_security", self.lowered_security, field::kPositive.IfSet());
    v("next_node", self.next_node);
    v("next_topic", self.next_topic);
    v("next_producer_id", self.next_producer_id, field::kNotNegative);
    v("foreign_producers", self.foreign_producers, field::IfSet());
    v("skipped_producers", self.skipped_producers, field::IfSet());
    v("access_policy", self.access_policy, field::IfSet());
    v("users", self.users, field::IfSet());
    v("acls", self.acls, field::IfSet());
    v("quotas", self.quotas, field::IfSet());
    v("group_settings", self.group_settings, field::IfSet());
    v("archive_store", self.archive_store, field::IfSet());
    v("feature_level", self.feature_level, field::kFeatureLevel.IfSet());
    v("reassigned_ms", self.reassigned_ms, field::kPositive.IfSet());
    v("nodes", self.nodes);
    v("topics", self.topics);
  }
  friend bool operator==(const Metadata&, const Metadata&) = default;
};

// What a topic adds to Metadata::well_protected_topics.
int64_t CountsAsWellProtected(const Topic& topic);

// What the broker layer knows of a topic; replication_factor is the effective one.
broker::TopicInfo ToTopicInfo(const Metadata& metadata, const Topic& topic);

}  // namespace cairn::cluster
