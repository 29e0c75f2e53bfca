// Rate quotas for gRPC and HTTP calls.
//
// These clients have no client id. The API shows no pause; the server delays the next message.
#pragma once

#include "cluster/quota/client_quotas.h"
#include "http2/server_call.h"
#include "rpc/methods.h"

namespace cairn::rpc {

// The referents outlive the result.
http2::Throttle ThrottleBy(cluster::ClientQuotas& quotas, const Methods& methods);

}  // namespace cairn::rpc
