#include "sim/sim_run.h"

#include <array>
#include <memory>
#include <nlohmann/json.hpp>
#include <vector>

#include "absl/strings/str_format.h"
#include "base/debug_check.h"
#include "base/json.h"
#include "base/strings.h"
#include "broker/internal_topic.h"
#include "cluster/node/clock_service.h"
#include "cluster/plan/command.h"
#include "groups/groups_topic.h"
#include "sim/checks/last_values.h"
#include "sim/checks/ledger.h"
#include "sim/checks/replication_check.h"
#include "sim/checks/step_check.h"
#include "sim/checks/why_check.h"
#include "sim/checks/write_check.h"
#include "sim/clients/group_member.h"
#include "sim/workload.h"
#include "sim/workloads/feature_workload.h"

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
constexpr std::array<size_t, 10> kNodeCounts = {1, 2, 3, 3, 3, 3, 4, 5, 5, 6};
// By WorkloadKind.
constexpr std::array kWorkloadFactories = {
    NewClientWorkload, NewCompactionWorkload, NewTransactionWorkload, NewBackupWorkload,
    NewRackWorkload,   NewAclWorkload,        NewQuotaWorkload,       NewQueueWorkload,
    NewSchemaWorkload, NewSettingsWorkload,   NewChangeWorkload,      NewLossWorkload,
    NewArchiveWorkload};
static_assert(kWorkloadFactories.size() == kWorkloadKinds);

class Run {
 public:
  explicit Run(const SimOptions& options)
      : options_(options),
        world_(options.seed, options.verbose),
        cluster_(world_, options.nodes),
        workload_(cluster_),
        faults_(cluster_, options.faults),
        why_(cluster_, workload_),
        replication_(cluster_),
        steps_(cluster_),
        writes_(cluster_, workload_) {
    for (size_t i = 0; i < kWorkloadKinds; ++i) {
      if (!options.workloads.Has(static_cast<WorkloadKind>(i))) continue;
      features_.push_back(
          kWorkloadFactories[i]({options_, cluster_, workload_, faults_, steps_, result_}));
    }
    if (options.prepare != nullptr) options.prepare(world_);
  }

  SimResult Go() {
    Simulate();
    SimResult result = result_;
    result.finding = world_.finding();
    result.trace_hash = Mix(world_.trace_hash(), world_.dice.Next());
    result.commits = cluster_.history().entries();
    result.acknowledged = cluster_.history().acknowledged();
    result.reads = workload_.reads();
    result.streamed = workload_.streamed();
    result.archived = workload_.archived();
    result.kafka_direct = workload_.kafka(KafkaRoute::kDirect);
    result.kafka_gateway = workload_.kafka(KafkaRoute::kGateway);
    result.committed = workload_.ledger().Count(true);
    result.aborted = workload_.ledger().Count(false);
    result.tables = workload_.last_values().compared();
    result.group_commits = workload_.group().commits();
    result.generations = workload_.group().generations();
    for (size_t i = 0; i < cluster_.size(); ++i) {
      result.flips += cluster_.machine(i).flips();
      result.repairs += cluster_.machine(i).repairs();
      cluster_.machine(i).Crash(true);  // adds its counters to the coverage
    }
    result.simulated_ms = world_.now_ms();
    result.served_ms = served_ms_;
    result.settled_ms = settled_ms_;
    result.faults = faults_.counts();
    result.coverage = world_.coverage;
    result.coverage.Reached("log-repaired", result.repairs);
    return result;
  }

 private:
  template <typename... Arguments>
  void Phase(void (FeatureWorkload::*phase)(Arguments...), Arguments... arguments) {
    for (const auto& feature : features_) {
      if (!world_.failed()) (*feature.*phase)(arguments...);
    }
  }

