#include "consensus/raft/follower_backlog.h"

#include <utility>

namespace cairn::consensus {
namespace {

// Commits wait behind a whole step, so a message is written in several.
constexpr uint64_t kBacklogStepBytes = 128 << 10;

}  // namespace

void FollowerBacklog::NoteMessage(const AppendEntries& append) {
  waitable_end_ = append.may_wait ? append.entries.back().header.index : Index();
  leader_commit_ = append.commit;
}

bool FollowerBacklog::Delays(const StoreEntries& store, Index stored_last) const {
  if (steps_.empty()) return store.first > stored_last && MayWait(store);
  return store.first > steps_.back().store.entries.back().header.index;
}

void FollowerBacklog::Add(StoreEntries store, log::BulkBudget& budget, int64_t now_ns) {
  if (!MayWait(store)) {
    steps_.push_back({.store = std::move(store), .due_ns = now_ns, .is_backlog = false});
    return;
  }

  for (auto entry = store.entries.begin(); entry != store.entries.end();) {
    StoreEntries step{.first = entry->header.index, .entries = {}};
    uint64_t bytes = 0;
    for (; entry != store.entries.end() && bytes < kBacklogStepBytes; ++entry) {
      bytes += entry->size_bytes();
      step.entries.push_back(std::move(*entry));
    }

    const uint64_t charged = credit_.UncoveredBytes(
        {.log_end = leader_commit_.value(), .count = step.entries.size(), .bytes = bytes}, now_ns);
    const int64_t pause_ns = budget.Charge(charged, now_ns);
    steps_.push_back({.store = std::move(step), .due_ns = now_ns + pause_ns, .is_backlog = true});
  }
}

std::optional<FollowerBacklog::Step> FollowerBacklog::TakeDue(int64_t due_ns) {
  if (steps_.empty() || steps_.front().due_ns > due_ns) return std::nullopt;
  Step next = std::move(steps_.front());
  steps_.pop_front();
  return next;
}

std::optional<int64_t> FollowerBacklog::StartTimer() {
  if (steps_.empty() || has_timer_) return std::nullopt;
  has_timer_ = true;
  return steps_.front().due_ns;
}

}  // namespace cairn::consensus
