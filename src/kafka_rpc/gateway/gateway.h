// Gateway: what clients are told that reach the cluster through one address.
//
// Kafka's clients go to the leader of each partition and to the coordinator of each group, at the
// address that this node advertises. A forwarded port or a load balancer has one address only. So
// clients of a gateway are told that every broker is at that address. Whichever node they reach
// carries out what it can, and passes the rest on (pass_on.h).
#pragma once

#include <cstdint>
#include <string_view>

#include "env/host_port.h"

namespace cairn::kafka_rpc {

struct Services;

// Which brokers a client of a gateway is told of (docs/adr/0033).
enum class BrokerView : uint8_t {
  kEachNode,   // the nodes, with their ids
  kOneBroker,  // one broker that has every replica, leads and coordinates
};

// For the software name in ApiVersions, which may be empty. Applications rename librdkafka.
constexpr bool MayBeLibrdkafka(std::string_view software) {
  return software != "apache-kafka-java" && software != "sarama" && software != "kgo";
}

// The view for a client that has sent ApiVersions with this software name, or with none. librdkafka
// before 2.10 confuses brokers that share an address; kafkajs lists each group once for each
// broker.
constexpr BrokerView BrokerViewFor(std::string_view software) {
  return MayBeLibrdkafka(software) ? BrokerView::kOneBroker : BrokerView::kEachNode;
}

struct Gateway {
  // The id of the one broker: the same from every node, because a load balancer may lead a client
  // to any. Nodes of the cluster have ids from 1 on.
  static constexpr int32_t kNodeId = 0;

  env::HostPort advertised;
  const Services& here;  // of requests that this node answers as the node that it is
};

}  // namespace cairn::kafka_rpc
