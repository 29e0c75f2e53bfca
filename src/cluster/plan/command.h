// The commands of the controller's state machine, and what they do.
//
// The controller (the leader of group 0) proposes them, one per record; every node applies them in
// the order of the log. Whether and how a command is applied depends on the metadata and the
// command alone: no clock, no randomness, no view of who is alive. What needs those (placement,
// uuids, time) is decided by the proposer and stands in the command.
//
// Each command declares its name in JSON and logs (kName), the feature that every node must have to
// apply it (Needs), and its members (Fields; json_rule.h). None of the three has a default.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "absl/status/statusor.h"
#include "base/types.h"
#include "base/uuid.h"
#include "broker/topic.h"
#include "cluster/plan/codec/json_rule.h"
#include "cluster/plan/commands/balance_commands.h"
#include "cluster/plan/commands/features.h"
#include "cluster/plan/commands/recovery_commands.h"
#include "cluster/plan/commands/tenant_commands.h"
#include "cluster/plan/commands/user_commands.h"
#include "cluster/plan/metadata.h"
#include "cluster/plan/settings/cluster_settings.h"
#include "cluster/plan/settings/group_settings.h"

namespace cairn::cluster {

// First command of every cluster. The first node becomes node 1.
struct InitCluster {
  base::Uuid cluster_id;
  base::Uuid node_uuid;
  NodeDescription node;
  ClusterSettings settings;
  int64_t time_ms = 0;

  static constexpr std::string_view kName = "init_cluster";
  Feature Needs() const {
    return settings.security == 0 ? feature::kEveryRelease : feature::kSecurityMode;
  }
  static void Fields(auto& self, auto& v) {
    v("cluster_id", self.cluster_id);
    v("node_uuid", self.node_uuid);
    NodeDescription::Fields(self.node, v);
    v("settings", self.settings);
    v("time_ms", self.time_ms, field::kNotNegative);
  }
  friend bool operator==(const InitCluster&, const InitCluster&) = default;
};

// A data directory asks for its number. Known uuid: its number again, and nothing changes.
// Errors: ALREADY_EXISTS with NODE_NAME_TAKEN; FAILED_PRECONDITION with NODE_REMOVED.
struct RegisterNode {
  base::Uuid uuid;
  NodeDescription node;
  // The proposer knows that this node, which holds the name, does not answer: it is declared dead
  // at once and gives the name up. This is how a wiped node gets in before the grace time is over.
  NodeId replaces;  // 0: none
  int64_t time_ms = 0;

  static constexpr std::string_view kName = "register_node";
  Feature Needs() const { return feature::kEveryRelease; }
  static void Fields(auto& self, auto& v) {
    v("uuid", self.uuid);
    NodeDescription::Fields(self.node, v);
    v("replaces", self.replaces, field::IfSet());
    v("time_ms", self.time_ms, field::kNotNegative);
  }
  friend bool operator==(const RegisterNode&, const RegisterNode&) = default;
};

// Fields that are set replace what is known of the node.
struct UpdateNode {
  NodeId node;
  std::optional<std::string> name;
  std::optional<std::string> rpc_address;
  std::optional<std::string> rack;
  std::optional<std::string> version;
  std::optional<std::string> gossip_address = {};

  static constexpr std::string_view kName = "update_node";
  Feature Needs() const { return feature::kEveryRelease; }
  static void Fields(auto& self, auto& v) {
    v("node", self.node);
    v("name", self.name);
    v("rpc_address", self.rpc_address);
    v("rack", self.rack);
    v("version", self.version);
    v("gossip_address", self.gossip_address);
  }
  friend bool operator==(const UpdateNode&, const UpdateNode&) = default;
};

// To active, draining or dead. Errors: FAILED_PRECONDITION with NODE_REMOVED, also for a fenced
// node that is to be active; ALREADY_EXISTS with NODE_NAME_TAKEN when a dead node comes back and
// its name has a new holder.
struct SetNodeState {
  NodeId node;
  NodeState state = NodeState::kActive;
  int64_t time_ms = 0;

