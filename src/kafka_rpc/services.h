// What the handlers of requests work with.
#pragma once

#include <memory>

#include "cluster/node/node.h"
#include "env/clock.h"
#include "env/worker_pool.h"
#include "groups/coordinators.h"
#include "kafka_rpc/call.h"
#include "kafka_rpc/gateway/gateway.h"
#include "kafka_rpc/kafka_observer.h"
#include "kafka_rpc/topics/topic_ids.h"
#include "transactions/transaction_service.h"

namespace cairn::kafka_rpc {

// All referents outlive the connections. Thread-safe.
struct Services {
  cluster::Node& node;
  groups::Coordinators& groups;
  transactions::TransactionService& transactions;
  TopicIds& topic_ids;
  env::Clock& clock;
  env::Workers& workers;  // for what reads the disk or takes a millisecond
  KafkaObserver& observer;
  Guards guards;
  bool auto_create = true;           // clients may make topics by asking for them
  const Gateway* gateway = nullptr;  // null: clients reach each node at its own address
};

// Whether the client is told of one broker in the place of the nodes. On the call's loop.
inline bool SeesOneBroker(const Services& services, const Call& call) {
  return services.gateway != nullptr && call.broker_view() == BrokerView::kOneBroker;
}

// Carries out a request whose header is read: answers or refuses the call, now or later. On the
// loop of the call's connection.
void Dispatch(const Services& services, const std::shared_ptr<Call>& call);

}  // namespace cairn::kafka_rpc
