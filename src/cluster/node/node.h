// Node: one broker of a cluster. It starts and stops the components below the RPC layer
// (../README.md lists them), and passes the calls of broker::Broker on to them.
//
// A node with an empty data directory and no address to join founds a cluster of one, unless a
// cluster that knows its address calls. A node with addresses to join asks there until it is let
// in. Afterwards it knows the other nodes from the metadata. The data directory holds the node's
// identity; the address may change.
//
// Threads: all public functions except Accept are thread-safe.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "broker/broker.h"
#include "cluster/node/commands.h"
#include "cluster/node/mirror_lags.h"
#include "cluster/node/node_core.h"
#include "cluster/node/partition_routes.h"
#include "cluster/node/producer_id_block.h"
#include "cluster/node/tenants.h"
#include "cluster/node/topics.h"
#include "cluster/plan/health/partition_totals.h"

namespace cairn::cluster {

class ArchiveReferences;
class ClockService;
class CompactionMarks;
class HealthCheck;
class Joining;
class Leadership;
class LossAcceptance;
class PeerHandler;
class Reassignments;
class RepairService;
class Reports;
class Retention;
class Scrubber;
class ShortageReporter;
class Registration;
class Verifier;

class Node final : public broker::Broker {
 public:
  using Dependencies = NodeDependencies;

  // Opens (or creates) the data directory, recovers every replica on it, and joins the cluster.
  // Blocks for the disk, but waits for no other node. A damaged replica does not keep the others
  // from opening. Errors: FAILED_PRECONDITION when another process uses the directory, it holds
  // foreign files, or belongs to a node of another cluster; UNIMPLEMENTED for an unknown format
  // version; PERMISSION_DENIED; DATA_LOSS when the local metadata is damaged.
  static absl::StatusOr<std::unique_ptr<Node>> Open(Dependencies dependencies, NodeOptions options);
  // The two halves of Open, for callers that cannot block. If Start fails, the caller must call
  // Stop or discard the executors' tasks.
  static std::unique_ptr<Node> New(Dependencies dependencies, NodeOptions options);
  absl::Status Start();
  ~Node() override;

  void Stop() override;
  // Announces the stop to the other nodes, hands leadership over where possible, and waits briefly
  // for that, so that no client waits for an election. Blocking. Stop repeats it for the groups
  // that the node leads by then. Changes of the metadata no longer wait for a controller
  // afterwards.
  void HandOver();

  // Takes a connection from a peer. Runs on the network's executor.
  void Accept(std::unique_ptr<env::Connection> connection, std::string received) {
    core_.transport->Accept(std::move(connection), std::move(received));
  }

  // ---- components ----
  Commands& commands() { return commands_; }
  Peers& peers() { return core_.peers; }
  MetadataGate& gate() const { return *core_.gate; }
  Topics& topics() { return topics_; }
  Reports& reports() { return *reports_; }
  Leadership& leadership() { return *leadership_; }
  Reassignments& reassignments() { return *reassignments_; }
  Registration& registration() { return *registration_; }
  Tenants& tenants() { return tenants_; }
  MirrorLags& mirror_lags() { return mirror_lags_; }
  const MirrorLags& mirror_lags() const { return mirror_lags_; }
  const std::shared_ptr<telemetry::DutyTable>& duties() const { return core_.duties; }
  Retention& retention() { return *retention_; }
  Verifier& verifier() { return *verifier_; }
  ClockService& clock_service() { return *clock_service_; }
  LossAcceptance& loss_acceptance() { return *loss_acceptance_; }
  const HealthCheck& health() const { return *health_; }
  broker::ReplicaHost& host() { return *core_.host; }
  base::MemoryPool& response_memory() const { return *core_.response_memory; }
  const base::MemoryPool& forwarded_memory() const { return *core_.forwarded_memory; }
  // Requires NodeDependencies::membership.
  GossipMembership& membership() const { return *core_.dependencies.membership; }
  // The corrected clock that all parts of this node use.
  env::Clock& clock() { return core_.clock; }
  bool AwaitsClockJudgement() const { return core_.clock.AwaitsJudgement(); }
  // Null before the node is a member.
  std::shared_ptr<consensus::RaftReplica> controller_replica() const {
    return core_.controller->shared_replica();
  }
  Term controller_term() const;  // 0 before that

