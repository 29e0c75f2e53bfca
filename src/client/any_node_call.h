// Calls that any node answers: to one after the other until one does.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "base/status_macros.h"
#include "client/client_impl.h"

namespace cairn::client {

// Makes the call over a channel, maybe again over another one.
using BrokerCall = std::function<grpc::Status(const std::shared_ptr<grpc::Channel>& channel,
                                              grpc::ClientContext& context)>;

// To one broker.
absl::Status CallBroker(const Client::Impl& client, const Broker& broker, const BrokerCall& call,
                        std::chrono::system_clock::time_point deadline);

// Whether a call may take effect twice.
enum class Repeatable : uint8_t { kNo, kYes };

// While none can be reached, because they are still starting, or when they answer but cannot help
// now (there is no controller), they are asked again until the client's timeout. A call that was
// broken off may have had its effect, so it is made again only at other nodes, unless it is
// repeatable.
absl::Status CallAnyNode(const Client::Impl& client, const BrokerCall& call,
                         Repeatable repeatable = Repeatable::kNo);

template <typename Stub, typename Request, typename Response>
using StubMethod = grpc::Status (Stub::*)(grpc::ClientContext*, const Request&, Response*);

// The call of a method of a generated stub, which fills `response`. Both messages outlive it.
template <typename Stub, typename Request, typename Response>
BrokerCall BindCall(StubMethod<Stub, Request, Response> method, const Request& request,
                    Response& response) {
  return [method, &request, &response](const std::shared_ptr<grpc::Channel>& channel,
                                       grpc::ClientContext& context) {
    return (Stub(channel).*method)(&context, request, &response);
  };
}

// As CallAnyNode, for a method of a generated stub.
template <typename Stub, typename Request, typename Response>
absl::StatusOr<Response> AskAnyNode(const Client::Impl& client,
                                    StubMethod<Stub, Request, Response> method,
                                    const Request& request,
                                    Repeatable repeatable = Repeatable::kNo) {
  Response response;
  CAIRN_RETURN_IF_ERROR(CallAnyNode(client, BindCall(method, request, response), repeatable));
  return response;
}

}  // namespace cairn::client
