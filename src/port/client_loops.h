// ClientLoops: event loops that clients' connections live on, and the way there from the loop that
// accepted them.
//
// Between the port multiplexer and a protocol's server. A handshake or a large request takes a
// millisecond, which the shards and the network's loop do not have.
#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "env/event_loop.h"
#include "env/network.h"
#include "security/tls/tls_connection.h"
#include "security/tls/tls_identity.h"

namespace cairn::port {

// A client that has come to its loop.
struct Arrival {
  std::unique_ptr<env::Connection> socket;
  std::string received;  // of the socket, already
  // Until the last copy is gone, the client counts as one of the loop's.
  std::shared_ptr<void> place;
  // With TLS: `socket`, which ends when its certificate counts no more.
  const security::TlsConnection* tls = nullptr;
  int64_t opened_ns = 0;  // as env::Connection::opened_ns, when the port accepted it
};

class ClientLoops {
 public:
  struct Options {
    std::string name;  // of the threads, with a number behind it
    size_t count = 1;  // at least one
    // With it, connections begin with a handshake by what `context` says; it outlives the loops.
    const security::CurrentTls* tls = nullptr;
    std::function<std::shared_ptr<const security::TlsContext>(const security::TlsIdentity&)>
        context = [](const security::TlsIdentity& identity) { return identity.clients; };
    // Hears of handshakes that failed, on the loops.
    std::function<void(const std::string& peer, const absl::Status& why)> on_tls_refused =
        [](const std::string&, const absl::Status&) {};
    // Hears of sockets that cannot be handed over.
    std::function<void(const std::string& peer, std::string_view why)> on_lost;
    // On loop `number`: serves a client.
    std::function<void(size_t number, Arrival arrival)> serve;
  };

  explicit ClientLoops(Options options);
  // Runs what was posted to the loops, and ends their threads. After StopAccepting.
  ~ClientLoops();

  // Takes a connection of which `first_bytes` were read to the loop with the fewest. On the
  // connection's executor.
  void Take(std::unique_ptr<env::Connection> connection, std::string first_bytes);

  // Afterwards nobody is served any more who was not before. Blocking; not from a loop.
  void StopAccepting();

  size_t count() const { return loops_.size(); }
  env::EventLoop& loop(size_t number);

 private:
  class Loop;

  const Options options_;
  std::vector<std::unique_ptr<Loop>> loops_;
};

}  // namespace cairn::port
