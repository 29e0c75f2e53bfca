// FollowerBacklog: the entries of a follower that wait for the node's bulk budget, and those that
// came after them (docs/adr/0081).
//
// It sits between the core's StoreEntries and the group commit. The leader's window bounds it.
// Thread-compatible. Times are monotonic.
//
// Invariant: entries leave in the order in which they were added.
#pragma once

#include <cstdint>
#include <optional>

#include "base/lazy_deque.h"
#include "base/types.h"
#include "consensus/raft/raft_core.h"
#include "log/bulk_budget.h"
#include "log/growth_credit.h"

namespace cairn::consensus {

class FollowerBacklog {
 public:
  struct Step {
    StoreEntries store;
    int64_t due_ns;
    bool is_backlog;  // no producer waits for it
  };

  // Call it for each message with entries, before the core gets it.
  void NoteMessage(const AppendEntries& append);
  // Whether `store` has to pass through this queue: the leader lets it wait, or earlier entries
  // wait. Entries that replace others never do. `stored_last` was the last one to leave.
  bool Delays(const StoreEntries& store, Index stored_last) const;
  // Charges `budget` for the entries that may wait. Requires Delays.
  void Add(StoreEntries store, log::BulkBudget& budget, int64_t now_ns);
  // Removes the next step, if it is due by then.
  std::optional<Step> TakeDue(int64_t due_ns);
  void Clear() { steps_.clear(); }

  // Returns when the owner's timer is due, or nullopt if nothing waits or the timer is running.
  std::optional<int64_t> StartTimer();
  void OnTimer() { has_timer_ = false; }

 private:
  bool MayWait(const StoreEntries& store) const {
    return store.entries.back().header.index <= waitable_end_;
  }

  base::LazyDeque<Step> steps_;
  // Of the leader's last message with entries: their end if they may wait, and its commit index.
  Index waitable_end_;
  Index leader_commit_;
  log::GrowthCredit credit_;
  bool has_timer_ = false;
};

}  // namespace cairn::consensus
