// Greeter: introduces a cluster member at the addresses where other members may be, when they do
// not know each other's current addresses.
//
// The greeting is PeerTransport's handshake, in which both ends tell their identity and address.
// The answer lists the nodes that the other end has met. The handshake also reveals a copy of this
// node's data directory. In this way a cluster finds itself again after all its nodes got new
// addresses.
//
// Belongs to one executor.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>

#include "cluster/membership/join_schedule.h"
#include "cluster/peers/peers.h"
#include "env/clock.h"
#include "env/executor.h"
#include "env/random.h"
#include "env/scope.h"

namespace cairn::cluster {

class Greeter {
 public:
  // All dependencies outlive the greeter.
  struct Dependencies {
    Peers* peers;
    env::Executor* executor;
    const env::Clock* clock;
    env::Random* random;
  };
  // How often a silent address is tried, unless the node is alone.
  static constexpr int kMaxTries = 5;

  explicit Greeter(Dependencies dependencies)
      : dependencies_(dependencies),
        schedule_(*dependencies.random),
        scope_(*dependencies.executor) {}

  // Greets the addresses that were not greeted yet. With `alone` it greets all of them on every
  // call. Call it about once a second.
  void Poll(std::set<std::string> addresses, bool alone);

 private:
  void OnAnswer(const std::string& address, const absl::StatusOr<std::string>& answer);

  const Dependencies dependencies_;
  JoinSchedule schedule_;
  std::map<std::string, int> tries_;  // by address; kMaxTries: greeted, or given up
  std::set<std::string> learned_;     // addresses from the answers
  env::Scope scope_;
};

}  // namespace cairn::cluster
