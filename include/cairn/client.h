// A client: the connections of one program to cairn. Producers, consumers and administration share
// it.
//
//   auto client = cairn::Client::Create({.address = "127.0.0.1:8400"});
//   auto producer = cairn::Producer::Create(*client, {.topic = "greetings"});
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "cairn/export.h"
#include "cairn/status.h"

namespace cairn {

// PEM files. With ca_file set the connection uses TLS; with cert_file and key_file the client shows
// who it is. The client follows changes of the files: new calls use a renewed certificate, and
// running streams reconnect when the old one ends.
struct TlsFiles {
  std::string ca_file = {};
  std::string cert_file = {};
  std::string key_file = {};
};

struct ClientOptions {
  // HOST:PORT of a broker, or several separated by commas. The others of the cluster are learned
  // from it; naming several helps when the first one is away when the program starts.
  std::string address = "127.0.0.1:8400";
  TlsFiles tls = {};
  // How long one administrative call may take, and how long a producer or consumer waits for a
  // broker when it is created: also for one that is still starting. Until a call has succeeded,
  // a TLS handshake that breaks off is an error at once, because the settings may be wrong.
  int64_t timeout_ms = 30'000;
  // Logs in with a name and a password, where brokers take them. Beside a certificate the user
  // counts.
  std::string user = {};
  std::string password = {};
  // The rack or zone of this application. Consumers read from a replica there, if there is one.
  std::string rack = {};
  // Returns a bearer token, instead of a user and a password. It is called for every request and
  // stream, from any thread, so it should cache its token and renew it before it expires. After an
  // error, the previous token is used.
  std::function<absl::StatusOr<std::string>()> token = {};
  // Without TLS, a client with a password or a token calls only "localhost" and loopback addresses,
  // and reaches the other nodes through those. This lifts the restriction, so that anyone on the
  // network can read the password or token.
  bool allow_plaintext_credentials = false;
};

// Thread-safe. Producers and consumers keep the connections alive that they use.
class CAIRN_EXPORT Client {
 public:
  // Does not connect yet. Errors: INVALID_ARGUMENT for an address that is not HOST:PORT, or that
  // would get a password or token in plaintext; NOT_FOUND or PERMISSION_DENIED for TLS files that
  // cannot be read; those of the first call of `token`.
  static absl::StatusOr<std::shared_ptr<Client>> Create(ClientOptions options = {});

  ~Client();
  Client(const Client&) = delete;
  Client& operator=(const Client&) = delete;

  const ClientOptions& options() const;

  // Calls `told` once, from the thread of a call that has found no broker for a second and goes on
  // looking until timeout_ms are over. `why` says what became of the last connection.
  void OnWaiting(std::function<void(const absl::Status& why)> told);

  // The library's own; no use outside it.
  class Impl;
  Impl& impl() const { return *impl_; }

 private:
  explicit Client(std::unique_ptr<Impl> impl);

  std::unique_ptr<Impl> impl_;
};

}  // namespace cairn
