// Connections: those of HTTP/2's clients that live on one loop.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "absl/functional/any_invocable.h"
#include "base/memory_pool.h"
#include "env/clock.h"
#include "env/executor.h"
#include "http2/connection.h"
#include "http2/grpc_stream.h"
#include "http2/http_stream.h"
#include "http2/mailbox.h"
#include "http2/method_table.h"
#include "port/client_table.h"
#include "port/open_clients.h"

namespace cairn::http2 {

// What connections do for whom. The referents outlive them.
struct Application {
  const MethodTable& methods;
  // How a status travels.
  std::function<WireStatus(const absl::Status&)> encode_status;
  // Checks the header `authorization` of a call, and says by `done` who makes it: on any thread,
  // also inline. Called on the loops. Without it, the header means nothing.
  LogIn log_in = nullptr;
  // Requests that are no calls.
  HttpHandler http;
  size_t max_message_bytes = 4 << 20;
  Keepalive keepalive = {};
  // On the loops.
  OnClosing on_closing = [](std::string_view, CloseReason, std::string_view) {};
  // Hears which limit a request was over.
  std::function<void(std::string_view peer, std::string_view why)> on_request_refused =
      [](std::string_view, std::string_view) {};
  // Hears of requests that are no calls and are refused because of the client's certificate. Calls
  // are refused by their services.
  std::function<void(const std::string& peer, const absl::Status& why)> on_unbelieved =
      [](const std::string&, const absl::Status&) {};
  // The quotas of gRPC clients. Null: there are none.
  Throttle throttle = nullptr;
  port::AdmitUser admit_user = nullptr;
  // Whether the node is cut off from its cluster. Called on the loops.
  std::function<bool()> is_isolated = [] { return false; };
  // The pool that responses hold shares of. Null: there is none.
  const base::MemoryPool* responses = nullptr;
  PoolUserOf pool_user = [](const Caller*, const std::string&) { return base::PoolUser(); };
  port::ClientTable* clients = nullptr;  // null: connections are not listed
};

// Belongs to the loop.
class Connections {
 public:
  // The referents outlive it.
  Connections(env::Executor& loop, const env::Clock& clock, const Application& application,
              RequestMemory memory);

  // Serves a client of which `received` was read already. `place` is let go when it has left.
  void Serve(std::unique_ptr<env::Connection> socket, std::shared_ptr<const Caller> caller,
             const std::string& received, std::shared_ptr<void> place);

  // Closes each connection when its streams are over, or after `deadline_ms`; then, when the
  // services have ended their calls, `done`. Once.
  void Stop(int64_t deadline_ms, absl::AnyInvocable<void()> done);

 private:
  Stream* Begin(Connection& connection, int32_t id, const RequestHead& head);

  env::Executor& loop_;
  const Application& application_;
  const RequestMemory memory_;
  const std::shared_ptr<Mailbox> mailbox_;  // shared with what is posted
  size_t calls_ = 0;
  const GrpcContext grpc_;
  const Connection::Context context_;
  port::OpenClients<Connection> open_;
};

}  // namespace cairn::http2
