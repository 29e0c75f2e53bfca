#include "rpc/call_throttle.h"

#include <algorithm>
#include <string>

#include "operations/rates.h"

namespace cairn::rpc {

http2::Throttle ThrottleBy(cluster::ClientQuotas& quotas, const Methods& methods) {
  return [&quotas, &methods](const http2::ServerCall& call,
                             const http2::Traffic& traffic) -> int64_t {
    if (!quotas.has_rates()) return 0;
    const auto caller = call.caller();
    const absl::StatusOr<std::string> user = caller == nullptr ? std::string() : caller->Subject();
    if (!user.ok()) return 0;  // the service rejects the call
    const cluster::QuotaClient client{
        .user = *user, .principals = caller == nullptr ? nullptr : caller->principals()};
    const operations::Operation& operation = methods.OperationOf(call.method());
    const int64_t pause_ns =
        ChargeTraffic(quotas, client, operation,
                      {.requests = traffic.requests, .received_bytes = traffic.received_bytes});
    if (operation.rate != operations::Rate::kMutations) return pause_ns;
    return std::max(pause_ns, operations::MutationPauseNs(quotas, client));
  };
}

}  // namespace cairn::rpc
