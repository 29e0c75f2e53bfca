// Topics: makes, changes, describes and deletes topics for clients, and gives out producer ids.
//
// Thread-safe. Functions without a comment are those of broker::Broker.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "cluster/node/commands.h"
#include "cluster/node/node_core.h"

namespace cairn::cluster {

class Topics {
 public:
  using TopicCallback = broker::Broker::TopicCallback;
  using DoneCallback = broker::Broker::DoneCallback;
  using ProducerIdCallback = broker::Broker::ProducerIdCallback;

  Topics(NodeCore& core, Commands& commands) : core_(core), commands_(commands) {}

  void CreateTopic(std::string name, int32_t partition_count, int32_t replication_factor,
                   broker::TopicSettingsChange settings, TopicCallback done);
  void RestoreTopic(std::string name, broker::TopicPast past, int32_t replication_factor,
                    broker::TopicSettingsChange settings, TopicCallback done);
  // Like CreateTopic, with each partition's replicas on the given nodes, the preferred leader
  // first. Errors: also INVALID_ARGUMENT when the lists differ in length or name a node twice.
  void CreateTopicOn(std::string name, std::vector<std::vector<NodeId>> replicas,
                     broker::TopicSettingsChange settings, TopicCallback done);
  // Adds empty partitions until the topic has `count`. `replicas` places the new partitions as in
  // CreateTopicOn; if it is empty, the cluster chooses. `done` gets OK when they have leaders.
  // Errors: INVALID_ARGUMENT unless `count` is larger than the present count; FAILED_PRECONDITION
  // with MIXED_VERSIONS.
  void AddPartitions(std::string name, int32_t count, std::vector<std::vector<NodeId>> replicas,
                     TopicCallback done);
  // Hides the records before these offsets from readers, in all these partitions or in none. The
  // caller has checked that the records are committed. `done` runs on any thread, once this node no
  // longer serves them. Errors: INVALID_ARGUMENT for more than kMaxDeletionsAtOnce;
  // FAILED_PRECONDITION with MIXED_VERSIONS.
  void DeleteRecords(std::vector<cluster::DeleteRecords::Place> places, DoneCallback done);
  void DeleteTopic(std::string name, DoneCallback done);
  void AlterTopic(std::string name, broker::TopicSettingsChange settings,
                  std::optional<int32_t> replication_factor, TopicCallback done);
  absl::StatusOr<broker::TopicInfo> DescribeTopic(std::string_view name) const;
  std::vector<broker::TopicInfo> ListTopics() const;
  // The Raft group of a partition. Errors: as broker::Broker::FindPartition.
  absl::StatusOr<GroupId> FindGroup(std::string_view name, PartitionId partition) const;
  // Runs `done` at once, except on a starting node. There it waits until the topic's local
  // partitions are open and have leaders, at most 5 s from the start.
  void AfterStart(std::string topic, absl::AnyInvocable<void()> done);
  void AllocateProducerId(ProducerIdCallback done);

 private:
  void MakeTopic(cluster::CreateTopic command, broker::TopicSettingsChange settings,
                 TopicCallback done);
  // Runs `done` on the controller's loop when the arranger follows the present metadata.
  void AfterArranging(absl::AnyInvocable<void()> done) { core_.loop().Post(std::move(done)); }
  // Calls `done` once every partition of the topic has a leader, or after the timeout.
  void WhenServed(std::string topic, int64_t timeout_ns, absl::AnyInvocable<void()> done);
  bool IsServed(GroupId group, const std::vector<NodeId>& replicas) const;
  std::optional<int64_t> TakeProducerId();  // from the reserved block

  NodeCore& core_;
  Commands& commands_;
  base::Mutex producer_ids_mutex_;
  int64_t next_producer_id_ CAIRN_GUARDED_BY(producer_ids_mutex_) = 0;
  int64_t end_producer_id_ CAIRN_GUARDED_BY(producer_ids_mutex_) = 0;
};

}  // namespace cairn::cluster
