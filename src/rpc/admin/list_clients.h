// ListClients: asks every node for its connections, and combines the answers.
#pragma once

#include <string>

#include "absl/status/statusor.h"
#include "cairn/v1/admin.pb.h"
#include "cluster/node/node.h"
#include "cluster/peers/peer_call.h"
#include "port/client_table.h"

namespace cairn::rpc {

struct ServiceContext;
class UnaryCall;

// The payloads are a ListClientsRequest, and the node's part of the response.
using ListClientsCall = cluster::PeerCall<70, std::string, std::string, 3'000>;

// Answers such a call. Takes some microseconds for each connection, so not on the network's loop.
// Errors: INVALID_ARGUMENT.
absl::StatusOr<std::string> ListOwnClients(const cluster::Node& node,
                                           const port::ClientTable& table,
                                           const std::string& payload);

// Ends `call`.
void StartListClients(const ServiceContext& context, UnaryCall* call,
                      const v1::ListClientsRequest* asked, v1::ListClientsResponse* response);

}  // namespace cairn::rpc
