// Operators lengthen and shorten a topic's retention, switch its compaction, and change a password.
// Some nodes miss a change, because they are down or cut off from the controller. None may act on
// what it knew before.
#include <array>
#include <map>
#include <memory>
#include <string>
#include <utility>

#include "base/strings.h"
#include "log/records.h"
#include "sim/checks/last_values.h"
#include "sim/checks/removal_check.h"
#include "sim/client.h"
#include "sim/workloads/feature_workload.h"

namespace cairn::sim {
namespace {

// The other workloads leave topics with this prefix alone.
constexpr char kSwitchedTopic[] = "table-switched";
constexpr int64_t kFollowSettingsMs = 10;
constexpr int64_t kCheckRemovalsMs = 1'000;
constexpr std::array<int64_t, 3> kRetentionsMs = {500, 3'000, 8'000};

class SwitchedTopicWriter final : public Client {
 public:
  SwitchedTopicWriter(SimCluster& cluster, Workload& workload, RemovalCheck& removals)
      : Client(cluster, workload, "switched-writer"), removals_(removals) {}

  void Act() override {
    const auto access = FindPartition(kSwitchedTopic, 0, false);
    if (!access) return Again(100, 400);
    log::BatchBuilder builder;
    builder.Add(base::StrCat("key-", world_.dice.Below(3)), "value", world_.clock.WallMs());
    Produce(*access, builder.Take(), std::nullopt,
            [this, sent_ms = world_.now_ms()](const absl::StatusOr<broker::ProduceResult>& result) {
              if (result.ok()) removals_.Acknowledged(result->base_offset, sent_ms);
              Again(100, 400);
            });
  }

 private:
  RemovalCheck& removals_;
};

class SettingsWorkload final : public FeatureWorkload {
 public:
  explicit SettingsWorkload(const RunParts& run) : FeatureWorkload(run) {
    world_.has_passwords = true;
  }

  void Start() override {
    cluster::CreateTopic create{.name = kSwitchedTopic};
    create.settings = broker::Apply({}, TableSettings());
    create.partitions.resize(1);
    cluster_.OrderAndWait(create);
    if (world_.failed()) return;
    FollowMetadata();
    CheckRemovals();
    workload_.Add(std::make_shared<SwitchedTopicWriter>(cluster_, workload_, removals_));
    ChangeTopicLater(/*keeps_all=*/false);
    ChangePasswordLater();
  }

 private:
  struct Life {
    uint64_t boot = 0;
    uint64_t changes_before = 0;  // of passwords, committed before the start
  };

  void ChangeTopicLater(bool keeps_all) {
    faults_.Later(2'000, 14'000, [this, keeps_all] {
      cluster::AlterTopic alter{.name = kSwitchedTopic};
      const bool compacts = !keeps_all && world_.Chance(300);
      alter.settings.cleanup_policy = compacts ? broker::kCleanupCompact : broker::kCleanupDelete;
      alter.settings.retention_ms =
          keeps_all ? -1 : kRetentionsMs[world_.dice.Below(kRetentionsMs.size())];
      if (keeps_all && faults_.set().Has(Fault::kCut) && world_.Chance(500)) CutFromController();
      cluster_.Order(alter,
                     [this, keeps_all] { ChangeTopicLater(!keeps_all && world_.Chance(700)); });
    });
  }

  void CutFromController() {
    const auto number = cluster_.AnyWorking();
    if (!number) return;
    const Machine& machine = cluster_.machine(*number);
    const auto controller = cluster_.MachineOf(machine.node().LeaderOf(cluster::kControllerGroup));
    if (!controller || controller == number) return;
    const std::pair hosts(machine.host(), cluster_.machine(*controller).host());
    world_.Note(base::StrCat(machine.name(), " is cut off from the controller"));
    world_.network.CutBoth(hosts.first, hosts.second);
    faults_.Later(5'000, 15'000,
                  [this, hosts] { world_.network.HealBoth(hosts.first, hosts.second); });
  }

  void ChangePasswordLater() {
    faults_.Later(500, 4'000, [this] {
      constexpr security::ScramHash kHash = security::ScramHash::kSha256;
      const std::string salted = security::RandomBytes(world_.dice, security::SizeOf(kHash));
      const auto record = security::RecordOf(kHash, salted, std::string(security::kSaltBytes, 's'),
                                             security::kPasswordIterations);
      cluster_.Order(cluster::SetUser{.name = "shop", .passwords = {{kHash, record}}},
                     [this] { ChangePasswordLater(); });
    });
  }

  void FollowMetadata() {
    if (committed_ != nullptr) CheckPasswords();
    const auto view = cluster_.Metadata();
    if (view != nullptr && (committed_ == nullptr || view->applied > committed_->applied))
      committed_ = view;
    removals_.Follow(committed_->metadata.FindTopic(kSwitchedTopic)->settings);
    world_.After(kFollowSettingsMs, [this] { FollowMetadata(); });
  }

  void CheckRemovals() {
    removals_.CheckReplicas(committed_->metadata.FindTopic(kSwitchedTopic)->group(0));
    world_.After(kCheckRemovalsMs, [this] { CheckRemovals(); });
  }

  // A running node may lag. A starting node must wait for the passwords that were committed by
  // then.
  void CheckPasswords() {
    for (const size_t number : cluster_.InService()) {
      const Machine& machine = cluster_.machine(number);
      Life& life = lives_[number];
      if (life.boot != machine.boot_number())
        life = {machine.boot_number(), committed_->metadata.users.changes};
      if (life.changes_before == 0 || !machine.up() || !cluster_.Belongs(machine)) continue;
      const auto& users = machine.users();
      if (!users) continue;
      world_.coverage.Judged("password-after-restart");
      if (users->changes < std::exchange(life.changes_before, 0)) {
        world_.Find(machine.name() +
                    " accepts a password that was replaced before the node started");
      }
    }
  }

  RemovalCheck removals_{cluster_};
  std::shared_ptr<const cluster::MetadataView> committed_;  // the newest that any node has had
  std::map<size_t, Life> lives_;                            // by machine
};

}  // namespace

std::unique_ptr<FeatureWorkload> NewSettingsWorkload(const RunParts& run) {
  return std::make_unique<SettingsWorkload>(run);
}

}  // namespace cairn::sim
