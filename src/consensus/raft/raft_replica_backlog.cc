// RaftReplica: a follower writes its backlog at the rate of the node's bulk budget (docs/adr/0081).
//
// To the core and the leader, this looks like a slow disk. The leader's window bounds what waits.
#include <utility>

#include "consensus/raft/raft_replica.h"
#include "log/bulk_budget.h"

namespace cairn::consensus {

void RaftReplica::StoreOrDelay(StoreEntries store) {
  if (store.entries.empty()) return;
  log::BulkBudget* const budget = log_->options().bulk_budget.get();
  const bool may_wait = Runs() && !is_leader() && budget != nullptr;
  if (!may_wait || !backlog_.Delays(store, stored_last_)) {
    StoreBacklog(INT64_MAX);
    return Store(std::move(store), /*is_backlog=*/false);
  }

  const int64_t now_ns = dependencies_.clock->MonotonicNs();
  backlog_.Add(std::move(store), *budget, now_ns);
  StoreBacklog(now_ns);
}

void RaftReplica::StoreBacklog(int64_t due_ns) {
  while (auto next = backlog_.TakeDue(due_ns)) {
    // The pause was not the disk's.
    core_->OnDiskProgress(NowMs());
    Store(std::move(next->store), next->is_backlog);
  }
  const std::optional<int64_t> timer_ns = backlog_.StartTimer();
  if (!timer_ns) return;

  dependencies_.loop->PostAfter(*timer_ns - due_ns, [weak = weak_from_this()] {
    const auto self = weak.lock();
    if (self == nullptr) return;
    self->backlog_.OnTimer();
    if (self->Runs()) self->StoreBacklog(self->dependencies_.clock->MonotonicNs());
  });
}

}  // namespace cairn::consensus
