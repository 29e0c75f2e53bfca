// LossTransactions: what an accepted loss needs from the transaction coordinators, which belong to
// a higher layer. Thread-safe; callbacks run on any thread, unless the node stops.
#pragma once

#include <optional>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "broker/transaction_states.h"
#include "cluster/plan/recovery/loss_plan.h"
#include "log/batch.h"

namespace cairn::cluster {

// A transaction that is open in the surviving log. Its marker may be lost.
struct InDoubtTransaction {
  broker::OpenTransaction open;
  int64_t last_number = 0;  // in the producer's last marker in that log
  std::optional<bool> archived_as_committed = {};
};

class LossTransactions {
 public:
  virtual ~LossTransactions() = default;

  // Sets LossDecision::transactions.
  virtual void Name(std::vector<LossDecision> decisions,
                    absl::AnyInvocable<void(std::vector<LossDecision>)> done) = 0;
  // Aborts the running transactions that include the partition, and fences their producers. Then it
  // returns a marker for each of `in_doubt`. It waits up to a minute for the coordinators.
  using MarkersDone = absl::AnyInvocable<void(std::vector<log::Batch> markers)>;
  virtual void DecideMarkers(GroupId partition, std::vector<InDoubtTransaction> in_doubt,
                             MarkersDone done) = 0;
};

}  // namespace cairn::cluster
