// Topics: makes, changes, describes and deletes topics for clients.
//
// Thread-safe. Functions without a comment are those of broker::Broker. Changes also have the
// errors of Commands::Run. In a dry run, a callback gets the topic as it would be.
#pragma once

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "cluster/node/commands.h"
#include "cluster/node/node_core.h"
#include "cluster/node/topic_change.h"

namespace cairn::cluster {

class Topics {
 public:
  using TopicCallback = broker::Broker::TopicCallback;
  using DoneCallback = broker::Broker::DoneCallback;

  Topics(NodeCore& core, Commands& commands) : core_(core), commands_(commands) {}

  void CreateTopic(std::string name, int32_t partition_count, int32_t replication_factor,
                   broker::TopicSettingsChange settings, const CommitOptions& options,
                   TopicCallback done);
  void RestoreTopic(std::string name, broker::TopicPast past, int32_t replication_factor,
                    broker::TopicSettingsChange settings, const CommitOptions& options,
                    TopicCallback done);
  // Like CreateTopic, with each partition's replicas on the given nodes, the preferred leader
  // first. Errors: also INVALID_ARGUMENT when the lists differ in length or name a node twice.
  void CreateTopicOn(std::string name, NewReplicas replicas, broker::TopicSettingsChange settings,
                     const CommitOptions& options, TopicCallback done);
  // Adds empty partitions until the topic has `count`. `replicas` places the new partitions as in
  // CreateTopicOn; if it is empty, the cluster chooses. `done` gets OK when they have leaders.
  // Errors: INVALID_ARGUMENT unless `count` is larger than the present count; FAILED_PRECONDITION
  // with MIXED_VERSIONS.
  void AddPartitions(std::string name, int32_t count, NewReplicas replicas,
                     const CommitOptions& options, TopicCallback done);
  // Hides the records before these offsets from readers, in all these partitions or in none. The
  // caller has checked that the records are committed. `done` runs on any thread, once this node no
  // longer serves them. Errors: INVALID_ARGUMENT for more than kMaxDeletionsAtOnce;
  // FAILED_PRECONDITION with MIXED_VERSIONS.
  void DeleteRecords(std::vector<cluster::DeleteRecords::Place> places,
                     const CommitOptions& options, DoneCallback done);
  void DeleteTopic(std::string name, const CommitOptions& options, DoneCallback done);
  // Only Node::AlterTopic calls it, after the checks that involve the archive. Errors: also those
  // of AddPartitions.
  void AlterTopic(std::string name, TopicChange change, const CommitOptions& options,
                  TopicCallback done);

  // The same changes with the default options.
  void AddPartitions(std::string name, int32_t count, NewReplicas replicas, TopicCallback done) {
    AddPartitions(std::move(name), count, std::move(replicas), {}, std::move(done));
  }
  void DeleteRecords(std::vector<cluster::DeleteRecords::Place> places, DoneCallback done) {
    DeleteRecords(std::move(places), {}, std::move(done));
  }

  absl::StatusOr<broker::TopicInfo> DescribeTopic(std::string_view name) const;
  std::vector<broker::TopicInfo> ListTopics() const;
  // The Raft group of a partition. Errors: as broker::Broker::FindPartition.
  absl::StatusOr<GroupId> FindGroup(std::string_view name, PartitionId partition) const;
  // Runs `done` at once, except on a starting node. There it waits until the topic's local
  // partitions are open and have leaders, at most 5 s from the start.
  void AfterStart(std::string topic, absl::AnyInvocable<void()> done);

 private:
  void MakeTopic(cluster::CreateTopic command, broker::TopicSettingsChange settings,
                 const CommitOptions& options, TopicCallback done);
  // The command that gives the topic `count` partitions. Errors: as AddPartitions.
  absl::StatusOr<cluster::AddPartitions> PlanGrowth(const std::string& name, int32_t count,
                                                    NewReplicas replicas) const;
  // Runs the command, and answers with the topic `name`.
  void ChangeTopic(std::string name, Command command, const CommitOptions& options,
                   TopicCallback done);
  // Runs the command, and answers when this node's replicas follow it.
  void RunAndArrange(Command command, const CommitOptions& options, DoneCallback done);
  // Runs `done` on the controller's loop when the arranger follows the present metadata.
  void AfterArranging(absl::AnyInvocable<void()> done) { core_.loop().Post(std::move(done)); }
  // Calls `done` once every partition of the topic has a leader, or after the timeout.
  void WhenServed(std::string topic, int64_t timeout_ns, absl::AnyInvocable<void()> done);
  bool IsServed(GroupId group, const std::vector<NodeId>& replicas) const;

  NodeCore& core_;
  Commands& commands_;
};

}  // namespace cairn::cluster
