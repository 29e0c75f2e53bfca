#include "rpc/call_throttle.h"

#include <algorithm>
#include <string>
#include <string_view>

namespace cairn::rpc {

http2::Throttle ThrottleBy(cluster::ClientQuotas& quotas) {
  return [&quotas](const http2::ServerCall& call, const http2::Traffic& traffic) -> int64_t {
    using cluster::QuotaKey;
    if (!quotas.has_rates() || call.method().starts_with("/grpc.health.")) return 0;
    const auto caller = call.caller();
    const absl::StatusOr<std::string> user = caller == nullptr ? std::string() : caller->Subject();
    if (!user.ok()) return 0;  // the service rejects the call
    const cluster::QuotaClient client{
        .user = *user, .principals = caller == nullptr ? nullptr : caller->principals()};
    const auto charge = [&](QuotaKey key, size_t amount) {
      return quotas.Charge(key, client, static_cast<double>(amount));
    };
    const std::string_view method = call.method().substr(call.method().rfind('/') + 1);
    int64_t pause_ns = 0;
    if (method.starts_with("Produce") || method == "WriteRecords") {
      pause_ns = charge(QuotaKey::kProducerByteRate, traffic.received_bytes);
    } else if (method.starts_with("Consume")) {
      pause_ns = charge(QuotaKey::kConsumerByteRate, traffic.sent_bytes);
    } else if (method == "CreateTopic" || method == "AlterTopic" || method == "DeleteTopic") {
      pause_ns = charge(QuotaKey::kControllerMutationRate, 0);  // the service counts partitions
    }
    return std::max(pause_ns, charge(QuotaKey::kRequestPercentage, traffic.requests));
  };
}

}  // namespace cairn::rpc
