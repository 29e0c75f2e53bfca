// Counts the records that the console reads against the viewer's rate quotas.
#pragma once

#include <algorithm>
#include <cstdint>

#include "absl/status/status.h"
#include "base/strings.h"
#include "cluster/quota/client_quotas.h"
#include "http/http_message.h"
#include "operations/catalog.h"
#include "operations/rates.h"

namespace cairn::console {

inline cluster::QuotaClient ViewerOf(const http::Request& request) {
  return {.user = request.subject, .principals = request.principals};
}

// Returns how long the viewer's read waits: so short that the request does not time out.
inline int64_t ChargeRequest(cluster::ClientQuotas& quotas, const http::Request& request) {
  constexpr int64_t kMaxReadPauseNs = 5'000'000'000;
  return std::min(ChargeTraffic(quotas, ViewerOf(request), operations::kConsume, {.requests = 1}),
                  kMaxReadPauseNs);
}

// Call it before records are sent. Errors: RESOURCE_EXHAUSTED while the viewer is in debt.
inline absl::Status ChargeRecords(cluster::ClientQuotas& quotas, const http::Request& request,
                                  size_t bytes) {
  const auto charge =
      quotas.ChargeRead(ViewerOf(request), bytes, cluster::ClientQuotas::InDebt::kRefuse);
  if (!charge.refused) return absl::OkStatus();
  return absl::ResourceExhaustedError(base::StrCat(
      "the user has exceeded a rate quota; try again in ", charge.pause_ns / 1'000'000, " ms"));
}

}  // namespace cairn::console
