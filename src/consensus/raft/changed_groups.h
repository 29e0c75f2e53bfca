// ChangedGroups: the groups whose replicas on this node have changed in a way that health checks
// see. So those checks read only these replicas. Thread-safe.
#pragma once

#include <utility>

#include "absl/container/flat_hash_set.h"
#include "base/mutex.h"
#include "base/types.h"

namespace cairn::consensus {

class ChangedGroups {
 public:
  // Call it after the change is visible to other threads.
  void Note(GroupId group) {
    const base::MutexLock lock(mutex_);
    groups_.insert(group);
  }

  // Returns the groups that were noted since the last call.
  absl::flat_hash_set<GroupId> Take() {
    const base::MutexLock lock(mutex_);
    return std::exchange(groups_, {});
  }

 private:
  base::Mutex mutex_;
  absl::flat_hash_set<GroupId> groups_ CAIRN_GUARDED_BY(mutex_);
};

}  // namespace cairn::consensus
