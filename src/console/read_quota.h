// Counts the records that the console reads against the viewer's rate quotas.
#pragma once

#include <algorithm>
#include <cstdint>

#include "cluster/quota/client_quotas.h"
#include "http/http_message.h"
#include "operations/catalog.h"
#include "operations/rates.h"

namespace cairn::console {

// Returns how long the viewer's next read waits: so short that the request does not time out.
inline int64_t ChargeRead(cluster::ClientQuotas& quotas, const http::Request& request,
                          const operations::Traffic& traffic) {
  constexpr int64_t kMaxReadPauseNs = 5'000'000'000;
  return std::min(ChargeTraffic(quotas, {.user = request.subject, .principals = request.principals},
                                operations::kConsume, traffic),
                  kMaxReadPauseNs);
}

}  // namespace cairn::console
