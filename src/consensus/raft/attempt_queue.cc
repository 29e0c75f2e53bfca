#include "consensus/raft/attempt_queue.h"

#include <utility>

#include "env/ownership.h"

namespace cairn::consensus {
namespace {

// Tickets with this bit come after all others.
constexpr AttemptQueue::Ticket kLowPriorityBit = AttemptQueue::Ticket{1} << 63;

}  // namespace

AttemptQueue::Ticket AttemptQueue::Enter(Priority priority, env::Executor::Task on_admitted) {
  CAIRN_DCHECK_ON(loop_);
  const Ticket ticket = ++last_ticket_ | (priority == Priority::kLow ? kLowPriorityBit : 0);
  if (admitted_.size() < places_) {
    admitted_.insert(ticket);
  } else {
    waiting_.emplace(ticket, std::move(on_admitted));
  }
  return ticket;
}

void AttemptQueue::Leave(Ticket ticket) {
  CAIRN_DCHECK_ON(loop_);
  waiting_.erase(ticket);
  if (admitted_.erase(ticket) == 0 || waiting_.empty()) return;

  auto next = waiting_.extract(waiting_.begin());
  admitted_.insert(next.key());
  loop_.Post(std::move(next.mapped()));
}

}  // namespace cairn::consensus
