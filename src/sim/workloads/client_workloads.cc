// The workloads that consist of clients and a model of what they were told.
#include <functional>
#include <memory>
#include <string>

#include "sim/checks/last_values.h"
#include "sim/checks/ledger.h"
#include "sim/workloads/feature_workload.h"

namespace cairn::sim {
namespace {

// Often, because a key that has wrongly come back is soon overwritten with a correct value.
constexpr int64_t kCompareReplicasMs = 2'000;
// The time until no transaction is open.
constexpr int64_t kDecideMs = 130'000;

// A replica that cannot be read now is read in the final check.
void CompareRegularly(World& world, const std::function<void()>& compare) {
  world.After(kCompareReplicasMs, [&world, compare] {
    compare();
    CompareRegularly(world, compare);
  });
}

class ClientWorkload final : public FeatureWorkload {
 public:
  using FeatureWorkload::FeatureWorkload;

  void Start() override {
    workload_.Start();
    workload_.StartKafka();
    if (options_.faults.Has(Fault::kClient)) workload_.StartHttp();
  }
};

class CompactionWorkload final : public FeatureWorkload {
 public:
  using FeatureWorkload::FeatureWorkload;

  void Start() override {
    workload_.StartTableClients();
    CompareRegularly(world_, [this] { workload_.last_values().CompareReplicas(cluster_); });
  }
  void Check() override {
    const std::string unread = workload_.last_values().CompareReplicas(cluster_);
    if (!unread.empty()) world_.Find(unread);
  }
};

class TransactionWorkload final : public FeatureWorkload {
 public:
  using FeatureWorkload::FeatureWorkload;

  void Start() override {
    workload_.StartTransfers();
    CompareRegularly(world_, [this] { workload_.ledger().CompareReplicas(); });
  }
  void Check() override {
    world_.Expect(
        kDecideMs, "not every transaction has ended",
        [this] { return workload_.ledger().CompareReplicas(); }, World::kSeldomMs);
  }
};

}  // namespace

std::unique_ptr<FeatureWorkload> NewClientWorkload(const RunParts& run) {
  return std::make_unique<ClientWorkload>(run);
}
std::unique_ptr<FeatureWorkload> NewCompactionWorkload(const RunParts& run) {
  return std::make_unique<CompactionWorkload>(run);
}
std::unique_ptr<FeatureWorkload> NewTransactionWorkload(const RunParts& run) {
  return std::make_unique<TransactionWorkload>(run);
}

}  // namespace cairn::sim
