#include "sim/sim_run.h"

#include <map>
#include <memory>
#include <nlohmann/json.hpp>

#include "absl/strings/str_format.h"
#include "base/json.h"
#include "base/strings.h"
#include "broker/internal_topic.h"
#include "cluster/plan/command.h"
#include "groups/groups_topic.h"
#include "sim/checks/archive_check.h"
#include "sim/checks/heirs.h"
#include "sim/checks/last_values.h"
#include "sim/checks/ledger.h"
#include "sim/checks/replication_check.h"
#include "sim/checks/why_check.h"
#include "sim/clients/group_member.h"
#include "sim/rack_run.h"
#include "sim/workload.h"
#include "sim/workloads/backup_workload.h"

namespace cairn::sim {
namespace {

// How long the cluster may take to form, to serve after the last fault, to have all replicas
// complete, and to have them where they should be.
constexpr int64_t kFormMs = 30'000;
constexpr int64_t kServeMs = 30'000;
constexpr int64_t kCatchUpMs = 60'000;
constexpr int64_t kPlaceMs = 180'000;
// The time to repair rot, once it is read.
constexpr int64_t kRepairMs = 60'000;
// The time until `cairn cluster why` says that all is well.
constexpr int64_t kWellMs = 30'000;
// A node that is silent for this long is replaced: short, so that it happens in a short run.
constexpr int64_t kGraceMs = 20'000;
// The time to archive the rest: a node tries again a minute after its last failure.
constexpr int64_t kArchiveMs = 130'000;
constexpr int64_t kTableLookMs = 2'000;
// The time until no transaction is open.
constexpr int64_t kDecideMs = 130'000;
constexpr size_t kHeirs = 3;

class Run {
 public:
  explicit Run(const SimOptions& options)
      : options_(options),
        world_(options.seed, options.verbose),
        cluster_(world_, options.nodes),
        workload_(cluster_),
        faults_(cluster_, options.faults),
        why_(cluster_, workload_),
        replication_(cluster_) {
    world_.archives = options.faults.Has(Fault::kStore);
    if (options.prepare != nullptr) options.prepare(world_);
  }

  SimResult Go() {
    Simulate();
    SimResult result;
    result.finding = world_.finding();
    result.trace_hash = Mix(world_.trace_hash(), world_.dice.Next());
    result.commits = cluster_.history().entries();
    result.acknowledged = cluster_.history().acknowledged();
    result.reads = workload_.reads();
    result.streamed = workload_.streamed();
    result.archived = workload_.archived();
    result.kafka_direct = workload_.kafka(KafkaRoute::kDirect);
    result.kafka_gateway = workload_.kafka(KafkaRoute::kGateway);
    if (backups_ != nullptr) result.backups = backups_->counts();
    result.restored = restored_;
    result.committed = workload_.ledger().Count(true);
    result.aborted = workload_.ledger().Count(false);
    result.tables = workload_.last_values().compared();
    result.group_commits = workload_.group().commits();
    result.generations = workload_.group().generations();
    for (size_t i = 0; i < cluster_.size(); ++i) {
      result.flips += cluster_.machine(i).flips();
      result.repairs += cluster_.machine(i).repairs();
      result.compacted += compacted_[i];
    }
    result.simulated_ms = world_.now_ms();
    result.served_ms = served_ms_;
    result.settled_ms = settled_ms_;
    result.faults = faults_.counts();
    return result;
  }

 private:
  void Simulate() {
    Form();
    if (world_.failed()) return;
    if (options_.backups) return SimulateBackups();
    if (options_.transfers) return SimulateTransfers();
    workload_.Start();
    workload_.StartKafka();
    if (options_.faults.Has(Fault::kClient)) workload_.StartHttp();
    faults_.Start();
    WatchTable();
    replication_.Start();
    if (options_.faults.HasOperators()) why_.Start();
    world_.RunUntil(options_.duration_ms, [] { return std::string("not over"); });
    if (world_.failed()) return;
    why_.Stop();
    replication_.Stop();
    faults_.Heal();
    Settle();
  }

  void SimulateBackups() {
    backups_ = std::make_unique<BackupWorkload>(cluster_, workload_, options_.faults.empty());
    faults_.Start();
    backups_->Run(options_.duration_ms);
    if (world_.failed()) return;
    faults_.Heal();
    backups_->Finish();
  }

  void SimulateTransfers() {
    workload_.StartTransfers();
    faults_.Start();
    WatchTable();
    world_.RunUntil(options_.duration_ms, [] { return std::string("not over"); });
    if (world_.failed()) return;
    faults_.Heal();
    Settle();
    world_.Expect(kDecideMs, "not every transaction has ended",
                  [this] { return workload_.ledger().CompareReplicas(); });
    if (world_.archives && !world_.failed()) workload_.ledger().CompareArchive();
  }

