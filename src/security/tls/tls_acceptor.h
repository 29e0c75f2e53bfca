// TlsAcceptor: the server's side of TLS handshakes, which finishes work before it begins more.
//
// It starts one handshake at a time, and lets the loop serve the begun ones and its established
// connections before the next. A handshake that waits for its client delays no other. When all
// places are taken, the oldest slow one makes room. Of the waiting connections, the newest goes
// first: under overload, the oldest one's client is about to give up, and the work for it would be
// lost. Those that have given up are dropped.
#pragma once

#include <cstddef>
#include <memory>
#include <string>

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "env/executor.h"
#include "security/tls/tls_connection.h"

namespace cairn::security {

// From the first bytes to the end of the handshake.
inline constexpr int64_t kTlsHandshakeTimeoutNs = 5'000'000'000;
// After this long, a handshake loses its place if another connection needs it.
inline constexpr int64_t kSlowTlsHandshakeNs = 1'000'000'000;
// Handshakes under way; each costs about 50 KiB of OpenSSL's.
inline constexpr size_t kMaxTlsHandshakes = 512;
// Connections that wait for their handshake; each holds its ClientHello, of at most 16 KiB.
// Beyond this number, the oldest one is closed.
inline constexpr size_t kMaxWaitingTlsHandshakes = 4096;
// Kafka clients have given up after this long.
inline constexpr int64_t kTlsQueueTimeoutNs = 30'000'000'000;

// The executor's, but for Stop.
class TlsAcceptor {
 public:
  using Done = absl::AnyInvocable<void(std::unique_ptr<TlsConnection> connection)>;
  // `peer` is the address.
  using Refused = std::function<void(const std::string& peer, const absl::Status& why)>;

  // `executor` is that of the connections; it outlives the acceptor. `refused` hears of handshakes
  // that failed.
  TlsAcceptor(env::Executor& executor, Refused refused, size_t max_handshakes = kMaxTlsHandshakes);

  // `received` has been read of the connection already. `done` is called if the handshake succeeds,
  // and the acceptor has not been stopped.
  void Accept(std::unique_ptr<env::Connection> connection, std::string received,
              std::shared_ptr<const TlsContext> context, Done done);

  // Afterwards nothing is called any more. Blocking; not from the executor's thread.
  void Stop();

 private:
  struct State;
  const std::shared_ptr<State> state_;  // shared with handshakes under way
};

}  // namespace cairn::security
