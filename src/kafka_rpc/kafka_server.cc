#include "kafka_rpc/kafka_server.h"

#include <utility>

#include "base/latch.h"
#include "kafka_rpc/connection/connections.h"
#include "kafka_rpc/limits.h"

namespace cairn::kafka_rpc {
namespace {

std::optional<Gateway> GatewayOf(const std::optional<env::HostPort>& address,
                                 const Services& here) {
  if (!address) return std::nullopt;
  return Gateway{.advertised = *address, .here = here};
}

Services WithGateway(Services services, const std::optional<Gateway>& gateway) {
  services.gateway = gateway ? &*gateway : nullptr;
  return services;
}

}  // namespace

KafkaServer::KafkaServer(cluster::Node& node, groups::Coordinators& groups,
                         transactions::TransactionService& transactions, env::Clock& clock,
                         KafkaObserver& observer, KafkaServerOptions options)
    : options_(std::move(options)),
      workers_("cairn-kafka-job", options_.workers, kMaxQueuedJobs),
      topic_ids_(node),
      here_{.node = node,
            .groups = groups,
            .transactions = transactions,
            .topic_ids = topic_ids_,
            .clock = clock,
            .workers = workers_,
            .observer = observer,
            .guards = options_.guards,
            .auto_create = options_.auto_create},
      gateway_(GatewayOf(options_.gateway, here_)),
      services_(WithGateway(here_, gateway_)),
      loops_(LoopOptions()) {
  for (size_t i = 0; i < loops_.count(); ++i) {
    env::EventLoop& loop = loops_.loop(i);
    Connection::HttpHandler on_http;
    if (options_.on_http) {
      on_http = [this, &loop](std::unique_ptr<env::Connection> socket, std::string received,
                              std::string subject, security::Principals principals) {
        options_.on_http(std::move(socket), loop, std::move(received), std::move(subject),
                         std::move(principals));
      };
    }
    connections_.push_back(
        std::make_unique<Connections>(loop, services_, options_.requests, std::move(on_http)));
  }
}

KafkaServer::~KafkaServer() { Stop(0); }

port::ClientLoops::Options KafkaServer::LoopOptions() {
  return {.name = "cairn-kafka",
          .count = options_.loops,
          .tls = options_.guards.tls,
          .on_tls_refused = options_.on_tls_refused,
          .on_lost = [this](const std::string& peer,
                            std::string_view why) { services_.observer.OnClosed(peer, why); },
          .serve =
              [this](size_t loop, port::Arrival arrival) {
                const ClientIdentity client =
                    arrival.tls == nullptr
                        ? ClientIdentity(services_.guards, arrival.socket->peer_address())
                        : ClientIdentity(services_.guards, *arrival.tls);
                connections_[loop]->Serve(std::move(arrival.socket), client,
                                          std::move(arrival.received), std::move(arrival.place),
                                          arrival.opened_ns);
              }};
}

void KafkaServer::Take(std::unique_ptr<env::Connection> connection, std::string first_bytes) {
  loops_.Take(std::move(connection), std::move(first_bytes));
}

void KafkaServer::AnswerPassed(std::string payload, PassedDone done) {
  const size_t loop = next_loop_.fetch_add(1, std::memory_order_relaxed) % loops_.count();
  kafka_rpc::AnswerPassed(here_, loops_.loop(loop), std::move(payload), std::move(done));
}

void KafkaServer::Stop(int64_t deadline_ms) {
  if (std::exchange(stopped_, true)) return;
  loops_.StopAccepting();
  base::Latch stopped(static_cast<std::ptrdiff_t>(connections_.size()));
  for (size_t i = 0; i < connections_.size(); ++i) {
    loops_.loop(i).Post(
        [&, i] { connections_[i]->Stop(deadline_ms, [&stopped] { stopped.count_down(); }); });
  }
  stopped.Wait();
  workers_.Stop();  // what it still does posts to the loops, which may end now
}

}  // namespace cairn::kafka_rpc
