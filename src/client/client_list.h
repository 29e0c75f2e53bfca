// The call that lists a cluster's connections. Not in the installed library.
#pragma once

#include "absl/status/statusor.h"
#include "cairn/v1/admin.pb.h"
#include "client/client_impl.h"

namespace cairn::client {

// Blocks for at most the client's timeout. Errors: those of Admin; UNIMPLEMENTED from a node before
// 0.8.
absl::StatusOr<v1::ListClientsResponse> ListClients(const Client::Impl& client,
                                                    const v1::ListClientsRequest& request);

}  // namespace cairn::client
