// The call with which a node has another one read the next part of a log from its disk, and check
// it.
#pragma once

#include "cluster/peers/peer_call.h"
#include "cluster/replicas/verify_payloads.h"

namespace cairn::cluster::calls {

using VerifyLog = PeerCall<46, VerifyRequest, VerifyAnswer, 30'000>;

}  // namespace cairn::cluster::calls
