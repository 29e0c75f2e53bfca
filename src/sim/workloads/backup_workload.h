// BackupWorkload: backs up and restores the compacted topic while it is written, its settings
// change, its oldest records are deleted and disks are full. Compares each restored table with
// TableHistory and the Ledger.
#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "archive/object_summary.h"
#include "env/sim/sim_object_store.h"
#include "sim/checks/last_values.h"
#include "sim/checks/table_history.h"
#include "sim/workloads/backup_counts.h"
#include "sim/workloads/feature_workload.h"

namespace cairn::backup {
struct ChainPlan;
}

namespace cairn::sim {

class BackupWorkload final : public FeatureWorkload {
 public:
  explicit BackupWorkload(const RunParts& run);

  void Start() override;
  void Drive(int64_t end_ms) override;
  // After the last fault, each partition must be backed up and restored.
  void Finish() override;

 private:
  struct Moment {
    int64_t wall_ms;
    Offset acknowledged;
  };
  struct Partition {
    int32_t number = 0;
    TableHistory history;
    Offset backed_up;             // the end of the last successful backup
    std::vector<Moment> moments;  // before its backups
  };

  // ---- the administrator ----
  void Administer();
  void Alter(const broker::TopicSettingsChange& change);
  void ChangeTombstoneRetention();
  void DeleteRecords(const Partition& partition);
  void SetFreeBytes(uint64_t bytes);

  void PlayRound(Partition& partition);
  absl::Status BackUp(Partition& partition, bool may_interrupt);
  void CheckPointInTime(const Partition& partition, Offset backup_end);
  // Returns false if faults kept the restore from finishing.
  bool CheckRestore(const Partition& partition, const backup::ChainPlan& plan, bool into_cluster);
  absl::Status RestoreInMemory(const backup::ChainPlan& plan, std::vector<log::Entry>& batches);
  absl::Status RestoreIntoCluster(const backup::ChainPlan& plan, std::vector<log::Entry>& batches);
  void Find(const Partition& partition, const std::string& what);
  GroupId GroupOf(const Partition& partition) const {
    return table_.group(static_cast<size_t>(partition.number));
  }
  archive::ChainIdentity ChainOf(const Partition& partition) const;
  std::string FolderOf(const Partition& partition) const;

  // There are no faults but the full disks of this workload, so reads must not fail.
  const bool undisturbed_;
  base::Uuid cluster_id_;
  cluster::Topic table_;  // as it was created
  env::SimObjectStore store_;
  std::array<Partition, kTablePartitions> partitions_;
  int64_t delete_retention_ms_ = kTableDeleteMs;  // the last value that was requested
  uint64_t copies_ = 0;                           // topics that restores have created
  bool finishing_ = false;
  BackupCounts& counts_ = result_.backups;
};

}  // namespace cairn::sim
