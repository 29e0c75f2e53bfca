// ShareSession: the partitions from which a share consumer fetches over one connection.
//
// The records that it has acquired come back when it ends. Belongs to the connection's loop.
#pragma once

#include <cstdint>
#include <set>
#include <string>

#include "groups/places.h"

namespace cairn::groups {
class ShareAgents;
}  // namespace cairn::groups

namespace cairn::kafka_rpc {

struct ShareSession {
  static constexpr int32_t kOpeningEpoch = 0;
  static constexpr int32_t kClosingEpoch = -1;

  std::string group;
  std::string member;
  int64_t id = 0;
  int32_t epoch = kOpeningEpoch;  // of its last request
  std::set<groups::Place> partitions = {};
  int64_t last_fetch = 0;  // the id of that request

  // Takes the epoch of the next request, unless it is old. Epochs may be skipped, because
  // acknowledgements may use another connection.
  bool Advance(int32_t next_epoch);
  // Ends the session without its client.
  void Abandon(groups::ShareAgents& agents) const;
};

}  // namespace cairn::kafka_rpc
