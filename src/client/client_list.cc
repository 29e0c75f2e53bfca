#include "client/client_list.h"

#include <grpcpp/channel.h>

#include "cairn/v1/admin.grpc.pb.h"
#include "client/any_node_call.h"

namespace cairn::client {

absl::StatusOr<v1::ListClientsResponse> ListClients(const Client::Impl& client,
                                                    const v1::ListClientsRequest& request) {
  return AskAnyNode(client, &v1::Admin::Stub::ListClients, request);
}

}  // namespace cairn::client
