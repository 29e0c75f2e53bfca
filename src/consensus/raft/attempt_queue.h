// AttemptQueue: limits how many elections, or leadership transfers, a shard has under way
// (docs/adr/0097).
//
// Belongs to the shard's loop.
//
// Invariant: an attempt waits only while all places are taken.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>

#include "env/executor.h"

namespace cairn::consensus {

class AttemptQueue {
 public:
  using Ticket = uint64_t;  // never 0
  // Attempts that keep failing must not delay the others.
  enum class Priority : uint8_t { kNormal, kLow };

  // `loop` outlives the queue.
  AttemptQueue(env::Executor& loop, size_t places) : loop_(loop), places_(places) {}

  // Takes a free place, or else waits for one. `on_admitted` is posted only after a wait.
  Ticket Enter(Priority priority, env::Executor::Task on_admitted);
  bool IsAdmitted(Ticket ticket) const { return admitted_.contains(ticket); }
  // Ends the wait, or passes the place on. Call it once for each ticket.
  void Leave(Ticket ticket);

 private:
  env::Executor& loop_;
  const size_t places_;
  Ticket last_ticket_ = 0;
  std::set<Ticket> admitted_;
  std::map<Ticket, env::Executor::Task> waiting_;  // in the order of admission
};

}  // namespace cairn::consensus
