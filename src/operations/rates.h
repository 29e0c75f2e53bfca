// Charges the traffic of a request to the rate quotas that its operation declares.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>

#include "cluster/quota/client_quotas.h"
#include "operations/operation.h"

namespace cairn::operations {

struct Traffic {
  size_t requests = 0;
  size_t received_bytes = 0;
};

// Returns how long the client must pause, in nanoseconds; without traffic, only that. The changes
// of topics charge their partitions themselves, and reads their bytes. Thread-safe.
inline int64_t ChargeTraffic(cluster::ClientQuotas& quotas, const cluster::QuotaClient& client,
                             const Operation& operation, const Traffic& traffic) {
  if (operation.rate == Rate::kExempt || !quotas.has_rates()) return 0;
  const auto charge = [&](cluster::QuotaKey key, size_t amount) {
    return quotas.Charge(key, client, static_cast<double>(amount));
  };
  const int64_t pause_ns = charge(cluster::QuotaKey::kRequestPercentage, traffic.requests);
  switch (operation.rate) {
    case Rate::kProducedBytes:
      return std::max(pause_ns,
                      charge(cluster::QuotaKey::kProducerByteRate, traffic.received_bytes));
    case Rate::kConsumedBytes:
      return std::max(pause_ns, quotas.PauseNs(cluster::QuotaKey::kConsumerByteRate, client));
    default:
      return pause_ns;
  }
}

// How long the client must pause until it has paid for its last changes of topics.
inline int64_t MutationPauseNs(cluster::ClientQuotas& quotas, const cluster::QuotaClient& client) {
  return quotas.PauseNs(cluster::QuotaKey::kControllerMutationRate, client);
}

}  // namespace cairn::operations