  void Simulate() {
    Form();
    if (world_.failed()) return;
    Phase(&FeatureWorkload::Start);
    faults_.Start();
    replication_.Start();
    writes_.Start();
    if (options_.faults.HasOperators()) why_.Start();
    const int64_t end_ms = world_.now_ms() + options_.duration_ms;
    Phase(&FeatureWorkload::Drive, end_ms);
    world_.RunUntil(end_ms - world_.now_ms(), [] { return std::string("not over"); });
    if (world_.failed()) return;
    why_.Stop();
    replication_.Stop();
    faults_.Heal();
    ReplaceRemovedNodes();
    LetWriteCheckJudge();
    writes_.Stop();
    Phase(&FeatureWorkload::Stop);
    Phase(&FeatureWorkload::Finish);
    Settle();
    Phase(&FeatureWorkload::Check);
  }

  // Faults seldom spare a partition for the check's whole grace time. So in some long runs, the
  // clients continue after the last fault.
  void LetWriteCheckJudge() {
    constexpr uint64_t kEverySeeds = 4;
    constexpr int64_t kLongRunMs = 60'000;
    if (options_.seed % kEverySeeds != 0 || options_.duration_ms < kLongRunMs) return;
    world_.RunUntil(WriteCheck::kGraceMs + 5'000, [] { return std::string("not over"); });
  }

  // A drain that began during the faults can finish in any later phase.
  void ReplaceRemovedNodes() {
    world_.After(1'000, [this] {
      faults_.LookAfterEnded();
      ReplaceRemovedNodes();
    });
  }

  void Form() {
    for (size_t i = 0; i < cluster_.size(); ++i) cluster_.machine(i).Boot();
    cluster_.StartLooking();
    steps_.Start();
    world_.Expect(kFormMs, "the cluster has not formed",
                  [this] { return cluster_.Unsettled(true); });
    if (world_.failed()) return;
    Phase(&FeatureWorkload::Configure);
    cluster_.Order(cluster::ChangeSettings{
        .default_replication_factor = {}, .grace_ms = kSimGraceMs, .controller_voters = {}});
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
    // One partition is cheaper to simulate, but only the real count makes the topic internal.
    const int32_t group_partitions = world_.Chance(200) ? broker::kGroupsTopic.partitions : 1;
    node.CreateTopic(std::string(broker::kGroupsTopic.name), group_partitions, 0,
                     groups::GroupsTopicSettings(),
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
        cluster_.Order(
            cluster::SetNodeState{.node = id, .state = cluster::NodeState::kActive, .time_ms = 0});
      }
    }
    world_.Expect(kServeMs, "not every partition serves", [this]() -> std::string {
      if (!cluster_.knows_topics()) return "the metadata are not known";
      return workload_.Probes();
    });
    served_ms_ = world_.now_ms() - healed_ms;
    // The balancer may begin a move at any time, so new replicas have until the next deadline.
    world_.Expect(kCatchUpMs - served_ms_, "not every replica is complete", [this] {
      faults_.LookAfterEnded();
      return cluster_.UnsettledVoters();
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
      result_.compacted += cluster_.machine(i).node().compaction().removed_records;
    }
    if (options_.faults.Has(Fault::kClock)) ConfirmLoneClock();
    Phase(&FeatureWorkload::Rest);
    ExpectAllIsWell();
  }

  // The balancer moves replicas in rounds, and the cluster looks settled between two of them.
  void ExpectAllIsWell() {
    constexpr std::string_view kWhat = "not every node says that all is well";
    bool has_moves = false;
    const auto complaints = [&] {
      faults_.LookAfterEnded();
      has_moves = has_moves || !cluster_.Unsettled(true).empty();
      return why_.Complaints();
    };
    if (world_.RunUntil(kWellMs, complaints)) return;
    if (has_moves) return world_.Expect(kPlaceMs, kWhat, complaints);
    world_.Find(base::StrCat(kWhat, " after ", kWellMs / 1000, " s: ", complaints()));
  }

  // A node without peers cannot tell a corrected clock from a wrong one, and asks its operator.
  void ConfirmLoneClock() {
    const std::vector<size_t> machines = cluster_.InService();
    if (world_.failed() || machines.size() != 1) return;
    world_.fabric.RunFor(2 * kSecond);  // it looks at its clock every second
    cluster::Node& node = cluster_.machine(machines.front()).node();
    node.clock_service().ConfirmClock(node.id(), [](const absl::Status& /*confirmed*/) {});
  }

