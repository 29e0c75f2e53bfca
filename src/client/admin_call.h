// Unary calls of the Admin service, for the files that implement cairn::Admin.
#pragma once

#include <grpcpp/channel.h>
#include <grpcpp/client_context.h>

#include <memory>

#include "base/status_macros.h"
#include "cairn/v1/admin.grpc.pb.h"
#include "client/any_node_call.h"
#include "client/client_impl.h"

namespace cairn::client::admin {

using Stub = v1::Admin::Stub;

template <typename Request, typename Response>
using AdminMethod = grpc::Status (Stub::*)(grpc::ClientContext*, const Request&, Response*);

// The call, which fills `response`.
template <typename Request, typename Response>
BrokerCall CallOf(AdminMethod<Request, Response> method, const Request& request,
                  Response& response) {
  return [method, &request, &response](const std::shared_ptr<grpc::Channel>& channel,
                                       grpc::ClientContext& context) {
    return (Stub(channel).*method)(&context, request, &response);
  };
}

// Blocks until a node has answered, at most for the client's timeout_ms.
template <typename Request, typename Response>
absl::StatusOr<Response> Call(const Client::Impl& client, AdminMethod<Request, Response> method,
                              const Request& request) {
  Response response;
  CAIRN_RETURN_IF_ERROR(CallAnyNode(client, CallOf(method, request, response)));
  return response;
}

}  // namespace cairn::client::admin
