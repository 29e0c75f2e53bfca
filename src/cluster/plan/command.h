// The commands of the controller's state machine, and what they do.
//
// The controller (the leader of group 0) proposes them, one per record; every node applies them in
// the order of the log. Whether and how a command is applied depends on the metadata and the
// command alone: no clock, no randomness, no view of who is alive. What needs those (placement,
// uuids, time) is decided by the proposer and stands in the command.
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
#include "cluster/plan/balance_commands.h"
#include "cluster/plan/metadata.h"
#include "cluster/plan/tenant_commands.h"
#include "cluster/plan/user_commands.h"

namespace cairn::cluster {

// First command of every cluster. The first node becomes node 1.
struct InitCluster {
  base::Uuid cluster_id;
  base::Uuid node_uuid;
  NodeDescription node;
  ClusterSettings settings;
  int64_t time_ms = 0;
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
  friend bool operator==(const UpdateNode&, const UpdateNode&) = default;
};

// To active, draining or dead. Errors: FAILED_PRECONDITION with NODE_REMOVED; ALREADY_EXISTS with
// NODE_NAME_TAKEN when a dead node comes back and its name has a new holder.
struct SetNodeState {
  NodeId node;
  NodeState state = NodeState::kActive;
  int64_t time_ms = 0;
  friend bool operator==(const SetNodeState&, const SetNodeState&) = default;
};

// For ever; it is no error when it was removed before. Errors: FAILED_PRECONDITION with NODE_IN_USE
// when it is active, or a partition wants a replica on it.
struct RemoveNode {
  NodeId node;
  int64_t time_ms = 0;
  friend bool operator==(const RemoveNode&, const RemoveNode&) = default;
};

// The replicas of new partitions; see placement.h. If the lists are empty, the controller fills
// them.
using NewReplicas = std::vector<std::vector<NodeId>>;
inline bool IsPlaced(const NewReplicas& partitions) {
  return !partitions.empty() && !partitions[0].empty();
}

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
  friend bool operator==(const CreateTopic&, const CreateTopic&) = default;
};

struct AlterTopic {
  std::string name;
  broker::TopicSettingsChange settings;
  std::optional<int32_t> replication_factor;
  // As in AddPartitions; 0 and empty: none are added.
  int32_t first_new_partition = 0;
  NewReplicas new_partitions = {};
  friend bool operator==(const AlterTopic&, const AlterTopic&) = default;
};

// More partitions of a topic that exists, from `first` on, empty. Nodes of an older program do not
// know it. Errors: ABORTED when the topic has another number of partitions by now.
struct AddPartitions {
  std::string name;
  int32_t first = 0;
  NewReplicas partitions;
  friend bool operator==(const AddPartitions&, const AddPartitions&) = default;
};

// Nobody may read the records before these offsets any more, and every replica removes them. An
// offset at or before the one that is set changes nothing; so does a topic that was deleted
// meanwhile, which has no records. Whoever proposes it has seen that the records are committed.
// Nodes of an older program do not know it. Errors: NOT_FOUND with UNKNOWN_PARTITION.
struct DeleteRecords {
  struct Place {
    TopicNumber topic;
    PartitionId partition;
    Offset before;
    friend bool operator==(const Place&, const Place&) = default;
  };
  std::vector<Place> places;
  friend bool operator==(const DeleteRecords&, const DeleteRecords&) = default;
};
// As many as the largest topic has: it bounds a record of the controller's log.
inline constexpr size_t kMaxDeletionsAtOnce = broker::kMaxPartitionsPerTopic;

struct DeleteTopic {
  std::string name;
  friend bool operator==(const DeleteTopic&, const DeleteTopic&) = default;
};

// Where the replicas of a partition should be, preferred leader first.
struct SetReplicas {
  TopicNumber topic;
  PartitionId partition;
  std::vector<NodeId> replicas;
  friend bool operator==(const SetReplicas&, const SetReplicas&) = default;
};

// Takes `count` producer ids that nobody had before.
struct AllocateProducerIds {
  int64_t count = 1;
  friend bool operator==(const AllocateProducerIds&, const AllocateProducerIds&) = default;
};
// A block this large lasts a node for long and wastes nothing that matters of 2^63.
inline constexpr int64_t kMaxProducerIdBlock = 1'000'000;

struct ChangeSettings {
  std::optional<int32_t> default_replication_factor;
  std::optional<int64_t> grace_ms;
  std::optional<int32_t> controller_voters;
  std::optional<int32_t> copy_rate_mib = {};
  std::optional<int32_t> disk_high_percent = {};
  std::optional<bool> balance_paused = {};  // false also ends the hold of a Reassign
  friend bool operator==(const ChangeSettings&, const ChangeSettings&) = default;
};

// Whoever proposes it has seen that the texts are a model and a policy of it; here they are texts.
// Errors: ABORTED when another version than the expected one is set.
struct SetAccessPolicy {
  std::string model;
  std::string policy;
  std::optional<uint64_t> expected_version;
  int64_t time_ms = 0;
  friend bool operator==(const SetAccessPolicy&, const SetAccessPolicy&) = default;
};

// Records are about to be removed from disks because the archive in this store has them. Proposed
// only then: nodes of an older program do not know it.
struct NameArchive {
  base::Uuid store;
  friend bool operator==(const NameArchive&, const NameArchive&) = default;
};

// Raises Metadata::feature_level. Errors: FAILED_PRECONDITION with MIXED_VERSIONS when a member
// runs an older version.
struct SetFeatureLevel {
  int32_t level = 0;
  friend bool operator==(const SetFeatureLevel&, const SetFeatureLevel&) = default;
};

using Command =
    std::variant<InitCluster, RegisterNode, UpdateNode, SetNodeState, RemoveNode, CreateTopic,
                 AlterTopic, DeleteTopic, SetReplicas, AllocateProducerIds, ChangeSettings,
                 SetAccessPolicy, NameArchive, AddPartitions, DeleteRecords, SetUser, DeleteUser,
                 SetFeatureLevel, Reassign, ConfigureNode, ChangeAcls, SetQuota>;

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