  const SimOptions options_;
  World world_;
  SimCluster cluster_;
  Workload workload_;
  Faults faults_;
  WhyCheck why_;
  ReplicationCheck replication_;
  StepCheck steps_;
  WriteCheck writes_;
  SimResult result_;  // what is counted during the run
  std::vector<std::unique_ptr<FeatureWorkload>> features_;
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

// With the zeros.
nlohmann::ordered_json CoverageJson(const SimResult& result) {
  nlohmann::ordered_json checks;
  nlohmann::ordered_json rare;
  for (size_t i = 0; i < kCheckNames.size(); ++i)
    checks[std::string(kCheckNames[i])] = result.coverage.checks[i];
  for (size_t i = 0; i < kRareNames.size(); ++i)
    rare[std::string(kRareNames[i])] = result.coverage.rare[i];
  for (size_t i = 0; i < kFaults; ++i)
    rare[base::StrCat("fault-", ToString(static_cast<Fault>(i)))] = result.faults[i];
  return {{"checks", checks}, {"rare", rare}};
}

}  // namespace

SimOptions ChooseBySeed(SimOptions options) {
  env::SimRandom dice(Mix(options.seed, 2));
  const size_t nodes = kNodeCounts[dice.Below(kNodeCounts.size())];
  if (options.nodes == 0) options.nodes = nodes;
  if (!options.workloads.empty()) return options;
  options.workloads.Add(WorkloadKind::kClients);
  for (size_t i = 0; i < kWorkloadKinds; ++i) {
    if (dice.Below(2) == 0) options.workloads.Add(static_cast<WorkloadKind>(i));
  }
  // A fault that is asked for by name must have its target.
  if (options.faults.Has(Fault::kStore) && options.faults.ToString() != "all")
    options.workloads.Add(WorkloadKind::kArchive);
  return options;
}

SimResult RunSim(const SimOptions& options) {
  base::SetDebugChecks(true);
  return Run(options).Go();
}

std::string ReplayCommand(const SimOptions& options) {
  const std::string program = options.rest_ms == SimOptions().rest_ms
                                  ? "cairn sim"
                                  : base::StrCat("cluster_sim --rest ", options.rest_ms / 1000);
  // The tenth of a millisecond keeps the conversion back from rounding down.
  return absl::StrFormat("%s --seed %d --nodes %d --hours %.8f --faults %s --workloads %s", program,
                         options.seed, options.nodes,
                         (static_cast<double>(options.duration_ms) + 0.1) / 3'600'000,
                         options.faults.ToString(), options.workloads.ToString());
}

std::string ToJson(const SimOptions& options, const SimResult& result) {
  nlohmann::ordered_json faults = nlohmann::ordered_json::object();
  for (size_t i = 0; i < kFaults; ++i) {
    if (result.faults[i] > 0)
      faults[std::string(ToString(static_cast<Fault>(i)))] = result.faults[i];
  }
  nlohmann::ordered_json json = {{"seed", options.seed},
                                 {"nodes", options.nodes},
                                 {"workloads", options.workloads.ToString()},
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
  if (options.workloads.Has(WorkloadKind::kRacks)) {
    json["moves"] = result.moves;
    json["redirected"] = result.kafka_direct.redirected;
  }
  if (options.workloads.Has(WorkloadKind::kTransactions))
    json["transactions"] = {{"committed", result.committed}, {"aborted", result.aborted}};
  if (options.workloads.Has(WorkloadKind::kBackups)) json["backups"] = BackupJson(result.backups);
  json["coverage"] = CoverageJson(result);
  if (!result.finding.empty()) {
    json["finding"] = result.finding;
    json["replay"] = ReplayCommand(options);
  }
  return base::DumpJson(json);
}

}  // namespace cairn::sim
