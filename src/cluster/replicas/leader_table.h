// LeaderTable: the leader of each group, as the leaders have announced it. It serves groups without
// a local replica; local replicas learn the leader from Raft. Thread-safe.
#pragma once

#include "absl/container/flat_hash_map.h"
#include "base/mutex.h"
#include "base/types.h"

namespace cairn::cluster {

class LeaderTable {
 public:
  // The newest term wins.
  void Note(GroupId group, NodeId leader, Term term) {
    base::MutexLock lock(mutex_);
    Entry& entry = entries_[group];
    if (term >= entry.term) entry = {leader, term};
  }
  void Forget(GroupId group) {
    base::MutexLock lock(mutex_);
    entries_.erase(group);
  }
  struct Entry {
    NodeId leader;  // 0: unknown
    Term term;
  };
  Entry Find(GroupId group) const {
    base::MutexLock lock(mutex_);
    const auto it = entries_.find(group);
    return it == entries_.end() ? Entry() : it->second;
  }

 private:
  mutable base::Mutex mutex_;
  absl::flat_hash_map<GroupId, Entry> entries_ CAIRN_GUARDED_BY(mutex_);
};

}  // namespace cairn::cluster
