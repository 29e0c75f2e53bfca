// What the handlers of transactional requests share.
#pragma once

#include <memory>
#include <string_view>

#include "absl/functional/any_invocable.h"
#include "kafka_rpc/call.h"
#include "kafka_rpc/services.h"
#include "transactions/transaction_calls.h"

namespace cairn::kafka_rpc {

// The code for an error of the coordinator, as the API and version of the call have it.
kafka::ErrorCode TransactionErrorFor(const Call& call, kafka::ErrorCode error);

// Closes the client's connection if `error` requires it; the call is then not answered.
bool ClosesConnection(Call& call, kafka::ErrorCode error);

// Checks the permission for the id, and asks its coordinator. `done` gets the code for the client,
// on any thread, unless the connection is closed.
void AskCoordinator(const Services& services, const std::shared_ptr<Call>& call,
                    transactions::Request request, transactions::TransactionService::Done done);

}  // namespace cairn::kafka_rpc
