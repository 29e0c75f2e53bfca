#include "cluster/node/node.h"

#include <algorithm>
#include <functional>
#include <future>
#include <utility>

#include "base/status_macros.h"
#include "base/strings.h"
#include "broker/data_directory.h"
#include "broker/producer_trail.h"
#include "broker/topic_setting_table.h"
#include "cluster/archive/archive_folder.h"
#include "cluster/archive/archive_reads.h"
#include "cluster/loss/loss_acceptance.h"
#include "cluster/loss/sole_voters.h"
#include "cluster/membership/gossip_membership.h"
#include "cluster/node/archive_references.h"
#include "cluster/node/clock_service.h"
#include "cluster/node/health_check.h"
#include "cluster/node/joining.h"
#include "cluster/node/leadership.h"
#include "cluster/node/metadata_end.h"
#include "cluster/node/peer_handler.h"
#include "cluster/node/reassignments.h"
#include "cluster/node/registration.h"
#include "cluster/node/repair_service.h"
#include "cluster/node/reports.h"
#include "cluster/node/shortage_reporter.h"
#include "cluster/plan/commands/features.h"
#include "cluster/plan/identity/producer_ids.h"
#include "cluster/replicas/arranger.h"
#include "cluster/replicas/compaction_marks.h"
#include "cluster/replicas/compactor.h"
#include "cluster/replicas/retention.h"
#include "cluster/replicas/scrubber.h"
#include "cluster/replicas/verifier.h"
#include "cluster/rollback/readmission.h"
#include "cluster/rollback/rollback_watch.h"
#include "cluster/upkeep/clock_watch.h"
#include "cluster/upkeep/projected_metadata.h"
#include "cluster/upkeep/supervisor.h"
#include "consensus/raft/raft_replica.h"
#include "consensus/raft/stable_store.h"

