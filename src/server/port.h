// Port: the one port of a node, with the steps before each protocol's server: TLS for HTTP's
// clients and for peers, and a refusal for clients that find no room.
//
// Between the port multiplexer, which tells the protocols apart, and the servers. Clients of HTTP/2
// and Kafka have their TLS on the loops of their servers.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "cluster/node/node.h"
#include "env/event_loop.h"
#include "http/http_server.h"
#include "http2/server.h"
#include "kafka_rpc/kafka_server.h"
#include "monitoring/logger.h"
#include "monitoring/refusal_log.h"
#include "port/port_multiplexer.h"
#include "rpc/refusals.h"
#include "rpc/rpc_observer.h"
#include "security/tls/tls_acceptor.h"

namespace cairn::server {

class Port {
 public:
  struct Protocols {
    http2::Server& http2;
    http::HttpServer& http;
    kafka_rpc::KafkaServer* kafka;  // null: not served
    cluster::Node& peers;
  };
  struct Guards {
    const security::CurrentTls* tls;  // null: neither clients nor peers have TLS
    monitoring::Logger& logger;
    rpc::RpcObserver& observer;
    monitoring::RefusalLog& refusals;
    // Hears of handshakes that failed, on `loop`.
    std::function<void(const std::string& peer, const absl::Status& why)> on_tls_refused;
    // Hears of clients that tried to speak as nodes.
    std::function<void(const std::string& peer, const absl::Status& why)> on_stranger;
  };
  struct Options {
    bool clients_tls = false;
    bool peers_tls = false;
    std::vector<std::string> peer_names;  // the names of nodes' certificates; empty: see NodeRule
    port::ConnectionLimits limits = {};
    std::vector<env::EventLoop*> lanes;  // the loops of the lanes to peers; at least one
  };

  // `loop` is the loop of `listener`. The loop and the referents outlive the port.
  Port(env::EventLoop& loop, std::unique_ptr<env::Listener> listener, const Protocols& protocols,
       Guards guards, Options options);

  // Takes Kafka's clients at another address, too, for `server`, which outlives this. Before Start.
  void AddGateway(std::unique_ptr<env::Listener> listener, kafka_rpc::KafkaServer& server);

  void Start() {
    multiplexer_.Start();
    if (gateway_) gateway_->Start();
  }

  // Afterwards no server hears of a connection. Blocking; not from the loop's thread. Idempotent.
  void Stop();

  // Thread-safe.
  void SetLimits(port::ConnectionLimits limits) { multiplexer_.SetLimits(limits); }
  port::MultiplexerCounters counters() const {
    return gateway_ ? multiplexer_.counters().With(gateway_->counters()) : multiplexer_.counters();
  }

 private:
  using Connection = std::unique_ptr<env::Connection>;

  port::PortMultiplexer::Handlers Handlers();
  void NoteRejected(std::string_view peer, std::string_view why) const;
  void ServeHttp(Connection connection, std::string first_bytes);
  // Takes the connection to the loop of its lane, if it begins one.
  void RoutePeer(Connection connection, std::string first_bytes);
  void AcceptPeer(security::TlsAcceptor& acceptor, Connection connection, std::string first_bytes);
  // Checks whether the certificate of the handshake belongs to a node. The authorities sign those
  // of clients, too.
  void CheckPeer(std::unique_ptr<security::TlsConnection> secured, char first_byte);
  void Refuse(port::Protocol protocol, Connection connection, std::string first_bytes,
              port::Refusal refusal);

  env::EventLoop& loop_;
  const Protocols protocols_;
  const Guards guards_;
  const Options options_;
  security::TlsAcceptor acceptor_;
  security::TlsAcceptor peer_acceptor_;  // peers do not wait behind clients
  std::vector<std::unique_ptr<security::TlsAcceptor>> lane_acceptors_;
  rpc::Refusals refusals_;
  port::PortMultiplexer multiplexer_;
  std::optional<port::PortMultiplexer> gateway_;
};

}  // namespace cairn::server
