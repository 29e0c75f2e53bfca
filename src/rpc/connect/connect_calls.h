// ConnectCalls: calls by plain requests of HTTP, for browsers, curl and languages without gRPC.
//
// Connect's protocol for calls with one request and one response, in JSON or protobuf, and gRPC-Web
// for the same. HTTP/1.1 will do. Streams need gRPC. A client that says how long it waits
// (Connect-Timeout-Ms, grpc-timeout) has an answer by then.
//
// Threads: thread-safe.
#pragma once

#include <functional>
#include <memory>

#include "absl/status/status.h"
#include "env/executor.h"
#include "http/http_message.h"
#include "rpc/client_identities.h"
#include "rpc/readers.h"
#include "rpc/server_call.h"

namespace cairn::rpc {

class ConnectCalls {
 public:
  // The referents outlive it and its calls. `identities`: null without TLS and passwords. `workers`
  // parse and answer; `timers` answers when a call's time is over.
  ConnectCalls(const MethodTable& methods, const ClientIdentities* identities, Readers& workers,
               env::Executor& timers, http2::Throttle throttle = nullptr)
      : methods_(methods),
        identities_(identities),
        workers_(workers),
        timers_(timers),
        throttle_(std::move(throttle)) {}

  // Whether the request is for a method.
  bool IsCall(const http::Request& request) const { return methods_.Find(request.path) != nullptr; }

  // `respond` is called once, on any thread, unless the result is called first. That tells the
  // service that the client has gone.
  std::function<void()> Carry(http::Request request, std::function<void(http::Response)> respond);

 private:
  const MethodTable& methods_;
  const ClientIdentities* const identities_;
  Readers& workers_;
  env::Executor& timers_;
  const http2::Throttle throttle_;
};

}  // namespace cairn::rpc
