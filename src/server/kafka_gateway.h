// The server's parts for Kafka's clients that reach the cluster through one address
// (kafka_rpc/gateway/gateway.h).
#pragma once

#include <atomic>
#include <string>

#include "cluster/peers/peers.h"
#include "env/host_port.h"
#include "kafka_rpc/kafka_server.h"
#include "server/server_config.h"

namespace cairn::server {

// Where these clients are told to go, when the gateway listens on `bound`.
env::HostPort AdvertisedGateway(const ServerConfig& config, const std::string& bound);

// Lets other nodes pass on their clients' requests. `here` is null while the server starts, and
// where Kafka's clients are not served.
void AddPassedKafkaCalls(cluster::Peers& peers, const std::atomic<kafka_rpc::KafkaServer*>& here);

}  // namespace cairn::server