  static constexpr std::string_view kName = "set_node_state";
  Feature Needs() const { return feature::kEveryRelease; }
  static void Fields(auto& self, auto& v) {
    v("node", self.node);
    v("state", self.state);
    v("time_ms", self.time_ms, field::kNotNegative);
  }
  friend bool operator==(const SetNodeState&, const SetNodeState&) = default;
};

// For ever; it is no error when it was removed before. Errors: FAILED_PRECONDITION with NODE_IN_USE
// when it is active, or a partition wants a replica on it.
struct RemoveNode {
  NodeId node;
  int64_t time_ms = 0;

  static constexpr std::string_view kName = "remove_node";
  Feature Needs() const { return feature::kEveryRelease; }
  static void Fields(auto& self, auto& v) {
    v("node", self.node);
    v("time_ms", self.time_ms, field::kNotNegative);
  }
  friend bool operator==(const RemoveNode&, const RemoveNode&) = default;
};

// A stop takes minutes. A longer lease of a node that never stops would only block the others.
inline constexpr int64_t kMaxStopLeaseMs = 3'600'000;

// Gives a node a StopLease, or with a duration of 0 ends it. The controller has checked that the
// node may stop together with `others`. Errors: ABORTED when a further node has a lease by now.
struct LeaseStop {
  NodeId node;
  int64_t duration_ms = 0;
  std::vector<NodeId> others = {};
  int64_t time_ms = 0;

  static constexpr std::string_view kName = "lease_stop";
  Feature Needs() const { return feature::kStopLeases; }
  static void Fields(auto& self, auto& v) {
    v("node", self.node);
    v("duration_ms", self.duration_ms, field::Range(0, kMaxStopLeaseMs));
    v("others", self.others);
    v("time_ms", self.time_ms, field::kNotNegative);
  }
  friend bool operator==(const LeaseStop&, const LeaseStop&) = default;
};

// The replicas of new partitions; see placement.h. If the lists are empty, the controller fills
// them.
using NewReplicas = std::vector<std::vector<NodeId>>;
inline bool IsPlaced(const NewReplicas& partitions) {
  return !partitions.empty() && !partitions[0].empty();
}
namespace field {
inline constexpr JsonRule kNewReplicas = List(broker::kMaxPartitionsPerTopic, "replicas");
inline constexpr JsonRule kFirstNewPartition = Range(1, broker::kMaxPartitionsPerTopic);
}  // namespace field

struct CreateTopic {
  std::string name;
  base::Uuid id;
  int32_t replication_factor = 0;  // 0: automatic
  broker::TopicSettings settings;
  NewReplicas partitions;
  int64_t time_ms = 0;
  // Where the log of each begins; empty: all at 0. Nodes of an older program refuse the others.
  std::vector<Offset> first_offsets = {};
  // As in broker::TopicPast; with restored_from, `id` stands there, too.
  std::string restored_from = {};
  int64_t foreign_producers_end = 0;
  // Of each partition, up to its first offset; empty: nothing was deleted. Nodes of an older
  // program refuse others.
  std::vector<Offset> deleted_before = {};
  // As in broker::TopicPast.
  std::vector<broker::PartitionGap> gaps = {};
  std::vector<Offset> restored_ends = {};