  // Check often: a key that has wrongly come back is soon overwritten with a correct value.
  void WatchTable() {
    world_.After(kTableLookMs, [this] {
      if (heirs_ != nullptr) return;
      // A damaged replica is read at the end.
      options_.transfers ? workload_.ledger().CompareReplicas()
                         : workload_.last_values().CompareReplicas(cluster_);
      WatchTable();
    });
  }

  // A command through any node, again until it is carried out.
  void Order(const cluster::Command& command) {
    const auto number = cluster_.AnyWorking();
    if (!number) return world_.After(200, [this, command] { Order(command); });
    cluster_.machine(*number).node().commands().Run(
        command, [this, command](const absl::StatusOr<cluster::CommandResult>& result) {
          if (!absl::IsUnavailable(result.status())) return;
          world_.After(500, [this, command] { Order(command); });
        });
  }

  void Form() {
    for (size_t i = 0; i < cluster_.size(); ++i) cluster_.machine(i).Boot();
    cluster_.StartLooking();
    world_.Expect(kFormMs, "the cluster has not formed",
                  [this] { return cluster_.Unsettled(true); });
    if (world_.failed()) return;
    Order(cluster::ChangeSettings{
        .default_replication_factor = {}, .grace_ms = kGraceMs, .controller_voters = {}});
    broker::TopicSettingsChange rolling;
    rolling.retention_bytes = 256 << 10;
    cluster::Node& node = cluster_.machine(0).node();
    // No record is ever this old, except for a node whose clock has jumped.
    broker::TopicSettingsChange kept;
    kept.retention_ms = 100 * int64_t{86'400'000};
    if (world_.archives) kept.local_retention_bytes = 128 << 10;
    node.CreateTopic(std::string(kKeptTopic), 3, 0, kept,
                     [](const absl::StatusOr<broker::TopicInfo>&) {});
    node.CreateTopic("rolling", 1, 0, rolling, [](const absl::StatusOr<broker::TopicInfo>&) {});
    node.CreateTopic(std::string(kTableTopic), kTablePartitions, 0, TableSettings(),
                     [](const absl::StatusOr<broker::TopicInfo>&) {});
    // One partition is enough for one group, and cheaper to simulate.
    node.CreateTopic(std::string(broker::kGroupsTopic.name), 1, 0, groups::GroupsTopicSettings(),
                     [](const absl::StatusOr<broker::TopicInfo>&) {});
    world_.Expect(kFormMs, "the topics are not there", [this] {
      return cluster_.Metadata()->metadata.topics.size() < 5 ? "topics are missing"
                                                             : cluster_.Unsettled(true);
    });
    cluster_.SetLeastTopics(5);
  }

