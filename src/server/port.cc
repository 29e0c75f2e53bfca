#include "server/port.h"

#include <utility>

#include "base/strings.h"
#include "consensus/peer/peer_transport.h"
#include "security/tls/node_rule.h"

namespace cairn::server {

Port::Port(env::EventLoop& loop, std::unique_ptr<env::Listener> listener,
           const Protocols& protocols, Guards guards, Options options)
    : loop_(loop),
      protocols_(protocols),
      guards_(std::move(guards)),
      options_(std::move(options)),
      acceptor_(loop, guards_.on_tls_refused),
      peer_acceptor_(loop, guards_.on_tls_refused),
      refusals_(loop),
      multiplexer_(loop, std::move(listener), Handlers(),
                   {.tls = options_.clients_tls, .limits = options_.limits}) {
  for (env::EventLoop* const lane : options_.lanes) {
    lane_acceptors_.push_back(
        std::make_unique<security::TlsAcceptor>(*lane, guards_.on_tls_refused));
  }
}

void Port::AddGateway(std::unique_ptr<env::Listener> listener, kafka_rpc::KafkaServer& server) {
  port::PortMultiplexer::Handlers handlers;
  handlers.kafka = [&server](Connection connection, std::string first_bytes) {
    server.Take(std::move(connection), std::move(first_bytes));
  };
  handlers.rejected = [this](std::string_view peer, std::string_view why) {
    NoteRejected(peer, why);
  };
  gateway_.emplace(
      loop_, std::move(listener), std::move(handlers),
      port::MultiplexerOptions{.tls = options_.clients_tls, .census = multiplexer_.census()});
}

void Port::NoteRejected(std::string_view peer, std::string_view why) const {
  guards_.observer.OnConnectionRejected(peer, why);
  // Load balancers connect and send nothing, to check that the port is open.
  if (why != port::kSilent) guards_.refusals.Tell(peer, why);
}

void Port::Stop() {
  multiplexer_.Stop();
  if (gateway_) gateway_->Stop();
  acceptor_.Stop();
  peer_acceptor_.Stop();
  for (const auto& acceptor : lane_acceptors_) acceptor->Stop();
  refusals_.Stop();
}

port::PortMultiplexer::Handlers Port::Handlers() {
  port::PortMultiplexer::Handlers handlers;
  handlers.grpc = [this](Connection connection, std::string first_bytes) {
    protocols_.http2.Take(std::move(connection), std::move(first_bytes));
  };
  handlers.http = [this](Connection connection, std::string first_bytes) {
    ServeHttp(std::move(connection), std::move(first_bytes));
  };
  if (protocols_.kafka != nullptr) {
    handlers.kafka = [this](Connection connection, std::string first_bytes) {
      protocols_.kafka->Take(std::move(connection), std::move(first_bytes));
    };
  }
  handlers.peer = [this](Connection connection, std::string first_bytes) {
    RoutePeer(std::move(connection), std::move(first_bytes));
  };
  handlers.refused = [this](port::Protocol protocol, Connection connection, std::string first_bytes,
                            port::Refusal refusal) {
    Refuse(protocol, std::move(connection), std::move(first_bytes), std::move(refusal));
  };
  handlers.rejected = [this](std::string_view peer, std::string_view why) {
    NoteRejected(peer, why);
  };
  return handlers;
}

void Port::ServeHttp(Connection connection, std::string first_bytes) {
  if (!options_.clients_tls) {
    return protocols_.http.Serve(std::move(connection), std::move(first_bytes));
  }
  const auto identity = guards_.tls->Get();
  acceptor_.Accept(std::move(connection), std::move(first_bytes), identity->http,
                   [this, identity](std::unique_ptr<security::TlsConnection> secured) {
                     guards_.tls->Watch(*secured, security::PeerKind::kClient, identity);
                     const auto& peer = secured->peer();
                     std::string subject = peer ? identity->SubjectOf(*peer) : "";
                     security::Principals principals = peer ? peer->principals() : nullptr;
                     protocols_.http.Serve(std::move(secured), "", std::move(subject),
                                           std::move(principals));
                   });
}

void Port::RoutePeer(Connection connection, std::string first_bytes) {
  const std::optional<size_t> lane = consensus::LaneOfFirstByte(first_bytes[0]);
  if (!lane) return AcceptPeer(peer_acceptor_, std::move(connection), std::move(first_bytes));
  const std::string peer = connection->peer_address();
  const std::optional<int> descriptor = connection->ReleaseDescriptor();
  if (!descriptor) return NoteRejected(peer, "the connection has no socket to hand over");
  const size_t index = *lane % options_.lanes.size();
  options_.lanes[index]->Post(
      [this, index, peer, socket = *descriptor, bytes = std::move(first_bytes)] {
        auto adopted = options_.lanes[index]->Adopt(socket, peer);
        if (!adopted.ok()) return NoteRejected(peer, base::StdView(adopted.status().message()));
        AcceptPeer(*lane_acceptors_[index], *std::move(adopted), bytes);
      });
}

void Port::AcceptPeer(security::TlsAcceptor& acceptor, Connection connection,
                      std::string first_bytes) {
  if (!options_.peers_tls) {
    return protocols_.peers.Accept(std::move(connection), std::move(first_bytes));
  }
  const char first_byte = first_bytes[0];
  first_bytes.erase(0, 1);
  const auto identity = guards_.tls->Get();
  acceptor.Accept(std::move(connection), std::move(first_bytes), identity->accept_peer,
                  [this, identity, first_byte](std::unique_ptr<security::TlsConnection> secured) {
                    guards_.tls->Watch(*secured, security::PeerKind::kCallingNode, identity);
                    CheckPeer(std::move(secured), first_byte);
                  });
}

void Port::CheckPeer(std::unique_ptr<security::TlsConnection> secured, char first_byte) {
  const absl::Status node = CheckNodeCertificate(*secured->peer(), {.names = options_.peer_names});
  if (!node.ok()) {
    guards_.logger.Log(
        monitoring::LogModule::kSecurity, monitoring::LogLevel::kWarn,
        "a client tried to speak as a node",
        {{"peer", secured->peer_address()}, {"error", std::string(base::StdView(node.message()))}});
    guards_.on_stranger(secured->peer_address(), node);
    return;
  }
  protocols_.peers.Accept(std::move(secured), std::string(1, first_byte));
}

void Port::Refuse(port::Protocol protocol, Connection connection, std::string first_bytes,
                  port::Refusal refusal) {
  if (refusal.kind == port::Refusal::Kind::kNeedsTls || !options_.clients_tls) {
    return refusals_.Tell(protocol, std::move(connection), first_bytes, refusal);
  }
  const auto identity = guards_.tls->Get();
  acceptor_.Accept(std::move(connection), std::move(first_bytes),
                   protocol == port::Protocol::kGrpc ? identity->http2 : identity->http,
                   [this, protocol, refusal = std::move(refusal)](
                       std::unique_ptr<security::TlsConnection> secured) {
                     refusals_.Tell(protocol, std::move(secured), "", refusal);
                   });
}

}  // namespace cairn::server