namespace cairn::cluster {
namespace {

void LogDecision(const NodeCore& core, const consensus::Decision& decision) {
  const auto view = core.metadata();
  EventFields fields = {{"group", view->metadata.GroupText(decision.group)}};
  if (decision.peer != NodeId())
    fields.emplace_back("peer", view->metadata.NodeText(decision.peer));
  fields.emplace_back("reason", decision.reason);
  core.Event(EventLevel::kDebug, std::string(decision.what), fields);
}

}  // namespace

std::unique_ptr<Node> Node::New(Dependencies dependencies, NodeOptions options) {
  return std::unique_ptr<Node>(new Node(std::move(dependencies), std::move(options)));
}

absl::StatusOr<std::unique_ptr<Node>> Node::Open(Dependencies dependencies, NodeOptions options) {
  auto node = New(std::move(dependencies), std::move(options));
  if (absl::Status started = node->Start(); !started.ok()) {
    node->Stop();
    return started;
  }
  return node;
}

Node::Node(Dependencies dependencies, NodeOptions options)
    : core_(std::move(dependencies), std::move(options)),
      leadership_(std::make_unique<Leadership>(core_, commands_, topics_)),
      reassignments_(std::make_unique<Reassignments>(core_, commands_, topics_)),
      health_(std::make_unique<HealthCheck>(core_)),
      registration_(std::make_unique<Registration>(core_, commands_, *health_)),
      joining_(std::make_unique<Joining>(
          core_, commands_, *registration_,
          Joining::Steps{
              .start_transport =
                  [this](consensus::PeerIdentity identity) { StartTransport(std::move(identity)); },
              .start_member = [this](NodeId first_voter) { return StartMember(first_voter); }})),
      peer_handler_(std::make_unique<PeerHandler>(core_, *joining_, *registration_)),
      shortage_reporter_(std::make_unique<ShortageReporter>(core_, tenants_)),
      reports_(std::make_unique<Reports>(core_, *registration_)),
      clock_service_(std::make_unique<ClockService>(core_)),
      loss_acceptance_(std::make_unique<LossAcceptance>(core_, commands_)),
      repair_service_(
          std::make_unique<RepairService>(core_, [this] { return StartMember(NodeId()); })),
      references_(std::make_unique<ArchiveReferences>(core_)),
      retention_(std::make_unique<Retention>(core_)),
      verifier_(std::make_unique<Verifier>(core_)),
      scrubber_(std::make_unique<Scrubber>(core_, *verifier_)) {
  ServeMetadataEnd(core_);
  core_.rollback = std::make_unique<RollbackWatch>(core_);
  core_.readmission = std::make_unique<Readmission>(core_);
}

// No reader waits after a Stop. After a simulated crash, a waiting reader and its partition would
// keep each other alive.
Node::~Node() {
  core_.response_memory->DropWaiting();
  core_.forwarded_memory->DropWaiting();
  if (core_.gate != nullptr) core_.gate->Stop();
  routes_.DropWaiting();
  if (core_.host != nullptr) core_.host->DropWaiting();
  if (core_.controller != nullptr) core_.controller->DropWaiting();
}

absl::Status Node::Start() {
  if (core_.dependencies.add_methods) core_.dependencies.add_methods(core_.peers);
  CAIRN_RETURN_IF_ERROR(broker::ValidateTopicSettings(core_.options.broker.default_settings));
  CAIRN_ASSIGN_OR_RETURN(core_.directory, broker::DataDirectory::Open(
                                              *core_.dependencies.fs, *core_.dependencies.random,
                                              core_.options.broker.data_dir));
  core_.requires_level_8 = core_.directory->Requires(broker::kLevel8Requirement);
  core_.requires_level_9 = core_.directory->Requires(broker::kLevel9Requirement);
  if (core_.directory->is_new()) {
    core_.Event(EventLevel::kInfo, "beginning with an empty data directory",
                {{"path", core_.directory->path()},
                 {"hint", "if this node held records, check that its disk is mounted"}});
  }
  CAIRN_ASSIGN_OR_RETURN(core_.store,
                         core_.dependencies.open_store(core_.directory->stable_path()));
  core_.stable = std::make_unique<consensus::StableStore>(
      *core_.store, core_.dependencies.stable_writer != nullptr
                        ? *core_.dependencies.stable_writer
                        : *core_.dependencies.shards.front().disk);
  CAIRN_RETURN_IF_ERROR(BeginRun());
  CAIRN_RETURN_IF_ERROR(core_.rollback->Load());
  core_.host = std::make_unique<broker::ReplicaHost>(
      broker::ReplicaHost::Dependencies{
          .fs = core_.dependencies.fs,
          .clock = core_.dependencies.clock,
          .random = core_.dependencies.random,
          .shards = core_.dependencies.shards,
          .openers = core_.dependencies.openers,
          .stable = core_.stable.get(),
          .journal = &core_.directory->journal(),
          .on_journal_error =
              [this](const absl::Status& why) {
                core_.Event(EventLevel::kWarn,
                            "journal unavailable, syncing each partition separately",
                            {{"error", std::string(why.message())}});
              },
          .peers = &core_,
          .copies = &core_.copies,
          .archive = references_.get(),
          .on_leader = [this](GroupId group,
                              NodeId leader) { leadership_->OnGroupLeader(group, leader); },
          .on_closed = [this](GroupId group,
                              const absl::Status& why) { OnGroupClosed(group, why); },
          .tracer = core_.dependencies.tracer,
          .admit_append =
              [this](std::string_view topic, const log::Batch& batch) {
                using Append = StorageQuotas::Append;
                return tenants_.storage_quotas().AdmitAppend(
                    topic, batch.records.size(),
                    batch.deletes_keys ? Append::kTombstones : Append::kRecords);
              },
          .admit_on_one_disk =
              [this](GroupId group) { return AdmitOnOneDisk(core_.metadata()->metadata, group); },
          .on_excess = [this](GroupId group) { retention_->RequestPass(group); },
          .duties = core_.duties},
      core_.options.broker, core_.options.timeouts);
  core_.host->counters().raft.decisions.Connect(core_.dependencies.logs_decisions,
                                                std::bind_front(&LogDecision, std::cref(core_)));
  core_.host->counters().raft.node_text = [this](NodeId node) { return core_.NodeText(node); };
  core_.disk_watch = std::make_shared<DiskWatch>(DiskWatch::Dependencies{
      .fs = core_.dependencies.fs,
      .clock = core_.dependencies.clock,
      .loop = &core_.loop(),
      .prober = core_.dependencies.prober != nullptr ? core_.dependencies.prober
                                                     : &core_.host->opener(kControllerGroup),
      .directory = core_.options.broker.data_dir,
      .finished = [this] { return core_.host->stats().commit_groups; },
      .replica_bytes =
          [this] {
            uint64_t bytes = 0;
            for (const auto& hosted : core_.host->All()) {
              if (hosted->replica != nullptr) bytes += hosted->replica->log()->size_bytes();
            }
            return bytes;
          },
      .disks = &core_.host->counters().raft.disks,
      .cpu_delay = &core_.host->counters().raft.cpu_delay});
  CAIRN_RETURN_IF_ERROR(LoadReplicas());
  core_.controller = std::make_shared<Controller>(
      Controller::Dependencies{.fs = core_.dependencies.fs,
                               .clock = core_.dependencies.clock,
                               .loop = &core_.loop(),
                               .data_dir = core_.options.broker.data_dir,
                               .log = core_.options.metadata_log,
                               .duties = core_.duties},
      Controller::Listener{
          .on_metadata = [this](const auto& view) { OnMetadata(view); },
          .on_leader = [this](NodeId leader) { commands_.OnControllerLeader(leader); },
          .on_stuck =
              [this](const absl::Status& why) {
                core_.Event(EventLevel::kError, "cluster metadata stuck",
                            {{"error", std::string(why.message())}});
              },
          .on_applied =
              [this](std::string_view request_id, const Command& command,
                     const absl::StatusOr<CommandResult>& result) {
                commands_.pending().OnApplied(request_id, command, result);
              },
          .on_skipped = [this] { commands_.pending().OnSkipped(); }});
  core_.gate = std::make_unique<MetadataGate>(
      MetadataGate::Dependencies{.clock = core_.dependencies.clock,
                                 .loop = &core_.loop(),
                                 .controller = core_.controller.get(),
                                 .peers = &core_.peers,
                                 .self = [this] { return core_.id(); },
                                 .find_controller = [this] { return core_.ControllerToCall(); }});
  CAIRN_RETURN_IF_ERROR(core_.readmission->DiscardOldMetadata());
  retention_->Start();
  CAIRN_RETURN_IF_ERROR(joining_->EnterCluster());
  if (core_.dependencies.membership != nullptr) {
    core_.dependencies.membership->Attach(&core_);
    gossips_ = true;
  }
  return absl::OkStatus();
}

absl::Status Node::LoadReplicas() {
  broker::JournalRecovery recovery{.self = core_.directory->identity().node};
  recovery.on_progress = [this](size_t done, size_t total) {
    core_.Event(EventLevel::kInfo, done < total ? "replaying the journal" : "journal replayed",
                {{"done", base::StrCat(done)}, {"partitions", base::StrCat(total)}});
  };
  recovery.on_loss = [this](const absl::Status& why) {
    core_.Event(EventLevel::kError, "damaged journal, catching up from other replicas",
                {{"error", std::string(why.message())}});
  };
  recovery.on_kept = [this](GroupId group, const absl::Status& why) {
    core_.Event(EventLevel::kWarn, "records kept in the journal",
                {{"topic_number", base::StrCat(TopicOf(group).value())},
                 {"partition", base::StrCat(PartitionOf(group).value())},
                 {"error", std::string(why.message())}});
  };
  CAIRN_ASSIGN_OR_RETURN(core_.held, core_.host->Load(recovery));
  return absl::OkStatus();
}

// A copy of the data directory may run on a machine whose clock is behind. The start time that the
// original stored still shows which process started later.
absl::Status Node::BeginRun() {
  CAIRN_ASSIGN_OR_RETURN(core_.last_run_ms, core_.stable->LastRunMs());
  core_.started_ms = std::max(core_.dependencies.clock->WallMs(), core_.last_run_ms + 1);
  const absl::Status stored = core_.stable->SetLastRunMs(core_.started_ms);
  if (!stored.ok()) {
    core_.Event(
        EventLevel::kWarn, "cannot store when this process started",
        {{"error", std::string(stored.message())},
         {"hint",
          "do not start a copy of this data directory: it could be mistaken for this node"}});
  }
  return absl::OkStatus();
}

void Node::StartTransport(consensus::PeerIdentity identity) {
  core_.transport = std::make_unique<consensus::PeerTransport>(
      consensus::PeerTransport::Dependencies{.loop = core_.dependencies.network,
                                             .clock = core_.dependencies.clock,
                                             .random = core_.dependencies.random,
                                             .dialer = core_.dependencies.dialer,
                                             .handler = peer_handler_.get(),
                                             .lanes = core_.dependencies.lanes},
      consensus::PeerTransport::Options{.identity = std::move(identity)});
  core_.peers.SetTransport(*core_.transport);
}

// Starts the replica of the controller's Raft group. The node has its id by now.
absl::Status Node::StartMember(NodeId first_voter) {
  const auto& identity = core_.directory->identity();
  CAIRN_ASSIGN_OR_RETURN(auto opened,
                         core_.controller->Open(*core_.stable, identity.cluster_id, first_voter));
  CAIRN_ASSIGN_OR_RETURN(const Offset floor, core_.stable->MetadataFloor());
  CAIRN_ASSIGN_OR_RETURN(core_.lost, core_.stable->LostNodes());
  CAIRN_ASSIGN_OR_RETURN(const auto loss, core_.stable->AcceptedLossOf(kControllerGroup));
  if (loss.term != Term()) commands_.SkipLostProducerIds();
  CAIRN_RETURN_IF_ERROR(registration_->Load());
  CAIRN_ASSIGN_OR_RETURN(core_.clock_watch, clock_service_->MakeWatch());
  core_.self = identity.node.value();
  core_.member_since_ms = core_.NowMs();
  core_.arranger = std::make_shared<Arranger>(
      Arranger::Dependencies{
          .loop = &core_.loop(),
          .host = core_.host.get(),
          .stable = core_.stable.get(),
          .peers = &core_.peers,
          .gate = core_.gate.get(),
          .leaders = &core_.leaders,
          .self = core_.id(),
          .producers_before = [this](const broker::ReplicaSpec& spec,
                                     auto done) { FindProducersBefore(spec, std::move(done)); },
          .duties = core_.duties,
          .prepare = std::bind_front(&LossLoader::Prepare, &loss_acceptance_->loader())},
      core_.held, floor);
  core_.others_at_start.clear();
  const Metadata projected_metadata = ProjectMetadata(*core_.controller->own_view(), *opened.log);
  CAIRN_RETURN_IF_ERROR(registration_->CheckOwnSecurity(projected_metadata.settings));
  core_.gate->NoteChanges(core_.metadata()->metadata, projected_metadata);
  for (const auto& [node, info] : projected_metadata.nodes) {
    if (node != identity.node && info.may_connect()) {
      core_.transport->SetPeer(node, core_.addresses.Described(node, info.description.rpc_address));
      core_.others_at_start.push_back(node);
    }
  }
  if (opened.state.ok()) {
    RunMember(std::move(opened.log), *std::move(opened.state));
  } else if (core_.others_at_start.empty()) {
    return opened.state.status();
  } else {
    repair_service_->RepairController(std::move(opened.log));
  }
  return absl::OkStatus();
}

void Node::RunMember(std::unique_ptr<log::Log> log, consensus::CoreState state) {
  const broker::ShardExecutors& shard = core_.host->executors(kControllerGroup);
  auto replica = std::make_shared<consensus::RaftReplica>(
      consensus::RaftReplica::Dependencies{
          .fs = core_.dependencies.fs,
          .clock = core_.dependencies.clock,
          .random = core_.dependencies.random,
          .loop = shard.loop,
          .reader = shard.reader != nullptr ? shard.reader : shard.disk,
          .opener = &core_.host->opener(kControllerGroup),
          .group_commit = &core_.host->group_commit(kControllerGroup),
          .stable = core_.stable.get(),
          .peers = &core_,
          .copies = &core_.controller_copies,
          .archive = nullptr,
          .counters = &core_.host->counters().raft,
          .on_closed = [this](GroupId group,
                              const absl::Status& why) { OnGroupClosed(group, why); },
          .heartbeats = core_.host->heartbeats(kControllerGroup)},
      consensus::RaftReplica::Options{.group = kControllerGroup,
                                      .self = core_.id(),
                                      .timeouts = core_.options.timeouts,
                                      .keep_free_bytes = 0,
                                      .quiesces = false},
      std::move(log), std::move(state), *core_.controller);
  core_.controller->SetReplica(replica);
  core_.supervisor = std::make_shared<Supervisor>(Supervisor::Dependencies{
      .clock = core_.dependencies.clock,
      .loop = &core_.loop(),
      .host = core_.host.get(),
      .controller = core_.controller,
      .gate = core_.gate.get(),
      .peers = &core_.peers,
      .self = core_.id(),
      .run = [this](
                 Command command,
                 Controller::Done done) { commands_.RunHere(std::move(command), std::move(done)); },
      .gossip =
          [membership = core_.dependencies.membership] {
            return membership == nullptr ? std::map<NodeId, GossipObservation>()
                                         : membership->Observe();
          },
      .lost = core_.lost,
      .shortages = &core_.shortages,
      .answering = &core_.answering,
      .lags = &core_.lags,
      .steps = &core_.replication_steps(),
      .disk_trouble =
          [this] { return core_.host->disk_full() || !core_.disk_watch->state().status.ok(); },
      .disk = [this] { return core_.disk_watch->state(); },
      .on_move = [this](const ReplicaMove& move) { reassignments_->LogMove(move); },
      .empty_nodes = [this] { return compaction_marks_->empty_nodes(); },
      .tidy =
          [this] {
            shortage_reporter_->LookAtDisk();
            core_.host->RetryJournal();
            core_.clock_watch->Poll(core_.metadata()->metadata);
            tenants_.Poll();
            core_.rollback->Poll();
            core_.readmission->Poll();
            shortage_reporter_->TellShortage(loss_acceptance_->Troubles());
            repair_service_->Poll();
            scrubber_->Poll();
            if (core_.gate->misses_changes()) core_.gate->Refresh();
            core_.compactor->Poll(core_.metadata()->metadata,
                                  Has(core_.metadata()->metadata, feature::kCompaction));
            core_.arranger->Tidy();
            joining_->GreetOthers();
            registration_->Poll();
            RequireFeaturesOf(core_.metadata()->metadata);
          },
      .known_others = [this] { return core_.KnownOthers(); },
      .duties = core_.duties});
  repair_service_->Start();
  MakeCompactor();
  // The metadata of the last run names the peers and the local replicas.
  const auto view = core_.controller->view();
  core_.loop().Post([this, view, replica] {
    OnMetadata(view);
    replica->Start();
  });
  core_.supervisor->Start();
  core_.host->heartbeats().Start([this] { return core_.OtherMembers(); });
  core_.member = true;
}

void Node::MakeCompactor() {
  compaction_marks_ = std::make_shared<CompactionMarks>(CompactionMarks::Dependencies{
      .loop = &core_.loop(),
      .host = core_.host.get(),
      .peers = &core_.peers,
      .archived_end = [this](GroupId group) {
        if (const auto reads = core_.archive_reads()) return reads->ArchivedEnd(group);
        return core_.metadata()->metadata.archive_store.is_nil() ? Offset(UINT64_MAX) : Offset();
      }});
  core_.compactor = std::make_shared<Compactor>(Compactor::Dependencies{
      .fs = core_.dependencies.fs,
      .clock = core_.dependencies.clock,
      .loop = &core_.loop(),
      .host = core_.host.get(),
      .peers = &core_.peers,
      .gate = core_.gate.get(),
      .leader = [this](GroupId group) { return core_.LeadershipOf(group).leader; },
      .begin_anew = [this](GroupId group) { core_.arranger->BeginAnew(group); },
      .duties = core_.duties,
      .limits = core_.options.compaction,
      .counters = &compaction_counters_});
}

void Node::OnMetadata(const std::shared_ptr<const MetadataView>& view) {
  for (const auto& [node, info] : view->metadata.nodes) {
    if (node == core_.id()) continue;
    if (info.may_connect()) {
      core_.transport->SetPeer(node, core_.addresses.Described(node, info.description.rpc_address));
    } else {
      core_.transport->RemovePeer(node);
    }
  }
  core_.copies.SetRate(CopyRateOf(view->metadata, core_.id()));
  if (core_.gate->caught_up()) PublishAccessRules(view->metadata);
  tenants_.Follow(view->metadata);
  registration_->FollowSecurityMode(view->metadata);
  registration_->DescribeSelf(view->metadata);
  registration_->RememberLostNodes(view->metadata);
  // A lone node has no other clock to ask, so it need not wait for the next tidying to judge.
  if (core_.member && core_.clock.AwaitsJudgement() && view->metadata.nodes.size() == 1 &&
      view->applied >= core_.controller->replica().log()->end_offset()) {
    core_.clock_watch->Poll(view->metadata);
  }
  RequireFeaturesOf(view->metadata);
  if (!core_.rollback->went_back()) core_.arranger->Follow(core_.controller->own_view(), view);
}

void Node::PublishAccessRules(const Metadata& metadata) const {
  const NodeDependencies& to = core_.dependencies;
  if (to.on_access_policy) to.on_access_policy(metadata.access_policy);
  if (to.on_users) to.on_users(metadata.users);
  if (to.on_acls) to.on_acls(metadata.acls);
}

void Node::RequireFeaturesOf(const Metadata& metadata) {
  // An earlier release would compact aborted records into committed ones.
  if (UsesTransactions(metadata)) Require(broker::kTransactionsRequirement, requires_transactions_);

  // An earlier release cannot apply the metadata any more, but could become the controller.
  static_assert(kNewestFeatureLevel == 9, "a new level needs its own requirement");
  const int32_t level = std::max(metadata.feature_level, metadata.used_features.level);
  if (level >= 8) Require(broker::kLevel8Requirement, core_.requires_level_8);
  if (level >= 9) Require(broker::kLevel9Requirement, core_.requires_level_9);
}

void Node::Require(std::string_view requirement, std::atomic<bool>& is_required) {
  if (is_required.exchange(true)) return;
  core_.host->opener(kControllerGroup).Post([this, requirement, &is_required] {
    const absl::Status saved = core_.directory->Require(requirement);
    format_duty_.Report(saved);
    if (!saved.ok()) is_required = false;  // the next tidying tries again
  });
}

void Node::OnGroupClosed(GroupId group, const absl::Status& why) {
  core_.Event(EventLevel::kError, "replica closed, to be opened again",
              {{"group", core_.metadata()->metadata.GroupText(group)},
               {"error", std::string(why.message())}});
}

void Node::FindProducersBefore(const broker::ReplicaSpec& spec,
                               absl::AnyInvocable<void(absl::StatusOr<std::string>)> done) {
  const auto reads = core_.archive_reads();
  if (reads == nullptr) return done(NoArchive(spec.topic.name));
  const auto view = core_.metadata();
  const Metadata& metadata = view->metadata;
  const std::string own = archive::TopicFolder(metadata.cluster_id, "");
  const bool are_own = spec.topic.restored_from.starts_with(own);
  reads->ReadProducers(
      ArchiveFolder(metadata.cluster_id, spec),
      [view, are_own, then = std::move(done)](absl::StatusOr<std::string> producers) mutable {
        if (!producers.ok() || are_own) return then(std::move(producers));
        // The state of a lost cluster's producer must not be taken for that of one of ours.
        then(broker::KeepProducers(
            *producers, [&view](int64_t id) { return IsForeignProducer(view->metadata, id); }));
      });
}

bool Node::StandsAlone() const {
  if (joining_->founding()) return true;
  // Other nodes may hold replicas that a local partition needs for an election.
  return core_.member && core_.OtherMembers().empty() &&
         !core_.controller->replica().awaits_lost_entries() &&
         ControllerStatus().configuration.IsSoleVoter(core_.id());
}

Term Node::controller_term() const {
  const auto replica = controller_replica();
  return replica == nullptr ? Term() : replica->published_term();
}

consensus::ReplicaStatus Node::ControllerStatus() const {
  if (!core_.member) return {};
  std::promise<consensus::ReplicaStatus> status;
  core_.loop().Post([this, &status] { status.set_value(core_.controller->replica().Status()); });
  return status.get_future().get();
}

PartitionTotals Node::CountPartitions() const {
  if (!core_.member) return {};
  std::promise<PartitionTotals> totals;
  core_.loop().Post([this, &totals] {
    totals.set_value(core_.supervisor->HasLooked()
                         ? cluster::CountPartitions(core_.metadata()->metadata,
                                                    core_.supervisor->observed(), core_.NowMs())
                         : PartitionTotals());
  });
  return totals.get_future().get();
}

absl::StatusOr<std::shared_ptr<broker::Partition>> Node::FindPartition(
    std::string_view topic, PartitionId partition, ReadsFrom reads,
    broker::Isolation isolation) const {
  CAIRN_ASSIGN_OR_RETURN(const GroupId group, topics_.FindGroup(topic, partition));
  return routes_.Open(base::StrCat(topic, "/", partition.value()), group, reads, isolation);
}

}  // namespace cairn::cluster
