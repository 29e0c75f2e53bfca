// All nodes archive. In the end the archive is compared with the models, the cluster is lost, and a
// new one restores its topics.
#include <memory>

#include "sim/checks/archive_check.h"
#include "sim/checks/heirs.h"
#include "sim/checks/ledger.h"
#include "sim/workloads/feature_workload.h"

namespace cairn::sim {
namespace {

// The time to archive the rest: a node tries again a minute after its last failure.
constexpr int64_t kArchiveMs = 130'000;
constexpr size_t kHeirs = 3;

class ArchiveWorkload final : public FeatureWorkload {
 public:
  explicit ArchiveWorkload(const RunParts& run) : FeatureWorkload(run) { world_.archives = true; }

  void Check() override {
    world_.Expect(
        kArchiveMs, "not all is archived", [this] { return Unarchived(cluster_); },
        World::kSeldomMs);
    if (world_.failed()) return;
    CompareArchivedTable(cluster_, workload_.last_values());
    workload_.ledger().CompareArchive();
    if (world_.failed()) return;
    heirs_ = std::make_unique<SimCluster>(world_, kHeirs, "heir");
    result_.restored = RestoreInHeirs(
        cluster_, *heirs_, Runs(WorkloadKind::kTransactions) ? &workload_.ledger() : nullptr);
  }

 private:
  std::unique_ptr<SimCluster> heirs_;
};

}  // namespace

std::unique_ptr<FeatureWorkload> NewArchiveWorkload(const RunParts& run) {
  return std::make_unique<ArchiveWorkload>(run);
}

}  // namespace cairn::sim
