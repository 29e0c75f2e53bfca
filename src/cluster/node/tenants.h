// Tenants: the node's part in ACL rules and quotas. Follows the metadata, exchanges the usage of
// quotas with the other nodes, and takes changes to the controller.
//
// Thread-safe, except the marked functions.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/mutex.h"
#include "cluster/node/commands.h"
#include "cluster/node/node_core.h"
#include "cluster/quota/client_quotas.h"
#include "cluster/quota/shared_pools.h"
#include "cluster/quota/storage_quotas.h"

namespace cairn::cluster {

class Tenants {
 public:
  Tenants(NodeCore& core, Commands& commands);

  ClientQuotas& client_quotas() { return client_quotas_; }
  StorageQuotas& storage_quotas() { return storage_quotas_; }
  SharedPools& pools() { return pools_; }
  QuotaCounters& counters() { return core_.quota_counters; }

  // Removes and adds all these rules, or changes nothing. Errors: as Commands::Run;
  // FAILED_PRECONDITION when one of the lists has more than kMaxAclsPerCommand rules.
  using Done = absl::AnyInvocable<void(absl::Status)>;
  void ChangeAcls(cluster::ChangeAcls change, const CommitOptions& options, Done done);
  void ChangeAcls(cluster::ChangeAcls change, Done done) {
    ChangeAcls(std::move(change), CommitOptions(), std::move(done));
  }

  // The usage of all quotas on prefixes, including those on partitions.
  std::vector<StorageQuotas::Usage> Usage() const;

  // While it lives and groups have quotas, `measure` is called every second. It must not block, and
  // should lead to StorageQuotas::MeasureGroups for each coordinator on this node.
  void SetGroupMeasurer(std::weak_ptr<const std::function<void()>> measure);

  // Shows `line` in `cairn cluster why` until the result is destroyed.
  [[nodiscard]] std::shared_ptr<const void> AddFinding(std::string line);

  // ---- on the controller's loop ----
  void Follow(const Metadata& metadata);
  // Call it every second.
  void Poll();
  // Lines for `cairn cluster why`; "" if there is no finding, and no limit is reached.
  std::string Trouble() const;

 private:
  void MeasureUsage();

  NodeCore& core_;
  Commands& commands_;
  ClientQuotas client_quotas_{core_.clock, core_.quota_counters};
  StorageQuotas storage_quotas_{core_.quota_counters};
  SharedPools pools_{core_.options.super_users};
  std::vector<std::string> full_pools_;  // at the last look; belongs to the loop
  QuotaTable rate_table_;                // as given to client_quotas_
  QuotaTable storage_table_;             // as given to storage_quotas_
  mutable base::Mutex mutex_;
  std::weak_ptr<const std::function<void()>> measure_groups_ CAIRN_GUARDED_BY(mutex_);
  std::vector<std::weak_ptr<const std::string>> findings_ CAIRN_GUARDED_BY(mutex_);
};

}  // namespace cairn::cluster