  void Settle() {
    const int64_t healed_ms = world_.now_ms();
    workload_.Stop();
    if (const auto view = cluster_.Metadata()) {
      for (const auto& [id, node] : view->metadata.nodes) {
        if (node.state != cluster::NodeState::kDraining) continue;
        Order(
            cluster::SetNodeState{.node = id, .state = cluster::NodeState::kActive, .time_ms = 0});
      }
    }
    world_.Expect(kServeMs, "not every partition serves", [this]() -> std::string {
      if (!cluster_.knows_topics()) return "the metadata are not known";
      return workload_.Probes();
    });
    served_ms_ = world_.now_ms() - healed_ms;
    world_.Expect(kCatchUpMs - served_ms_, "not every replica is complete", [this] {
      faults_.LookAfterEnded();
      return cluster_.Unsettled(false);
    });
    cluster_.LookAtAll();
    world_.Expect(1'000, "something is lost", [this] { return cluster_.history().Missing(); });
    world_.Expect(kPlaceMs, "not every replica is in its place", [this] {
      faults_.LookAfterEnded();
      return cluster_.Unsettled(true);
    });
    settled_ms_ = world_.now_ms() - healed_ms;
    replication_.CheckSentBytes();
    ReadAllAgain();
    if (world_.archives) ExpectArchived();
    if (world_.archives && !options_.transfers && !world_.failed()) LoseAll();
  }

  void LoseAll() {
    heirs_ = std::make_unique<SimCluster>(world_, kHeirs, "heir");
    restored_ = RestoreInHeirs(cluster_, *heirs_);
  }

  void ExpectArchived() {
    const int64_t end_ms = world_.now_ms() + kArchiveMs;
    std::string missing = Unarchived(cluster_);
    while (!missing.empty() && !world_.failed() && world_.now_ms() < end_ms) {
      world_.fabric.RunFor(kSecond);
      missing = Unarchived(cluster_);
    }
    if (!missing.empty()) world_.Find(base::StrCat("not all is archived: ", missing));
    if (!world_.failed()) CompareArchivedTable(cluster_, workload_.last_values());
  }

  // Reads from the disks, not from caches, so that rot is found and repaired. In the end every
  // replica shows the same records as before.
  void ReadAllAgain() {
    for (size_t i = 0; i < cluster_.size(); ++i) {
      Machine& machine = cluster_.machine(i);
      if (!machine.RotRemains()) continue;
      machine.Crash(false);
      machine.Boot();
    }
    cluster_.history().LookAgain();
    world_.Expect(kRepairMs, "not every log is whole", [this]() -> std::string {
      for (size_t i = 0; i < cluster_.size(); ++i) {
        if (cluster_.machine(i).RotRemains()) {
          return cluster_.machine(i).name() + " has flipped bits on its disk";
        }
      }
      return cluster_.Unsettled(true);
    });
    cluster_.history().LookAgain();
    cluster_.LookAtAll();
    for (size_t i = 0; i < cluster_.size(); ++i) {
      if (!cluster_.machine(i).up()) continue;
      compacted_[i] = cluster_.machine(i).node().compaction().removed_records;
    }
    if (const std::string why = workload_.last_values().CompareReplicas(cluster_); !why.empty()) {
      world_.Find(why);
    }
    world_.Expect(kWellMs, "not every node says that all is well", [this] {
      faults_.LookAfterEnded();
      return why_.Complaints();
    });
  }

  const SimOptions options_;
  World world_;
  SimCluster cluster_;
  std::unique_ptr<SimCluster> heirs_;  // of the archive, once that cluster is lost
  Workload workload_;
  Faults faults_;
  WhyCheck why_;
  std::unique_ptr<BackupWorkload> backups_;
  ReplicationCheck replication_;
  uint64_t restored_ = 0;
  std::map<size_t, uint64_t> compacted_;  // records, by machine
  int64_t served_ms_ = 0;
  int64_t settled_ms_ = 0;
};

nlohmann::ordered_json KafkaJson(const KafkaCounts& counts) {
  return {{"produced", counts.produced}, {"pipelined", counts.pipelined},
          {"retried", counts.retried},   {"fetched", counts.fetched},
          {"tables", counts.tables},     {"offsets", counts.offsets}};
}

nlohmann::ordered_json BackupJson(const BackupCounts& counts) {
  return {{"completed", counts.completed},      {"on_full_disks", counts.on_full_disks},
          {"copied_anew", counts.copied_anew},  {"failed", counts.failed},
          {"refused", counts.refused},          {"compared", counts.compared},
          {"into_cluster", counts.into_cluster}};
}

}  // namespace

SimResult RunSim(const SimOptions& options) {
  return options.racks ? RunRackSim(options) : Run(options).Go();
}

std::string ReplayCommand(const SimOptions& options) {
  if (options.racks) {
    return absl::StrFormat("cluster_sim --racks --seed %d --hours %g --rest %d", options.seed,
                           static_cast<double>(options.duration_ms) / 3'600'000,
                           options.rest_ms / 1000);
  }
  return absl::StrFormat("cairn sim --seed %d --nodes %d --hours %g --faults %s%s", options.seed,
                         options.nodes, static_cast<double>(options.duration_ms) / 3'600'000,
                         options.faults.ToString(),
                         options.backups     ? " --backups"
                         : options.transfers ? " --transfers"
                                             : "");
}

std::string ToJson(const SimOptions& options, const SimResult& result) {
  nlohmann::ordered_json faults = nlohmann::ordered_json::object();
  for (size_t i = 0; i < kFaults; ++i) {
    if (result.faults[i] > 0)
      faults[std::string(ToString(static_cast<Fault>(i)))] = result.faults[i];
  }
  nlohmann::ordered_json json = {{"seed", options.seed},
                                 {"nodes", options.nodes},
                                 {"simulated_s", static_cast<double>(result.simulated_ms) / 1000},
                                 {"commits", result.commits},
                                 {"acknowledged", result.acknowledged},
                                 {"reads", result.reads},
                                 {"streamed", result.streamed},
                                 {"archived", result.archived},
                                 {"compacted", result.compacted},
                                 {"tables", result.tables},
                                 {"restored", result.restored},
                                 {"group_commits", result.group_commits},
                                 {"generations", result.generations},
                                 {"kafka_direct", KafkaJson(result.kafka_direct)},
                                 {"kafka_gateway", KafkaJson(result.kafka_gateway)},
                                 {"faults", faults},
                                 {"flips", result.flips},
                                 {"repairs", result.repairs},
                                 {"served_s", static_cast<double>(result.served_ms) / 1000},
                                 {"settled_s", static_cast<double>(result.settled_ms) / 1000},
                                 {"trace_hash", absl::StrFormat("%016x", result.trace_hash)},
                                 {"verdict", result.finding.empty() ? "ok" : "finding"}};
  if (options.racks) {
    json["moves"] = result.moves;
    json["redirected"] = result.kafka_direct.redirected;
  }
  if (options.transfers)
    json["transactions"] = {{"committed", result.committed}, {"aborted", result.aborted}};
  if (options.backups) json["backups"] = BackupJson(result.backups);
  if (!result.finding.empty()) {
    json["finding"] = result.finding;
    json["replay"] = ReplayCommand(options);
  }
  return base::DumpJson(json);
}

}  // namespace cairn::sim
