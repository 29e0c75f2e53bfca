// CompactionMarks: tracks how far the members are clean, for the groups that this node leads.
//
// A replica may drop a deletion only when no other member still has an older record of its key.
// Otherwise a replica that never gets the deletion would show that record again. The mark is the
// offset up to which every member is clean, absent members included. See docs/adr/0028.
//
// Belongs to the controller's loop; asks the groups on their own loops.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>

#include "base/types.h"
#include "broker/replica_host.h"
#include "cluster/peers/peers.h"
#include "cluster/replicas/clean_report.h"
#include "env/executor.h"
#include "env/scope.h"

namespace cairn::cluster {

// Nodes that have reported an empty log for a group.
class EmptyNodes {
 public:
  void Add(GroupId group, Index configuration, NodeId node) {
    Said& said = groups_[group];
    said.configuration = configuration;
    said.nodes.insert(node);
  }
  // True if the node reported it under this configuration of the group. An earlier report proves
  // nothing, because the node may have been a member since.
  bool Has(GroupId group, Index configuration, NodeId node) const {
    const auto said = groups_.find(group);
    return said != groups_.end() && said->second.configuration == configuration &&
           said->second.nodes.contains(node);
  }

 private:
  struct Said {
    Index configuration;
    std::set<NodeId> nodes;
  };
  std::map<GroupId, Said> groups_;
};

class CompactionMarks {
 public:
  // All dependencies outlive the last task of the loop.
  struct Dependencies {
    env::Executor* loop;
    broker::ReplicaHost* host;
    Peers* peers;
    // The archived end of a group that this node leads; UINT64_MAX without an archive.
    std::function<Offset(GroupId)> archived_end;
  };
  // Serves calls::Clean, for this node's own reports, too.
  explicit CompactionMarks(Dependencies dependencies);
  void Stop() { scope_.Stop(); }

  EmptyNodes empty_nodes() const;

 private:
  struct Said {
    Offset clean;
    bool empty = false;
  };
  struct Group {
    Index configuration;
    std::map<NodeId, Said> said;
  };

  void Take(NodeId from, const CleanReport& report, absl::AnyInvocable<void(CleanAnswer)> done);
  CleanAnswer::Log Judge(NodeId from, const CleanReport::Log& log,
                         const consensus::ReplicaStatus& status);

  const Dependencies dependencies_;
  std::map<GroupId, Group> groups_;
  env::Scope scope_;
};

}  // namespace cairn::cluster