  static constexpr std::string_view kName = "create_topic";
  Feature Needs() const;
  static void Fields(auto& self, auto& v) {
    v("name", self.name);
    v("id", self.id);
    v("replication_factor", self.replication_factor);
    v("settings", self.settings);
    v("partitions", self);  // with first_offsets and deleted_before; see codec_parts.h
    v("time_ms", self.time_ms, field::kNotNegative);
    v("restored_from", self.restored_from, field::IfSet());
    v("foreign_producers_end", self.foreign_producers_end,
      field::Range(0, kMaxForeignProducers).IfSet());
    v("gaps", self.gaps, field::List(broker::kMaxPartitionsPerTopic * kMaxRecordedGaps).IfSet());
    v("restored_ends", self.restored_ends,
      field::List(broker::kMaxPartitionsPerTopic, "offset").IfSet());
  }
  friend bool operator==(const CreateTopic&, const CreateTopic&) = default;
};

struct AlterTopic {
  std::string name;
  broker::TopicSettingsChange settings;
  std::optional<int32_t> replication_factor;
  // As in AddPartitions; 0 and empty: none are added.
  int32_t first_new_partition = 0;
  NewReplicas new_partitions = {};

  static constexpr std::string_view kName = "alter_topic";
  Feature Needs() const;
  static void Fields(auto& self, auto& v) {
    v("name", self.name);
    v("settings", self.settings);
    v("replication_factor", self.replication_factor);
    v("first", self.first_new_partition, field::kFirstNewPartition.IfSet());
    v("partitions", self.new_partitions, field::kNewReplicas.IfSet());
  }
  friend bool operator==(const AlterTopic&, const AlterTopic&) = default;
};

// More partitions of a topic that exists, from `first` on, empty. Nodes of an older program do not
// know it. Errors: ABORTED when the topic has another number of partitions by now.
struct AddPartitions {
  std::string name;
  int32_t first = 0;
  NewReplicas partitions;

  static constexpr std::string_view kName = "add_partitions";
  Feature Needs() const { return feature::kAddPartitions; }
  static void Fields(auto& self, auto& v) {
    v("name", self.name);
    v("first", self.first, field::kFirstNewPartition);
    v("partitions", self.partitions, field::kNewReplicas);
  }
  friend bool operator==(const AddPartitions&, const AddPartitions&) = default;
};

// As many as the largest topic has: it bounds a record of the controller's log.
inline constexpr size_t kMaxDeletionsAtOnce = broker::kMaxPartitionsPerTopic;

// Nobody may read the records before these offsets any more, and every replica removes them. An
// offset at or before the one that is set changes nothing; so does a topic that was deleted
// meanwhile, which has no records. Whoever proposes it has seen that the records are committed.
// Nodes of an older program do not know it. Errors: NOT_FOUND with UNKNOWN_PARTITION.
struct DeleteRecords {
  struct Place {
    TopicNumber topic;
    PartitionId partition;
    Offset before;

    static void Fields(auto& self, auto& v) {
      v("topic", self.topic);
      v("partition", self.partition);
      v("deleted_before", self.before, field::IfSet());
    }
    friend bool operator==(const Place&, const Place&) = default;
  };
  std::vector<Place> places;

  static constexpr std::string_view kName = "delete_records";
  Feature Needs() const { return feature::kDeleteRecords; }
  static void Fields(auto& self, auto& v) {
    v("partitions", self.places, field::List(kMaxDeletionsAtOnce));
  }
  friend bool operator==(const DeleteRecords&, const DeleteRecords&) = default;
};

struct DeleteTopic {
  std::string name;

  static constexpr std::string_view kName = "delete_topic";
  Feature Needs() const { return feature::kEveryRelease; }
  static void Fields(auto& self, auto& v) { v("name", self.name); }
  friend bool operator==(const DeleteTopic&, const DeleteTopic&) = default;
};

// Where the replicas of a partition should be, preferred leader first.
struct SetReplicas {
  TopicNumber topic;
  PartitionId partition;
  std::vector<NodeId> replicas;

  static constexpr std::string_view kName = "set_replicas";
  Feature Needs() const { return feature::kEveryRelease; }
  static void Fields(auto& self, auto& v) {
    v("topic", self.topic);
    v("partition", self.partition);
    v("replicas", self.replicas);
  }
  friend bool operator==(const SetReplicas&, const SetReplicas&) = default;
};

// Takes `count` producer ids that nobody had before.
struct AllocateProducerIds {
  int64_t count = 1;

