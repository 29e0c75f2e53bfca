// The addresses of the leaders that a response names, because the client may not know these nodes
// yet (KIP-951).
#pragma once

#include <list>
#include <string>
#include <vector>

#include "cluster/node/node.h"
#include "kafka/messages_common.h"

namespace cairn::kafka_rpc {

// Thread-compatible.
class LeaderEndpoints {
 public:
  using List = kafka::Tagged<std::vector<kafka::NodeEndpoint>>;

  // Adds the leader to `list`, which then borrows from this object. Does nothing if the list has
  // it, or if its address is unknown; then the client asks for metadata.
  void Add(const cluster::Node& node, NodeId leader, List& list);

 private:
  std::list<std::string> texts_;
};

}  // namespace cairn::kafka_rpc
