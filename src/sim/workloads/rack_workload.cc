// Machines stand in racks, zones fail, and an operator moves replicas. In the end the cluster must
// be balanced, and stay at rest. If nothing else injects faults, the cluster also grows, and its
// disks have sizes and become full or slow.
#include <array>
#include <memory>
#include <string>
#include <vector>

#include "base/strings.h"
#include "cluster/node/reassignments.h"
#include "cluster/plan/balance/balance.h"
#include "sim/checks/balance_check.h"
#include "sim/workloads/feature_workload.h"

namespace cairn::sim {
namespace {

constexpr size_t kMostMachines = 6;
constexpr uint64_t kDiskBytes = uint64_t{1} << 30;
// The share of a disk that other programs use: below, between and above the marks.
constexpr std::array<uint64_t, 8> kOtherPercent = {5, 5, 30, 30, 60, 60, 75, 83};
constexpr uint64_t kFilledPercent = 90;
constexpr int64_t kSlowDiskNs = 500 * kMs;
// The controller judges a disk by the median of its last test writes, and so with a delay.
constexpr int64_t kSlowDiskJudgedMs = 40'000;
constexpr uint64_t kSlowLinkBytesPerSecond = 64 << 10;
constexpr int64_t kRackLookMs = 250;
constexpr int64_t kBalanceMs = 240'000;  // from the last fault until no rule applies

class RackWorkload final : public FeatureWorkload {
 public:
  explicit RackWorkload(const RunParts& run)
      : FeatureWorkload(run),
        owns_disks_(options_.faults.empty() && !Runs(WorkloadKind::kBackups)),
        balance_(cluster_) {
    cluster_.UseRacks(world_.Between(2, 4));
    for (size_t i = 0; owns_disks_ && i < cluster_.size(); ++i) SizeDisk(cluster_.machine(i));
  }

  void Start() override {
    workload_.StartInRack(AnyMachine().rack());
    Poll();
    if (owns_disks_) Join();
    InjectLater();
  }

  // Faults::Heal has removed the limits of the disks.
  void Stop() override {
    for (size_t i = 0; owns_disks_ && i < cluster_.size(); ++i)
      cluster_.machine(i).SetDiskSize(kDiskBytes);
    healed_ms_ = world_.now_ms();
  }

  void Rest() override {
    RunFor(healed_ms_ + kSlowDiskJudgedMs - world_.now_ms());
    // Unpins the partitions that the operator has moved.
    cluster_.OrderAndWait(cluster::ChangeSettings{{}, {}, {}, {}, {}, false});
    ExpectBalanced();
    if (world_.failed()) return;
    balance_.ExpectRest(true);
    RunFor(options_.rest_ms);
    world_.coverage.Judged("balance-at-rest");
    result_.moves = balance_.moves();
    if (owns_disks_) FreeDisks();
    checked_ = true;
  }

 private:
  void ExpectBalanced() {
    world_.Expect(
        kBalanceMs, "the cluster is not balanced",
        [this] {
          const std::string unsettled = cluster_.Unsettled(true);
          return unsettled.empty() ? balance_.Unbalanced() : unsettled;
        },
        kRackLookMs);
  }
  void RunFor(int64_t ms) {
    world_.RunUntil(ms, [] { return std::string("not over"); });
  }
  void Poll() {
    if (checked_) return;
    balance_.Poll();
    world_.After(kRackLookMs, [this] { Poll(); });
  }

  Machine& AnyMachine() {
    const std::vector<size_t> numbers = cluster_.InService();
    return cluster_.machine(numbers[world_.dice.Below(numbers.size())]);
  }
  cluster::Node* AnyNode() {
    const auto number = cluster_.AnyWorking();
    return number ? &cluster_.machine(*number).node() : nullptr;
  }

  void SizeDisk(Machine& machine) {
    machine.SetOtherBytes(kDiskBytes / 100 *
                          kOtherPercent[world_.dice.Below(kOtherPercent.size())]);
    machine.SetDiskSize(kDiskBytes);
  }

  // Until then, `cairn cluster why` rightly reports the full disks.
  void FreeDisks() {
    balance_.ExpectRest(false);
    for (size_t i = 0; i < cluster_.size(); ++i) cluster_.machine(i).SetOtherBytes(0);
    ExpectBalanced();
  }

  void InjectLater() {
    faults_.Later(1'000, 10'000, [this] {
      constexpr std::array kOwnFaults = {&RackWorkload::Join,     &RackWorkload::Join,
                                         &RackWorkload::LoseZone, &RackWorkload::SlowDisk,
                                         &RackWorkload::SlowLink, &RackWorkload::FillDisk,
                                         &RackWorkload::Reassign, &RackWorkload::AddTopic};
      if (owns_disks_) {
        (this->*kOwnFaults[world_.dice.Below(kOwnFaults.size())])();
      } else if (world_.Chance(300)) {
        world_.Chance(300) ? LoseZone() : Reassign();
      }
      InjectLater();
    });
  }

  void Join() {
    if (cluster_.size() >= kMostMachines) return;
    std::vector<std::string> addresses(options_.nodes);
    for (size_t i = 0; i < options_.nodes; ++i) addresses[i] = cluster_.machine(i).address();
    Machine& machine = cluster_.Add(std::move(addresses));
    SizeDisk(machine);
    machine.Boot();
  }

  // For less than the grace time, or for longer.
  void LoseZone() {
    const std::string rack = AnyMachine().rack();
    const int64_t away_ms = world_.Between(2'000, 2 * kSimGraceMs);
    world_.Note(base::StrCat("fault zone ", rack));
    for (const size_t number : cluster_.InService()) {
      const Machine& machine = cluster_.machine(number);
      if (machine.rack() != rack || !machine.up()) continue;
      faults_.PowerCut(number);
      faults_.Restart(number, away_ms, away_ms);
    }
  }

  void SlowDisk() {
    Machine& machine = AnyMachine();
    world_.Note(base::StrCat("fault slow-disk ", machine.name()));
    machine.SetDiskLatency(kSlowDiskNs);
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
    const NodeId from(
        static_cast<int32_t>(world_.Between(1, static_cast<int64_t>(options_.nodes))));
    const NodeId to(static_cast<int32_t>(world_.Between(1, static_cast<int64_t>(cluster_.size()))));
    world_.Note(
        base::StrCat("fault reassign ", partition.value(), " ", from.value(), " ", to.value()));
    node->reassignments().Move(kKeptTopic, partition, from, to,
                               [](const absl::Status& /*begun*/) {});
    if (!world_.Chance(400)) return;
    faults_.Later(1, 1'000, [this, partition] {
      cluster::Node* const other = AnyNode();
      if (other == nullptr) return;
      other->reassignments().Cancel(kKeptTopic, partition,
                                    [](const absl::Status& /*cancelled*/) {});
    });
  }

  // Once in a run. Retention lets its size swing.
  void AddTopic() {
    cluster::Node* const node = AnyNode();
    if (node == nullptr) return;
    broker::TopicSettingsChange rolling;
    rolling.retention_ms = 5'000;
    const auto factor = static_cast<int32_t>(world_.Between(1, 3));
    node->CreateTopic("temporary-swinging", 2, factor, rolling, [](const auto& /*topic*/) {});
  }

  const bool owns_disks_;
  BalanceCheck balance_;
  int64_t healed_ms_ = 0;
  bool checked_ = false;
};

}  // namespace

std::unique_ptr<FeatureWorkload> NewRackWorkload(const RunParts& run) {
  return std::make_unique<RackWorkload>(run);
}

}  // namespace cairn::sim
