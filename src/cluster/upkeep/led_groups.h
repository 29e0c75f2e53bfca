// LedGroups: the last view of each partition that this node leads, which of them the next round has
// to visit, and which the controller has yet to hear of. Belongs to the controller's loop.
//
// A group that sleeps at its target is not visited until it wakes, or something changes that its
// view depends on.
#pragma once

#include <map>
#include <set>
#include <utility>
#include <vector>

#include "cluster/plan/metadata.h"
#include "cluster/replicas/lag_table.h"
#include "cluster/upkeep/group_keeper.h"

namespace cairn::cluster {

class LedGroups {
 public:
  void Visit(GroupId group) { due_.insert(group); }
  void VisitAll();
  void VisitChangedTopics(const Metadata& before, const Metadata& now);
  std::set<GroupId> TakeDue() { return std::exchange(due_, {}); }
  // The result of a round. Returns true if the lagging replicas have changed.
  bool Update(KeptGroups& kept);

  const GroupReport& views() const { return views_; }
  std::vector<LagReport::Replica> Lagging() const;

  // The next TakeUnreported has all groups.
  void ReportAll() { reports_all_ = true; }
  // In parts of at most kMaxGroupsPerReport.
  std::vector<GroupReport> TakeUnreported();

 private:
  GroupReport views_;
  std::map<GroupId, std::vector<NodeId>> lagging_;
  std::set<GroupId> due_;
  std::set<GroupId> unreported_;
  bool reports_all_ = true;
};

}  // namespace cairn::cluster
