#include "sim/rack_run.h"

#include <array>
#include <functional>
#include <string>
#include <vector>

#include "base/strings.h"
#include "cluster/plan/balance.h"
#include "sim/checks/balance_check.h"
#include "sim/checks/replication_check.h"
#include "sim/workload.h"

namespace cairn::sim {
namespace {

constexpr size_t kFirstMachines = 3;
constexpr size_t kMostMachines = 6;
constexpr uint64_t kDiskBytes = uint64_t{1} << 30;
// The share of a disk that other programs use: below, between and above the marks.
constexpr std::array<uint64_t, 8> kOtherPercent = {5, 5, 30, 30, 60, 60, 75, 83};
constexpr uint64_t kFilledPercent = 90;
constexpr int64_t kRackGraceMs = 15'000;
constexpr int64_t kSlowDiskNs = 500 * kMs;
// The controller judges a disk by the median of its last test writes, and so with a delay.
constexpr int64_t kSlowDiskJudgedMs = 40'000;
constexpr uint64_t kSlowLinkBytesPerSecond = 64 << 10;
constexpr int64_t kRackLookMs = 250;
constexpr int64_t kRackStepMs = 30'000;
constexpr int64_t kBalanceMs = 240'000;  // from the last fault until no rule applies

class RackRun {
 public:
  explicit RackRun(const SimOptions& options)
      : options_(options),
        world_(options.seed, options.verbose),
        cluster_(world_, kFirstMachines),
        workload_(cluster_),
        replication_(cluster_),
        balance_(cluster_),
        racks_(world_.Between(2, 4)) {
    if (options.prepare != nullptr) options.prepare(world_);
  }

  SimResult Go() {
    SimResult result;
    Form();
    if (!world_.failed()) RunFaults();
    const int64_t healed_ms = world_.now_ms();
    if (!world_.failed()) Heal();
    Expect(kBalanceMs, "the cluster is not balanced", [this] {
      const std::string unsettled = cluster_.Unsettled(true);
      return unsettled.empty() ? balance_.Unbalanced() : unsettled;
    });
    result.settled_ms = world_.now_ms() - healed_ms;
    if (!world_.failed()) Rest();
    result.finding = world_.finding();
    result.trace_hash = Mix(world_.trace_hash(), world_.dice.Next());
    result.commits = cluster_.history().entries();
    result.acknowledged = cluster_.history().acknowledged();
    result.kafka_direct = workload_.kafka(KafkaRoute::kDirect);
    result.reads = result.kafka_direct.fetched;
    result.moves = balance_.moves();
    result.simulated_ms = world_.now_ms();
    return result;
  }

 private:
  // As World::Expect, but looks seldom, because that is most of the cost of an idle cluster.
  bool RunUntil(int64_t limit_ms, const std::function<std::string()>& missing) {
    const int64_t end_ms = world_.now_ms() + limit_ms;
    while (!world_.failed() && world_.now_ms() < end_ms) {
      world_.fabric.RunFor(kRackLookMs * kMs);
      cluster_.LookAtAll();
      balance_.Look();
      if (missing().empty()) return true;
    }
    return world_.failed();
  }
  void RunFor(int64_t ms) {
    RunUntil(ms, [] { return std::string("not over"); });
  }
  void Expect(int64_t limit_ms, std::string_view what,
              const std::function<std::string()>& missing) {
    if (!RunUntil(limit_ms, missing)) world_.Find(base::StrCat(what, ": ", missing()));
  }

  std::string AnyRack() { return base::StrCat("r", world_.Between(1, racks_)); }
  Machine& AnyMachine() { return cluster_.machine(world_.dice.Below(cluster_.size())); }
  cluster::Node* AnyNode() {
    const auto number = cluster_.AnyWorking();
    return number ? &cluster_.machine(*number).node() : nullptr;
  }

  void Start(Machine& machine) {
    machine.SetRack(AnyRack());
    machine.SetOtherBytes(kDiskBytes / 100 *
                          kOtherPercent[world_.dice.Below(kOtherPercent.size())]);
    machine.SetDiskSize(kDiskBytes);
    machine.Boot();
  }

  void Form() {
    for (size_t i = 0; i < cluster_.size(); ++i) Start(cluster_.machine(i));
    Expect(kRackStepMs, "the cluster has not formed", [this] { return cluster_.Unsettled(true); });
    if (world_.failed()) return;
    cluster::Node& node = cluster_.machine(0).node();
    node.commands().Run(cluster::ChangeSettings{{}, kRackGraceMs, {}},
                        [](const auto& /*result*/) {});
    node.CreateTopic(std::string(kKeptTopic), static_cast<int32_t>(world_.Between(2, 5)), 0, {},
                     [](const auto& /*topic*/) {});
    cluster_.SetLeastTopics(2);
    Expect(kRackStepMs, "the topics are not there", [this] { return cluster_.Unsettled(true); });
  }

