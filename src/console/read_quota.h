// Counts the records that the console reads against the viewer's consumer_byte_rate.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>

#include "cluster/quota/client_quotas.h"
#include "http/http_message.h"

namespace cairn::console {

// Returns how long the viewer's next read waits: so short that the request does not time out.
inline int64_t ChargeRead(cluster::ClientQuotas& quotas, const http::Request& request,
                          size_t bytes) {
  constexpr int64_t kMaxReadPauseNs = 5'000'000'000;
  return std::min(quotas.Charge(cluster::QuotaKey::kConsumerByteRate,
                                {.user = request.subject, .principals = request.principals},
                                static_cast<double>(bytes)),
                  kMaxReadPauseNs);
}

}  // namespace cairn::console
