#include "http2/connections.h"

#include <utility>

#include "http2/limits.h"

namespace cairn::http2 {

Connections::Connections(env::Executor& loop, const env::Clock& clock,
                         const Application& application, RequestMemory memory)
    : loop_(loop),
      application_(application),
      memory_(std::move(memory)),
      mailbox_(std::make_shared<Mailbox>(loop)),
      grpc_{.methods = application.methods,
            .mailbox = *mailbox_,
            .max_message_bytes = application.max_message_bytes,
            .encode_status = application.encode_status,
            .log_in = application.log_in,
            .throttle = application.throttle,
            .admit_user = application.admit_user,
            .loop = loop_,
            .calls = calls_},
      context_{.loop = loop_,
               .clock = clock,
               .mailbox = *mailbox_,
               .memory = memory_,
               .keepalive = application.keepalive,
               .is_isolated = [&application] { return application.is_isolated(); },
               .responses = application.responses,
               .pool_user = application.pool_user,
               .begin = [this](Connection& connection, int32_t id,
                               const RequestHead& head) { return Begin(connection, id, head); },
               .on_closing = application.on_closing,
               .on_request_refused = application.on_request_refused,
               .on_unbelieved = application.on_unbelieved,
               .on_closed = [this](const Connection& one) { open_.Forget(one); }},
      open_(loop, clock, kLookNs) {}

Stream* Connections::Begin(Connection& connection, int32_t id, const RequestHead& head) {
  const bool is_grpc = head.content_type.starts_with("application/grpc") &&
                       !head.content_type.starts_with("application/grpc-web");
  Client& client = *connection.client();
  if (!client.has_sent_request) {
    client.has_sent_request = true;
    if (!is_grpc) client.activity.SetProtocol(port::ClientProtocol::kHttp);
    client.activity.SetUserAgent(head.user_agent);
  }

  if (is_grpc) return new GrpcStream(grpc_, connection, id, head);
  return new HttpStream(loop_, application_.http, connection, id, head);
}

void Connections::Serve(std::unique_ptr<env::Connection> socket,
                        std::shared_ptr<const Caller> caller, const std::string& received,
                        std::shared_ptr<void> place) {
  if (open_.stopping()) return;
  const std::string address = socket->peer_address();
  const auto client = std::make_shared<Client>(Client{
      .address = address,
      .name = PeerName(address),
      .caller = std::move(caller),
      .activity =
          port::ClientTable::Add(application_.clients, port::ClientProtocol::kGrpc, address)});
  client->activity.CountReceived(received.size());
  const auto connection =
      std::make_shared<Connection>(context_, std::move(socket), client, std::move(place));
  open_.Add(connection);
  connection->Start(received);
}

void Connections::Stop(int64_t deadline_ms, absl::AnyInvocable<void()> done) {
  open_.Stop(
      deadline_ms, [this] { return calls_ == 0; }, std::move(done));
}

}  // namespace cairn::http2