  static constexpr std::string_view kName = "allocate_producer_ids";
  Feature Needs() const { return feature::kEveryRelease; }
  static void Fields(auto& self, auto& v) { v("count", self.count); }
  friend bool operator==(const AllocateProducerIds&, const AllocateProducerIds&) = default;
};
// A block this large lasts a node for long and wastes nothing that matters of 2^63.
inline constexpr int64_t kMaxProducerIdBlock = 1'000'000;
// The limit in a cluster with a producer base, which also skips IDs with this command.
inline constexpr int64_t kMaxProducerIdSkip = int64_t{1} << 28;

// Whoever proposes it has seen that the texts are a model and a policy of it; here they are texts.
// Errors: ABORTED when another version than the expected one is set.
struct SetAccessPolicy {
  std::string model;
  std::string policy;
  std::optional<uint64_t> expected_version;
  int64_t time_ms = 0;

  static constexpr std::string_view kName = "set_access_policy";
  Feature Needs() const { return feature::kEveryRelease; }
  static void Fields(auto& self, auto& v) {
    v("model", self.model);
    v("policy", self.policy);
    v("expected_version", self.expected_version);
    v("time_ms", self.time_ms, field::kNotNegative);
  }
  friend bool operator==(const SetAccessPolicy&, const SetAccessPolicy&) = default;
};

// Records are about to be removed from disks because the archive in this store has them. Proposed
// only then: nodes of an older program do not know it.
struct NameArchive {
  base::Uuid store;

  static constexpr std::string_view kName = "name_archive";
  Feature Needs() const { return feature::kEveryRelease; }
  static void Fields(auto& self, auto& v) { v("store", self.store); }
  friend bool operator==(const NameArchive&, const NameArchive&) = default;
};

// Raises Metadata::feature_level. Errors: FAILED_PRECONDITION with MIXED_VERSIONS when a member
// runs an older version.
struct SetFeatureLevel {
  int32_t level = 0;

  static constexpr std::string_view kName = "set_feature_level";
  Feature Needs() const { return feature::kFeatureLevels; }
  static void Fields(auto& self, auto& v) { v("feature_level", self.level, field::kFeatureLevel); }
  friend bool operator==(const SetFeatureLevel&, const SetFeatureLevel&) = default;
};

// Records that a partition's committed log has no record in these offsets. A topic that was deleted
// meanwhile changes nothing. Errors: NOT_FOUND with UNKNOWN_PARTITION.
struct RecordGap {
  TopicNumber topic;
  PartitionId partition;
  int64_t first = 0;
  int64_t end = 0;

  static constexpr std::string_view kName = "record_gap";
  Feature Needs() const { return feature::kRecordedGaps; }
  static void Fields(auto& self, auto& v) {
    v("topic", self.topic);
    v("partition", self.partition);
    v("first", self.first, field::kNotNegative);
    v("end", self.end, field::kPositive);
  }
  friend bool operator==(const RecordGap&, const RecordGap&) = default;
};

// Stores the cluster's identity, unless it has one. Errors: as ValidateClusterIdentity.
struct SetClusterIdentity {
  std::string identity;

  static constexpr std::string_view kName = "set_cluster_identity";
  Feature Needs() const { return feature::kClusterIdentity; }
  static void Fields(auto& self, auto& v) { v("identity", self.identity); }
  friend bool operator==(const SetClusterIdentity&, const SetClusterIdentity&) = default;
};

// Producer IDs continue at `base`, or at the next unused ID if that is higher. Only the first such
// command has an effect.
struct SetProducerBase {
  int64_t base = 1;

