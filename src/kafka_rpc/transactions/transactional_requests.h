// What the handlers of transactional requests share.
#pragma once

#include <memory>
#include <string_view>

#include "absl/functional/any_invocable.h"
#include "kafka_rpc/call.h"
#include "kafka_rpc/services.h"
#include "transactions/transaction_calls.h"

namespace cairn::kafka_rpc {

inline bool MayTransact(const Call& call, std::string_view id) {
  return call.client().Check(security::Action::kProduce, transactions::PolicyObject(id));
}

// A client that may use an id may see it, even where a rule forbids to describe it.
inline bool MaySeeTransaction(const Call& call, std::string_view id) {
  const std::string object = transactions::PolicyObject(id);
  return call.client().May(security::Action::kProduce, object) ||
         call.client().Check(security::Action::kDescribe, object);
}

// The code for an error of the coordinator, as the API and version of the call have it.
kafka::ErrorCode TransactionErrorFor(const Call& call, kafka::ErrorCode error);

// Closes the client's connection if `error` requires it; the call is then not answered.
bool ClosesConnection(Call& call, kafka::ErrorCode error);

// Checks the permission for the id, and asks its coordinator. `done` gets the code for the client,
// on any thread, unless the connection is closed.
void AskCoordinator(const Services& services, const std::shared_ptr<Call>& call,
                    transactions::Request request, transactions::TransactionService::Done done);

}  // namespace cairn::kafka_rpc
