// AttemptQueue: limits how many elections, or leadership transfers, a shard has under way
// (docs/adr/0097).
//
// Belongs to the shard's loop.
//
// Invariant: an attempt waits only while another one has a place.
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
  AttemptQueue(env::Executor& loop, uint32_t places) : loop_(loop), places_(places) {}

  // Takes a free place, or else waits for one. `on_admitted` is posted only after a wait.
  Ticket Enter(Priority priority, env::Executor::Task on_admitted);
  bool IsAdmitted(Ticket ticket) const { return admitted_.contains(ticket); }
  // Ends the wait, or passes the place on. Call it once for each ticket.
  void Leave(Ticket ticket);
  // On a node that lacks CPU, all its other work waits behind the attempts, so only an eighth of
  // the places is used. It applies from the next Enter or Leave on.
  void SetLacksCpu(bool lacks_cpu) { lacks_cpu_ = lacks_cpu; }

 private:
  bool HasFreePlace() const;

  env::Executor& loop_;
  const uint32_t places_;
  bool lacks_cpu_ = false;
  Ticket last_ticket_ = 0;
  std::set<Ticket> admitted_;
  std::map<Ticket, env::Executor::Task> waiting_;  // in the order of admission
};

}  // namespace cairn::consensus
