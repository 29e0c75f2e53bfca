// Decides a transaction that is open in a log which may have lost its marker (docs/adr/0063). Pure.
#pragma once

#include "cluster/loss/loss_transactions.h"
#include "transactions/transaction_records.h"

namespace cairn::transactions {

// The request for its marker. `known` is the coordinator's state of the producer, or null. It must
// have been read after any running transaction of the producer in this partition was ended.
log::Batch MarkerFor(const cluster::InDoubtTransaction& in_doubt, const Transaction* known);

}  // namespace cairn::transactions
