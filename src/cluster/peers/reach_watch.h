// ReachWatch: finds the nodes that this node reaches badly or not at all. The controller needs this
// report, because it may hear all nodes itself.
//
// Belongs to the controller's loop.
#pragma once

#include <cstdint>
#include <functional>
#include <map>

#include "base/types.h"
#include "cluster/peers/peers.h"
#include "cluster/plan/health/reach_report.h"
#include "cluster/plan/metadata.h"
#include "cluster/plan/observed.h"
#include "env/clock.h"
#include "env/executor.h"
#include "env/scope.h"

namespace cairn::cluster {

class ReachWatch {
 public:
  // All dependencies outlive the watch.
  struct Dependencies {
    env::Clock* clock;
    env::Executor* loop;
    Peers* peers;
    NodeId self;
  };
  explicit ReachWatch(const Dependencies& dependencies);

  // Returns the current state, based on received messages, gossip and occasional large probes. Call
  // it every second.
  ReachReport Poll(const Metadata& metadata, const std::map<NodeId, GossipObservation>& gossip);

 private:
  struct Probes {
    int64_t sent_ms = 0;
    int64_t failing_since_ms = 0;
    int failures = 0;       // in a row
    bool has_hung = false;  // one of those was lost, rather than rejected
    bool under_way = false;
  };

  int64_t NowMs() const { return dependencies_.clock->MonotonicNs() / 1'000'000; }
  void Probe(NodeId node, int64_t now_ms);
  void OnProbed(NodeId node, int64_t sent_ms, const absl::Status& answer);

  const Dependencies dependencies_;
  const int64_t since_ms_;  // when the watch began to listen
  std::map<NodeId, Probes> probes_;
  env::Scope scope_;
};

}  // namespace cairn::cluster