  // ---- broker::Broker ----
  void CreateTopic(std::string name, int32_t partition_count, int32_t replication_factor,
                   broker::TopicSettingsChange settings, TopicCallback done) override {
    topics_.CreateTopic(std::move(name), partition_count, replication_factor, std::move(settings),
                        {}, std::move(done));
  }
  void RestoreTopic(std::string name, broker::TopicPast past, int32_t replication_factor,
                    broker::TopicSettingsChange settings, TopicCallback done) override {
    topics_.RestoreTopic(std::move(name), std::move(past), replication_factor, std::move(settings),
                         {}, std::move(done));
  }
  void DeleteTopic(std::string name, DoneCallback done) override {
    topics_.DeleteTopic(std::move(name), {}, std::move(done));
  }
  void AlterTopic(std::string name, broker::TopicSettingsChange settings,
                  std::optional<int32_t> replication_factor, TopicCallback done) override {
    AlterTopic(std::move(name), {std::move(settings), replication_factor}, CommitOptions(),
               std::move(done));
  }
  // Validates the whole change, and commits it as one command. Errors: as Topics::AlterTopic;
  // INVALID_ARGUMENT when records that are only in the archive rule out the settings.
  void AlterTopic(std::string name, TopicChange change, const CommitOptions& options,
                  TopicCallback done);
  absl::StatusOr<broker::TopicInfo> DescribeTopic(std::string_view name) const override {
    return topics_.DescribeTopic(name);
  }
  std::vector<broker::TopicInfo> ListTopics() const override { return topics_.ListTopics(); }
  absl::StatusOr<std::shared_ptr<broker::Partition>> FindPartition(
      std::string_view topic, PartitionId partition) const override {
    return FindPartition(topic, partition, ReadsFrom::kAnyReplica);
  }
  absl::StatusOr<std::shared_ptr<broker::Partition>> FindPartition(
      std::string_view topic, PartitionId partition, broker::Isolation isolation) const override {
    return FindPartition(topic, partition, ReadsFrom::kAnyReplica, isolation);
  }
  absl::StatusOr<std::shared_ptr<broker::Partition>> FindPartition(
      std::string_view topic, PartitionId partition, ReadsFrom reads,
      broker::Isolation isolation = broker::Isolation::kUncommitted) const;
  // Requires a partition that the metadata has, or had.
  std::shared_ptr<broker::Partition> OpenPartition(GroupId group) const {
    return routes_.Open(metadata()->metadata.GroupText(group), group, ReadsFrom::kAnyReplica,
                        broker::Isolation::kUncommitted);
  }
  void AllocateProducerId(ProducerIdCallback done) override {
    producer_ids_.Allocate(std::move(done));
  }
  broker::BrokerStats stats() const override { return core_.host->stats(); }
  // As Controller::view and Controller::own_view.
  std::shared_ptr<const MetadataView> metadata() const { return core_.metadata(); }
  std::shared_ptr<const MetadataView> own_metadata() const { return core_.controller->own_view(); }

  // ---- state; NodeCore explains the functions of the same name ----
  NodeId id() const { return core_.id(); }
  const base::Uuid& run() const { return core_.run; }
  // Nil until the node is a member. Available before the metadata.
  base::Uuid cluster_id() const { return core_.cluster_id(); }
  bool ended() const { return core_.ended; }
  // It has ended only to start again as the same member.
  bool restarts() const { return core_.restarts; }
  // 0 for an unknown topic.
  int32_t PartitionCountOf(std::string_view name) const {
    const auto view = metadata();
    const Topic* const topic = view->metadata.FindTopic(name);
    return topic == nullptr ? 0 : static_cast<int32_t>(topic->partitions.size());
  }
  NodeId LeaderOf(GroupId group) const { return core_.LeaderOf(group); }
  GroupLeadership LeadershipOf(GroupId group) const { return core_.LeadershipOf(group); }
  std::string AddressOf(NodeId node) const { return core_.AddressOf(node); }
  // Whether the other node answers this one or one of its peers.
  bool Answers(NodeId node) const { return core_.answering.Has(node); }
  // Whether it has done so within AnsweringNodes::kRecentlyLostMs.
  bool AnsweredRecently(NodeId node) const { return core_.answering.HadRecently(node); }
  // Whether the other node answers this one itself, even while this node hears no majority.
  bool Hears(NodeId node) const { return core_.answering.Hears(node); }
  // True while too many of the controller's voters are silent for it to be elected.
  bool LacksMajority() const { return !core_.answering.missing_voters().empty(); }
  // The replicas of the partition that `leader` reports as out of sync, including standbys.
  std::vector<NodeId> LaggingReplicas(GroupId group, NodeId leader) const {
    return core_.lags.Find(group, leader, core_.NowMs());
  }
  // True if the node can serve without other nodes: it is the only voter of the controller's Raft
  // group, or waits to found a cluster. Waits for the loop.
  bool StandsAlone() const;
  // The status of the local replica of the controller's Raft group. Waits for the loop.
  consensus::ReplicaStatus ControllerStatus() const;
  // The controller's totals; all 0 on other nodes. Waits for the loop.
  PartitionTotals CountPartitions() const;
  const broker::BrokerOptions& broker_options() const { return core_.options.broker; }
  DiskState disk() const { return core_.disk_watch->state(); }
  bool IsLowOnSpace() const { return core_.IsLowOnSpace(); }
  // Free space on the data directory's disk. Blocking. Errors: those of the FileSystem.
  absl::StatusOr<uint64_t> FreeDiskBytes() const {
    return core_.dependencies.fs->FreeBytes(core_.options.broker.data_dir);
  }
  // The space in use on that disk, by anybody. As FreeDiskBytes.
  absl::StatusOr<uint64_t> UsedDiskBytes() const {
    return core_.dependencies.fs->UsedBytes(core_.options.broker.data_dir);
  }
  const CompactionCounters& compaction() const { return compaction_counters_; }
  consensus::PeerCounters peer_counters() const { return core_.transport->counters(); }

