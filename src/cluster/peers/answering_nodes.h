// AnsweringNodes: the nodes that this node hears. Clients are sent only to them.
//
// Clients call every listed node, and wait for dead ones. So silent nodes are left out. If this
// node hears no majority, it may be cut off itself, and lists all nodes. Thread-safe.
#pragma once

#include <cstddef>
#include <set>
#include <utility>
#include <vector>

#include "base/mutex.h"
#include "base/types.h"

namespace cairn::cluster {

class AnsweringNodes {
 public:
  // `members` counts all nodes, this one included. `heard` holds the nodes that answer.
  void Update(size_t members, std::set<NodeId> heard, std::vector<NodeId> missing_voters) {
    const base::MutexLock lock(mutex_);
    knows_ = heard.size() > members / 2;
    heard_ = std::move(heard);
    missing_voters_ = std::move(missing_voters);
  }

  bool Has(NodeId node) const {
    const base::MutexLock lock(mutex_);
    return !knows_ || heard_.contains(node);
  }
  // True if the node answers now, even while this node hears no majority.
  bool Hears(NodeId node) const {
    const base::MutexLock lock(mutex_);
    return heard_.contains(node);
  }
  std::set<NodeId> heard() const {
    const base::MutexLock lock(mutex_);
    return heard_;
  }
  // The controller's silent voters, if the others are no majority. Otherwise empty.
  std::vector<NodeId> missing_voters() const {
    const base::MutexLock lock(mutex_);
    return missing_voters_;
  }

 private:
  mutable base::Mutex mutex_;
  bool knows_ CAIRN_GUARDED_BY(mutex_) = false;
  std::set<NodeId> heard_ CAIRN_GUARDED_BY(mutex_);
  std::vector<NodeId> missing_voters_ CAIRN_GUARDED_BY(mutex_);
};

}  // namespace cairn::cluster
