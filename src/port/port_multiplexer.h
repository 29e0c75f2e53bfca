// PortMultiplexer: accepts the connections of a node's port and hands each to the protocol that its
// first bytes show.
//
// Sits between env::Network and the protocols (gRPC, HTTP, Kafka, Raft peers). A slow or silent
// peer costs a timer and a small buffer, not a thread; the number of undecided connections is
// bounded, and that of all, and of all from one address, can be. When the process runs out of
// descriptors, accepting rests for a while instead of spinning.
//
// With TLS, a client's protocol is the best of what its ClientHello offers by ALPN: "h2" first.
// Kafka's clients offer nothing. The TLS itself is the business of the handlers, which get every
// byte read. What a client says in clear text is refused. Peers begin with their own byte either
// way and have their TLS behind it.
//
// Threads: all work and all handlers run on the executor's thread; constructor, Start, Stop and
// counters() may be called from any other thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "absl/functional/any_invocable.h"
#include "env/executor.h"
#include "env/network.h"
#include "port/connection_census.h"
#include "port/first_bytes.h"
#include "port/limits.h"
#include "port/refusal.h"

namespace cairn::port {

// Why a connection was closed that did not show what it is.
inline constexpr std::string_view kSilent = "no first bytes in time";

struct MultiplexerOptions {
  int64_t first_bytes_timeout_ns = kFirstBytesTimeoutNs;
  int64_t idle_timeout_ns = kIdleTimeoutNs;  // 0: close idle connections at once
  size_t max_pending_connections = kMaxPendingConnections;
  int64_t accept_backoff_ns = kAcceptBackoffNs;
  // Clients speak TLS and nothing else. Without it, TLS is a protocol nobody knows.
  bool tls = false;
  // Of undecided ones, and those handed over until they are closed. And of clients of one IP
  // address, handed over, and as many undecided ones; peers do not count. A client beyond a limit
  // is refused as soon as it shows which protocol could tell it why, but no more than kMaxGuests of
  // them at a time: others are closed at once.
  ConnectionLimits limits = {};
  // Of another port, which then has the limits for both. Null: one of its own.
  std::shared_ptr<ConnectionCensus> census = nullptr;
};

// Since the start, but for pending.
struct MultiplexerCounters {
  uint64_t accepted = 0;
  uint64_t grpc = 0;
  uint64_t http = 0;
  uint64_t kafka = 0;
  uint64_t peer = 0;
  uint64_t unknown_protocol = 0;   // closed: the first bytes, or ALPN, name no protocol we serve
  uint64_t malformed_hello = 0;    // closed: began as TLS and went on as something else
  uint64_t plaintext_refused = 0;  // closed: gRPC or HTTP without the TLS that is required
  uint64_t refused_at_limit = 0;   // closed: too many connections, in all or of its address
  uint64_t timed_out = 0;          // closed: it did not show what it is in time
  uint64_t disconnected = 0;       // the peer closed, or failed, before it showed what it is
  uint64_t accept_failures = 0;
  uint64_t pending = 0;  // now
  uint64_t connections =
      0;  // now, at most: some whose descriptor was released may still be counted

  // With what another port counts that shares the census of this one.
  MultiplexerCounters With(const MultiplexerCounters& other) const;
};

class PortMultiplexer {
 public:
  // Takes over a connection of which `first_bytes` have been read already (up to
  // kMaxClientHelloBytes of TLS, a few otherwise). It counts against the limits until it is closed
  // or destroyed or, when its descriptor was released, until that is closed.
  using Handler = absl::AnyInvocable<void(std::unique_ptr<env::Connection> connection,
                                          std::string first_bytes)>;

  // Takes a client of gRPC or HTTP that is not served, to tell it why. `first_bytes` say whether it
  // speaks TLS.
  using RefusedHandler =
      absl::AnyInvocable<void(Protocol protocol, std::unique_ptr<env::Connection> connection,
                              std::string first_bytes, Refusal refusal)>;

  // A protocol whose handler is empty is closed and counted like an unknown one.
  struct Handlers {
    Handler grpc;
    Handler http;
    Handler kafka;
    Handler peer;
    RefusedHandler refused = {};  // empty: they are closed without a word
    // Hears of connections that no protocol took over. `peer` is "" when accepting one failed.
    absl::AnyInvocable<void(std::string_view peer, std::string_view why)> rejected =
        [](std::string_view, std::string_view) {};
  };

  // `executor` is the one on which `listener` works; it outlives the multiplexer.
  PortMultiplexer(env::Executor& executor, std::unique_ptr<env::Listener> listener,
                  Handlers handlers, MultiplexerOptions options);
  // Stop must have been called if Start was.
  ~PortMultiplexer();

  void Start();

  // Closes the listener and every undecided connection; afterwards no handler is called any more.
  // Blocking; not from the executor's thread. Idempotent.
  void Stop();

  // Instead of those in the options, from now on; who is connected stays. Thread-safe.
  void SetLimits(ConnectionLimits limits);

  MultiplexerCounters counters() const;
  std::shared_ptr<ConnectionCensus> census() const;

 private:
  class Impl;
  std::shared_ptr<Impl> impl_;  // shared with callbacks on their way through the executor
};

}  // namespace cairn::port