  void RunFaults() {
    workload_.StartInRack(AnyRack());
    replication_.Start();
    const int64_t end_ms = world_.now_ms() + options_.duration_ms;
    Join();
    while (!world_.failed() && world_.now_ms() < end_ms) {
      constexpr std::array kFaults = {&RackRun::Join,     &RackRun::Join,     &RackRun::LoseZone,
                                      &RackRun::SlowDisk, &RackRun::SlowLink, &RackRun::FillDisk,
                                      &RackRun::Reassign, &RackRun::AddTopic};
      (this->*kFaults[world_.dice.Below(kFaults.size())])();
      RunFor(std::min(world_.Between(1'000, 10'000), end_ms - world_.now_ms()));
    }
  }

  void Join() {
    if (cluster_.size() == kMostMachines) return;
    std::vector<std::string> addresses(kFirstMachines);
    for (size_t i = 0; i < kFirstMachines; ++i) addresses[i] = cluster_.machine(i).address();
    Start(cluster_.Add(std::move(addresses)));
  }

  // For less than the grace time, or for longer.
  void LoseZone() {
    const std::string rack = AnyMachine().rack();
    const int64_t away_ms = world_.Between(2'000, 2 * kRackGraceMs);
    world_.Note(base::StrCat("fault zone ", rack));
    for (size_t i = 0; i < cluster_.size(); ++i) {
      Machine& machine = cluster_.machine(i);
      if (machine.rack() != rack || !machine.up()) continue;
      machine.Crash(world_.Chance(500));
      world_.After(away_ms, [&machine] { machine.Boot(); });
    }
  }

  void SlowDisk() {
    Machine& machine = AnyMachine();
    world_.Note(base::StrCat("fault slow-disk ", machine.name()));
    machine.SetDiskLatency(kSlowDiskNs);
    disk_was_slow_ = true;
  }

  void SlowLink() {
    const Machine& machine = AnyMachine();
    world_.Note(base::StrCat("fault slow-link ", machine.name()));
    world_.network.SetLinkSpeed(machine.host(), kSlowLinkBytesPerSecond);
  }

  void FillDisk() {
    Machine& machine = AnyMachine();
    world_.Note(base::StrCat("fault fill ", machine.name()));
    machine.SetOtherBytes(kDiskBytes / 100 * kFilledPercent);
    balance_.OnFilled(machine);
  }

  // An operator moves a replica anywhere, and may cancel that. The cluster may refuse either.
  void Reassign() {
    cluster::Node* const node = AnyNode();
    if (node == nullptr) return;
    const PartitionId partition(static_cast<int32_t>(world_.dice.Below(2)));
    const NodeId from(static_cast<int32_t>(world_.Between(1, kFirstMachines)));
    const NodeId to(static_cast<int32_t>(world_.Between(1, static_cast<int64_t>(cluster_.size()))));
    world_.Note(
        base::StrCat("fault reassign ", partition.value(), " ", from.value(), " ", to.value()));
    node->reassignments().Move(kKeptTopic, partition, from, to,
                               [](const absl::Status& /*begun*/) {});
    if (!world_.Chance(400)) return;
    RunFor(world_.Between(1, 1'000));
    if (cluster::Node* const other = AnyNode()) {
      other->reassignments().Cancel(kKeptTopic, partition,
                                    [](const absl::Status& /*cancelled*/) {});
    }
  }

  // Once in a run. Retention lets its size swing.
  void AddTopic() {
    cluster::Node* const node = AnyNode();
    if (node == nullptr) return;
    broker::TopicSettingsChange rolling;
    rolling.retention_ms = 5'000;
    const auto factor = static_cast<int32_t>(world_.Between(1, 3));
    node->CreateTopic("rolling", 2, factor, rolling, [](const auto& /*topic*/) {});
  }

  void Heal() {
    replication_.Stop();
    for (size_t i = 0; i < cluster_.size(); ++i) {
      Machine& machine = cluster_.machine(i);
      machine.SetDiskLatency(kUsualDiskNs);
      world_.network.SetLinkSpeed(machine.host(), 0);
      machine.Boot();
    }
    if (disk_was_slow_) RunFor(kSlowDiskJudgedMs);
    Expect(kBalanceMs, "the replicas are not in place",
           [this] { return cluster_.Unsettled(true); });
    // Ends the hold of the operator's moves.
    Expect(kRackStepMs, "balancing cannot be resumed", [this]() -> std::string {
      if (cluster_.Metadata()->metadata.reassigned_ms == 0) return "";
      AnyNode()->commands().Run(cluster::ChangeSettings{{}, {}, {}, {}, {}, false},
                                [](const auto& /*result*/) {});
      return "the hold remains";
    });
  }

  void Rest() {
    balance_.ExpectRest();
    RunFor(options_.rest_ms);
    workload_.Stop();
    Expect(kRackStepMs, "something is lost", [this] {
      const std::string unsettled = cluster_.Unsettled(true);
      return unsettled.empty() ? cluster_.history().Missing() : unsettled;
    });
  }

  const SimOptions options_;
  World world_;
  SimCluster cluster_;
  Workload workload_;
  ReplicationCheck replication_;
  BalanceCheck balance_;
  const int64_t racks_;
  bool disk_was_slow_ = false;
};

}  // namespace

SimResult RunRackSim(const SimOptions& options) { return RackRun(options).Go(); }

}  // namespace cairn::sim
