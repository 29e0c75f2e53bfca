// HttpServer: HTTP/1.1 for health checks, scrapers and the console's browsers, on connections that
// the port multiplexer hands over.
//
// Parses with Boost.Beast, without its I/O, so that it runs over any env::Connection. Keep-alive,
// pipelined requests, targets as proxies write them and `Expect: 100-continue` work; chunked and
// sized bodies up to a small limit are read.
//
// Threads: belongs to the executor's thread, but for the constructor and Stop.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "base/shared_pool.h"
#include "env/executor.h"
#include "env/network.h"
#include "http/route_table.h"
#include "port/client_table.h"
#include "port/user_places.h"

namespace cairn::http {

struct HttpLimits {
  uint32_t header_bytes = 16 << 10;  // a browser's cookies fit; more is an attack
  // A call with a record of 1 MiB, what a topic takes unless told otherwise, in base64. Other
  // routes take little.
  uint64_t body_bytes = 2 << 20;
  // Of all bodies over free_body_bytes together. Whoever finds no room is told so.
  uint64_t all_body_bytes = 64 << 20;
  uint64_t free_body_bytes = 64 << 10;
  // From the previous answer to the end of a request's header; and how long a body may stall.
  int64_t request_timeout_ns = 10'000'000'000;
  int64_t write_timeout_ns = 10'000'000'000;  // how long an answer may stall
  // For the answer of a slow or waiting handler, which has limits of its own below this.
  int64_t wait_timeout_ns = 30'000'000'000;
  // Of users; each costs a descriptor.
  size_t connections = 512;
  // Workers that wait for jobs. They leave the other connections to short requests.
  size_t long_polls = 384;
  // Connections that no user has claimed: new ones, and those of probes. One more replaces the
  // oldest, so a probe is always served.
  size_t unclaimed_connections = 512;
  // A client that still sends a request when it was refused is read on for so long: the answer
  // could be lost with the connection otherwise (RFC 9112, section 9.6).
  int64_t linger_ns = 2'000'000'000;
};

class HttpServer {
 public:
  // Hears which limit turned a client away.
  using RefusedCallback = std::function<void(std::string_view peer, std::string_view why)>;

  // Says who sends a request that has a header `authorization`: gives it back with its subject, on
  // any thread. Called on the executor. UNAUTHENTICATED is answered 401, other errors 503.
  using LogIn = std::function<void(Request request,
                                   absl::AnyInvocable<void(absl::StatusOr<Request> known)> done)>;

  struct Users {
    std::string challenge;  // of a 401 answer; "": browsers ask for a name and a password
    port::AdmitUser admit;  // a connection over its quota gets 429, and is closed
    // Whose share of the connections and bodies a request uses; nullopt: it claims no connection.
    // Empty: all clients are anonymous.
    std::function<std::optional<base::PoolUser>(const Request&)> pool_user;
    port::ClientTable* clients = nullptr;  // null: connections are not listed
    // While the node is cut off from its cluster, each response closes its connection, so that a
    // load balancer chooses another node. Empty: never.
    std::function<bool()> is_isolated = nullptr;
  };

  // `executor` is the one the connections work on; it outlives the server.
  HttpServer(env::Executor& executor, RouteTable routes, HttpLimits limits = {},
             RefusedCallback on_refused = nullptr, LogIn log_in = nullptr)
      : HttpServer(executor, std::move(routes), limits, std::move(on_refused), std::move(log_in),
                   Users()) {}
  HttpServer(env::Executor& executor, RouteTable routes, HttpLimits limits,
             RefusedCallback on_refused, LogIn log_in, Users users);
  // Stop must have been called, or no connection been served.
  ~HttpServer();

  // Serves a connection of which `first_bytes` have been read; `subject` is who has shown a
  // certificate on it. Beyond the user's share: answers 503 and closes.
  void Serve(std::unique_ptr<env::Connection> connection, std::string first_bytes,
             std::string subject = "", security::Principals principals = nullptr);

  // Carries out a request that came another way. `respond` is called once, on any thread, or never
  // when the server stops. What this returns is called when nobody waits for the answer any more.
  // Any thread.
  std::function<void()> Ask(Request request, RouteTable::Respond respond);

  // Closes every connection; afterwards no route is called. Blocking; not from the executor's
  // thread. Idempotent.
  void Stop();

  // Any thread.
  std::shared_ptr<const base::Pool> connections() const;
  std::shared_ptr<const base::Pool> bodies() const;
  std::shared_ptr<const base::Pool> long_polls() const;

 private:
  class Session;
  class Shared;
  std::shared_ptr<Shared> shared_;  // shared with callbacks on their way through the executor
};

}  // namespace cairn::http
