// Rate quotas for Kafka clients (KIP-13, KIP-124, KIP-219, KIP-599).
//
// A request over its quota is answered at once, with the length of the pause in throttle_time_ms.
// Its connection is not read during that pause, because librdkafka ignores the field.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>

#include "kafka_rpc/services.h"

namespace cairn::kafka_rpc {

inline cluster::QuotaClient QuotaClientOf(const Call& call) {
  return {.user = call.client().subject(),
          .client_id = call.header().client_id.value_or(""),
          .principals = call.client().principals()};
}

// Call it before the call is answered. Any thread.
inline void Charge(const Services& services, Call& call, cluster::QuotaKey key, size_t amount) {
  cluster::ClientQuotas& quotas = services.node.tenants().client_quotas();
  if (!quotas.has_rates()) return;
  call.Throttle(quotas.Charge(key, QuotaClientOf(call), static_cast<double>(amount)),
                services.clock.MonotonicNs());
}

// Charges for partitions that are created or deleted. From version `rejects_since` on, a client in
// debt gets an error that it retries after the pause. Earlier versions are only paused.
inline std::optional<kafka::Refusal> ChargeMutations(const Services& services, Call& call,
                                                     int16_t rejects_since, int32_t partitions) {
  constexpr auto kKey = cluster::QuotaKey::kControllerMutationRate;
  const auto amount = static_cast<size_t>(std::max(partitions, 1));
  if (call.header().version < rejects_since) {
    Charge(services, call, kKey, amount);
    return std::nullopt;
  }
  cluster::Tenants& tenants = services.node.tenants();
  const int64_t pause_ns = tenants.client_quotas().PauseNs(kKey, QuotaClientOf(call));
  if (pause_ns == 0) {
    tenants.client_quotas().Charge(kKey, QuotaClientOf(call), static_cast<double>(amount));
    return std::nullopt;
  }
  call.Throttle(pause_ns, services.clock.MonotonicNs());
  tenants.counters().AddRejection(kKey);
  return kafka::Refusal{kafka::ErrorCode::kThrottlingQuotaExceeded,
                        "the quota controller_mutation_rate is exceeded"};
}

}  // namespace cairn::kafka_rpc
