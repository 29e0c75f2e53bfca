// NetworkFaults: what silent nodes and broken connections mean for the partitions of a cluster, in
// a line for each cause.
//
// Pure. From what the controller hears itself, what nodes say that they do not reach, and what the
// leaders of groups see of their followers.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/types.h"
#include "cluster/plan/metadata.h"
#include "cluster/plan/observed.h"

namespace cairn::cluster {

struct Wait {
  std::string about;  // "node 3 (name)", "partition orders/2", "group 0"
  std::string why;    // "does not answer for 42 s; writing goes on; start it again"
};

// "3 replicas", "1 replica".
std::string Plural(size_t count, std::string_view thing);

class NetworkFaults {
 public:
  // Both outlive it.
  NetworkFaults(const Metadata& metadata, const Observed& observed, int64_t now_ms);

  // The partitions with a replica on a node that the controller does not hear.
  struct Loss {
    size_t led_elsewhere = 0;  // it should lead them, and others do
    size_t leaderless = 0;     // most of their replicas are silent
    size_t unproven = 0;       // the others that are not known to accept writes
    size_t replicas = 0;
    size_t movable = 0;  // another node could take the replica
  };
  Loss LossOf(NodeId silent) const;

  // One for each cause between nodes that the controller hears: the controller's own trouble with
  // silent nodes is told with these.
  std::vector<Wait> Waits() const;

 private:
  struct Link {
    LinkFault fault;
    std::string address;
    int64_t for_ms = 0;
  };
  using Ends = std::pair<NodeId, NodeId>;  // from, to
  using Faults = std::map<Ends, Link>;

  void LookAtPartition(GroupId group, const PartitionInfo& partition,
                       const std::set<NodeId>& usable);
  bool AcceptsWrites(GroupId group) const;
  void AddReports();
  std::string AddressOf(NodeId node, LinkFault fault) const;
  Wait Describe(const std::set<NodeId>& hubs, const Faults& faults) const;

  const Metadata& metadata_;
  const Observed& observed_;
  const int64_t now_ms_;
  std::map<NodeId, Loss> losses_;
  Faults faults_;
  std::map<Ends, size_t> behind_;  // partitions whose leader does not reach a follower
};

}  // namespace cairn::cluster
