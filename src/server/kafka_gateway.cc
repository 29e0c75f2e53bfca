#include "server/kafka_gateway.h"

#include <utility>

#include "absl/status/status.h"
#include "cluster/peers/peer_calls.h"

namespace cairn::server {

env::HostPort AdvertisedGateway(const ServerConfig& config, const std::string& bound) {
  const std::string& advertised = config.kafka_gateway_advertise_addr;
  // ValidateConfig has read the one, and the listener has made the other.
  env::HostPort address = env::ParseHostPort(advertised.empty() ? bound : advertised).value();
  if (address.host == "0.0.0.0" || address.host == "::") address.host = "127.0.0.1";
  return address;
}

void AddPassedKafkaCalls(cluster::Peers& peers, const std::atomic<kafka_rpc::KafkaServer*>& here) {
  peers.Serve<cluster::calls::Kafka>([&here](NodeId, std::string request, auto respond) {
    kafka_rpc::KafkaServer* const server = here;
    if (server == nullptr)
      return respond(absl::UnavailableError("this node is not currently serving Kafka clients"));
    server->AnswerPassed(std::move(request), std::move(respond));
  });
}

}  // namespace cairn::server
