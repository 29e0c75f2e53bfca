#include "consensus/raft/attempt_queue.h"

#include <algorithm>
#include <utility>

#include "env/ownership.h"

namespace cairn::consensus {
namespace {

// Tickets with this bit come after all others.
constexpr AttemptQueue::Ticket kLowPriorityBit = AttemptQueue::Ticket{1} << 63;
constexpr uint32_t kPlacesPerStarvedPlace = 8;

}  // namespace

bool AttemptQueue::HasFreePlace() const {
  const uint32_t usable = lacks_cpu_ ? std::max(places_ / kPlacesPerStarvedPlace, 1u) : places_;
  return admitted_.size() < usable;
}

AttemptQueue::Ticket AttemptQueue::Enter(Priority priority, env::Executor::Task on_admitted) {
  CAIRN_DCHECK_ON(loop_);
  const Ticket ticket = ++last_ticket_ | (priority == Priority::kLow ? kLowPriorityBit : 0);
  if (waiting_.empty() && HasFreePlace()) {
    admitted_.insert(ticket);
  } else {
    waiting_.emplace(ticket, std::move(on_admitted));
  }
  return ticket;
}

void AttemptQueue::Leave(Ticket ticket) {
  CAIRN_DCHECK_ON(loop_);
  waiting_.erase(ticket);
  admitted_.erase(ticket);
  while (!waiting_.empty() && HasFreePlace()) {
    auto next = waiting_.extract(waiting_.begin());
    admitted_.insert(next.key());
    loop_.Post(std::move(next.mapped()));
  }
}

}  // namespace cairn::consensus
