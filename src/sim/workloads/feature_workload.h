// FeatureWorkload: the clients, the administration and the checks of one WorkloadKind.
//
// RunSim constructs the workloads before any machine starts, and then calls each phase on all of
// them, in the order below, until there is a finding. A phase may block by running the simulation.
#pragma once

#include <cstdint>
#include <memory>

#include "sim/checks/step_check.h"
#include "sim/faults.h"
#include "sim/sim_run.h"
#include "sim/workload.h"

namespace cairn::sim {

// The referents outlive the workloads.
struct RunParts {
  const SimOptions& options;
  SimCluster& cluster;
  Workload& clients;
  Faults& faults;
  StepCheck& steps;
  SimResult& result;
};

class FeatureWorkload {
 public:
  explicit FeatureWorkload(const RunParts& run)
      : options_(run.options),
        cluster_(run.cluster),
        world_(run.cluster.world()),
        workload_(run.clients),
        faults_(run.faults),
        result_(run.result) {}
  virtual ~FeatureWorkload() = default;
  FeatureWorkload(const FeatureWorkload&) = delete;
  FeatureWorkload& operator=(const FeatureWorkload&) = delete;

  // The cluster has formed. The topics of the run do not exist yet.
  virtual void Configure() {}
  // The topics exist, and the faults begin next.
  virtual void Start() {}
  // For product code that blocks: runs it until `end_ms`. Only one kind of workload can do that.
  virtual void Drive(int64_t /*end_ms*/) {}
  // The faults have ended, and the workload ends its own. Must not block.
  virtual void Stop() {}
  // The clients still run.
  virtual void Finish() {}
  // The clients have stopped, and all replicas are complete. Waits for the cluster's background
  // work.
  virtual void Rest() {}
  // Every node says that all is well.
  virtual void Check() {}

 protected:
  bool Runs(WorkloadKind kind) const { return options_.workloads.Has(kind); }

  const SimOptions& options_;
  SimCluster& cluster_;
  World& world_;
  Workload& workload_;
  Faults& faults_;
  SimResult& result_;
};

std::unique_ptr<FeatureWorkload> NewClientWorkload(const RunParts& run);
std::unique_ptr<FeatureWorkload> NewCompactionWorkload(const RunParts& run);
std::unique_ptr<FeatureWorkload> NewTransactionWorkload(const RunParts& run);
std::unique_ptr<FeatureWorkload> NewBackupWorkload(const RunParts& run);
std::unique_ptr<FeatureWorkload> NewRackWorkload(const RunParts& run);
std::unique_ptr<FeatureWorkload> NewAclWorkload(const RunParts& run);
std::unique_ptr<FeatureWorkload> NewQuotaWorkload(const RunParts& run);
std::unique_ptr<FeatureWorkload> NewQueueWorkload(const RunParts& run);
std::unique_ptr<FeatureWorkload> NewSchemaWorkload(const RunParts& run);
std::unique_ptr<FeatureWorkload> NewSettingsWorkload(const RunParts& run);
std::unique_ptr<FeatureWorkload> NewChangeWorkload(const RunParts& run);
std::unique_ptr<FeatureWorkload> NewLossWorkload(const RunParts& run);
std::unique_ptr<FeatureWorkload> NewArchiveWorkload(const RunParts& run);

}  // namespace cairn::sim