  // Makes the supervisor check the cluster soon. Repeated calls are cheap.
  void Wake() { core_.Wake(); }
  void SetArchiveReads(std::shared_ptr<ArchiveReads> reads) {
    core_.SetArchiveReads(std::move(reads));
  }
  std::shared_ptr<ArchiveReads> archive_reads() const { return core_.archive_reads(); }
  // As Peers::CallOrRelay. Errors: also UNAVAILABLE with SHUTTING_DOWN.
  template <typename Method>
  void CallPeer(NodeId node, typename Method::Request request, PeerDone<Method> done,
                int64_t timeout_ns) {
    if (absl::Status status = core_.CheckRunning(); !status.ok()) return done(std::move(status));
    core_.peers.CallOrRelay<Method>(node, std::move(request), std::move(done), timeout_ns);
  }

 private:
  Node(Dependencies dependencies, NodeOptions options);

  absl::Status BeginRun();
  absl::Status LoadReplicas();
  void StartTransport(consensus::PeerIdentity identity);
  absl::Status StartMember(NodeId first_voter);
  void RunMember(std::unique_ptr<log::Log> log, consensus::CoreState state);
  void MakeCompactor();
  void StopGossip();
  void OnMetadata(const std::shared_ptr<const MetadataView>& view);  // on the controller's loop
  void PublishAccessRules(const Metadata& metadata) const;
  // Keeps the releases that lack these features from opening the data directory.
  void RequireFeaturesOf(const Metadata& metadata);
  void Require(std::string_view requirement, std::atomic<bool>& is_required);
  void OnGroupClosed(GroupId group, const absl::Status& why);
  // As Arranger::Dependencies::producers_before.
  void FindProducersBefore(const broker::ReplicaSpec& spec,
                           absl::AnyInvocable<void(absl::StatusOr<std::string>)> done);

  NodeCore core_;
  Commands commands_{core_};
  Topics topics_{core_, commands_};
  ProducerIdBlock producer_ids_{core_};
  mutable PartitionRoutes routes_{core_};
  const std::unique_ptr<Leadership> leadership_;
  const std::unique_ptr<Reassignments> reassignments_;
  const std::unique_ptr<HealthCheck> health_;
  const std::unique_ptr<Registration> registration_;
  const std::unique_ptr<Joining> joining_;
  const std::unique_ptr<PeerHandler> peer_handler_;
  Tenants tenants_{core_, commands_};
  MirrorLags mirror_lags_{core_.clock};
  const std::unique_ptr<ShortageReporter> shortage_reporter_;
  const std::unique_ptr<Reports> reports_;
  const std::unique_ptr<ClockService> clock_service_;
  const std::unique_ptr<LossAcceptance> loss_acceptance_;
  const std::unique_ptr<RepairService> repair_service_;
  const std::unique_ptr<ArchiveReferences> references_;
  const std::unique_ptr<Retention> retention_;
  const std::unique_ptr<Verifier> verifier_;
  const std::unique_ptr<Scrubber> scrubber_;
  std::shared_ptr<CompactionMarks> compaction_marks_;
  CompactionCounters compaction_counters_;
  bool gossips_ = false;                            // the membership knows this node
  std::atomic<bool> requires_transactions_{false};  // the data directory does, or is about to
  telemetry::DutyItem format_duty_{core_.duties, telemetry::Duty::kNodeState,
                                   "the format of the data directory"};
};

}  // namespace cairn::cluster