  static constexpr std::string_view kName = "set_producer_base";
  Feature Needs() const { return feature::kProducerBase; }
  static void Fields(auto& self, auto& v) {
    v("base", self.base, field::Range(1, kMaxForeignProducers));
  }
  friend bool operator==(const SetProducerBase&, const SetProducerBase&) = default;
};

// Raises PartitionInfo::archived_end. A topic that was deleted meanwhile changes nothing. Errors:
// NOT_FOUND with UNKNOWN_PARTITION.
struct RecordArchivedEnds {
  static constexpr size_t kMaxPlaces = 1'000;
  struct Place {
    TopicNumber topic;
    PartitionId partition;
    Offset end;

    static void Fields(auto& self, auto& v) {
      v("topic", self.topic);
      v("partition", self.partition);
      v("end", self.end);
    }
    friend bool operator==(const Place&, const Place&) = default;
  };
  std::vector<Place> places;

  static constexpr std::string_view kName = "record_archived_ends";
  Feature Needs() const { return feature::kArchivedEnds; }
  static void Fields(auto& self, auto& v) { v("partitions", self.places, field::List(kMaxPlaces)); }
  friend bool operator==(const RecordArchivedEnds&, const RecordArchivedEnds&) = default;
};

using Command =
    std::variant<InitCluster, RegisterNode, UpdateNode, SetNodeState, RemoveNode, CreateTopic,
                 AlterTopic, DeleteTopic, SetReplicas, AllocateProducerIds, ChangeSettings,
                 SetAccessPolicy, NameArchive, AddPartitions, DeleteRecords, SetUser, DeleteUser,
                 SetFeatureLevel, Reassign, ConfigureNode, ChangeAcls, SetQuota, ConfigureGroup,
                 Unpin, RecordVoters, RecoverPartitions, LeaseStop, RetireRecoveries, RecordGap,
                 SetClusterIdentity, SetProducerBase, RecordArchivedEnds, ReportSecurity>;

inline bool AddsPartitions(const Command& command) {
  const auto* const alter = std::get_if<AlterTopic>(&command);
  return std::holds_alternative<CreateTopic>(command) ||
         std::holds_alternative<AddPartitions>(command) ||
         (alter != nullptr && !alter->new_partitions.empty());
}

// "register_node": the word that names the kind of a command, in JSON and in logs.
std::string_view NameOf(const Command& command);

// As JSON text in one line, and back. Errors of Decode: UNIMPLEMENTED with the name of a command,
// field or value that this program does not know: it must stop applying rather than skip, or it
// would diverge. INVALID_ARGUMENT naming the wrong field.
std::string Encode(const Command& command);
absl::StatusOr<Command> DecodeCommand(std::string_view text);

// Half of the largest entry of a log, and of the largest call between nodes.
inline constexpr size_t kMaxCommandBytes = 32 << 20;
// As Encode. Errors: INVALID_ARGUMENT beyond kMaxCommandBytes, and for a command that cannot be
// decoded, which would stay in the log and stop every node there.
absl::StatusOr<std::string> EncodeForLog(const Command& command);
// The error of EncodeForLog for an error of DecodeCommand.
absl::Status ImpossibleCommand(const absl::Status& undecodable);

// What the proposer is told. Fields that do not concern the command are 0.
struct CommandResult {
  NodeId node;                  // InitCluster, RegisterNode
  TopicNumber topic;            // CreateTopic, AlterTopic, AddPartitions, DeleteTopic
  int64_t producer_ids = 0;     // AllocateProducerIds: the first of them
  uint64_t policy_version = 0;  // SetAccessPolicy

  friend bool operator==(const CommandResult&, const CommandResult&) = default;
};

// Applies `command`, or leaves the metadata as it is and says why. Total and deterministic: the
// same on every node. An error is an answer to the proposer, not a fault of the state machine.
// Errors are those of broker::Broker where it has the same function, and those named above.
absl::StatusOr<CommandResult> Apply(Metadata& metadata, const Command& command);

}  // namespace cairn::cluster
