// Rate quotas for Kafka clients (KIP-13, KIP-124, KIP-219, KIP-599).
//
// A request over its quota is answered at once, with the length of the pause in throttle_time_ms.
// Its connection is not read during that pause, because librdkafka ignores the field.
#pragma once

#include "kafka_rpc/services.h"
#include "operations/rates.h"

namespace cairn::kafka_rpc {

inline cluster::QuotaClient QuotaClientOf(const Call& call) {
  return {.user = call.client().subject(),
          .client_id = call.header().client_id.value_or(""),
          .principals = call.client().principals()};
}

// Call it before the call is answered. Any thread.
inline void Charge(const Services& services, Call& call, const operations::Traffic& traffic) {
  cluster::ClientQuotas& quotas = services.node.tenants().client_quotas();
  if (!quotas.has_rates()) return;
  call.Throttle(ChargeTraffic(quotas, QuotaClientOf(call), call.operation(), traffic),
                services.clock.MonotonicNs());
}

}  // namespace cairn::kafka_rpc
