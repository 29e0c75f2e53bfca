// cairn.v1.Transactions: transactional producers, and what operators ask about them.
#pragma once

#include "cairn/v1/transactions.pb.h"
#include "rpc/service_context.h"
#include "rpc/unary_call.h"
#include "transactions/transaction_service.h"

namespace cairn::rpc {

class TransactionsService final {
 public:
  // The referents outlive the service.
  TransactionsService(const ServiceContext& context, transactions::TransactionService& transactions)
      : context_(context), transactions_(transactions) {}

  void AddTo(Methods& methods);

 private:
  void InitProducer(UnaryCall* call, const v1::InitProducerRequest* request,
                    v1::InitProducerResponse* response);
  void WriteRecords(UnaryCall* call, const v1::WriteRecordsRequest* request,
                    v1::WriteRecordsResponse* response);
  void WriteOffsets(UnaryCall* call, const v1::WriteOffsetsRequest* request,
                    v1::WriteOffsetsResponse* response);
  void EndTransaction(UnaryCall* call, const v1::EndTransactionRequest* request,
                      v1::EndTransactionResponse* response);
  void ListTransactions(UnaryCall* call, const v1::ListTransactionsRequest* request,
                        v1::ListTransactionsResponse* response);
  void DescribeTransaction(UnaryCall* call, const v1::DescribeTransactionRequest* request,
                           v1::DescribeTransactionResponse* response);
  void AbortTransaction(UnaryCall* call, const v1::AbortTransactionRequest* request,
                        v1::AbortTransactionResponse* response);

  void Describe(const CallGuard& guard, const transactions::Transaction& state,
                v1::Transaction& to) const;

  const ServiceContext& context_;
  transactions::TransactionService& transactions_;
};

}  // namespace cairn::rpc
