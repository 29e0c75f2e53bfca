// Rate quotas for gRPC and HTTP calls: which quotas a method's traffic counts against.
//
// These clients have no client id. The API shows no pause; the server delays the next message.
#pragma once

#include "cluster/quota/client_quotas.h"
#include "http2/server_call.h"

namespace cairn::rpc {

// `quotas` outlives the result.
http2::Throttle ThrottleBy(cluster::ClientQuotas& quotas);

}  // namespace cairn::rpc
