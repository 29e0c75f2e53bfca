#include "rpc/transactions/transactions_service.h"

#include <algorithm>
#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/error_info.h"
#include "base/escaped_name.h"
#include "base/gather.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "groups/group_errors.h"
#include "log/records.h"
#include "rpc/append_call.h"
#include "rpc/groups/group_codec.h"
#include "rpc/produce_partition.h"

namespace cairn::rpc {
namespace {

using transactions::Operation;

constexpr int32_t kDefaultTransactionTimeoutMs = 60'000;

absl::Status TransactionStatus(kafka::ErrorCode error, const std::string& id) {
  using absl::StatusCode;
  using kafka::ErrorCode;
  const std::string name = base::StrCat("transactional id '", id, "'");
  if (groups::IsPassing(error) || error == ErrorCode::kConcurrentTransactions) {
    return base::MakeError(StatusCode::kUnavailable,
                           "a transaction coordinator is not ready; try again. If this lasts, see "
                           "the log of this node",
                           base::reason::kNotLeader);
  }
  switch (error) {
    case ErrorCode::kNone:
      return absl::OkStatus();
    case ErrorCode::kProducerFenced:
      return base::MakeError(StatusCode::kFailedPrecondition,
                             base::StrCat("the producer of ", name,
                                          " is fenced: its transaction has timed out, or another "
                                          "instance or an operator has aborted it"),
                             base::reason::kProducerFenced);
    case ErrorCode::kInvalidProducerMapping:
    case ErrorCode::kUnknownTransaction:
      return base::MakeError(StatusCode::kNotFound,
                             base::StrCat(name, " is unknown or has expired"),
                             base::reason::kUnknownTransaction);
    case ErrorCode::kInvalidTransactionState:
    case ErrorCode::kTransactionAbortable:
      return base::MakeError(
          StatusCode::kFailedPrecondition,
          base::StrCat(name, " has no open transaction: it has ended or timed out"),
          base::reason::kTransactionOver);
    case ErrorCode::kInvalidTransactionTimeout:
      return absl::InvalidArgumentError(
          "timeout_ms is negative or above the node's transaction_max_timeout_ms");
    case ErrorCode::kPolicyViolation:
      return base::MakeError(StatusCode::kResourceExhausted,
                             std::string(transactions::kNoRoomForId), base::reason::kQuotaExceeded);
    case ErrorCode::kInvalidRequest:
      return absl::InvalidArgumentError(base::StrCat(
          "a transactional id has 1 to ", transactions::kMaxIdBytes,
          " bytes, and a transaction at most ", transactions::kMaxTransactionPartitions,
          " partitions and ", transactions::kMaxTransactionGroups, " groups"));
    default:
      return groups::StatusOf(error, "");
  }
}

// Whether the caller may produce with the id, which must be valid. Ends the call if not.
bool MayUseTransaction(UnaryCall& call, const std::string& id) {
  if (!call.MayUse(base::UnescapeName(id))) return false;
  if (!id.empty()) return true;
  call.End(TransactionStatus(kafka::ErrorCode::kInvalidRequest, id));
  return false;
}

template <typename Message>
transactions::Request RequestOfProducer(Operation operation, const Message& message) {
  const int32_t epoch = message.producer().epoch();
  return {.operation = operation,
          .id = base::UnescapeName(message.id()),
          .producer = {message.producer().producer_id(),
                       static_cast<int16_t>(std::in_range<int16_t>(epoch) ? epoch : -1)}};
}

void WriteProducer(transactions::ProducerEpoch producer, v1::ProducerEpoch& to) {
  to.set_producer_id(producer.id);
  to.set_epoch(producer.epoch);
}

// Ends the call with the coordinator's answer.
template <typename Response>
auto AnswerWithProducer(UnaryCall* call, const std::string& id, Response* response) {
  return [call, &id, response](const transactions::Answer& answer) {
    WriteProducer(answer.producer, *response->mutable_producer());
    call->End(TransactionStatus(answer.error, id));
  };
}

log::Batch BuildTransactionBatch(const v1::WriteRecordsRequest::Batch& from, int64_t now_ms) {
  log::BatchBuilder builder;
  log::RecordView view;
  for (const auto& record : from.records()) {
    view = {.timestamp_ms = record.timestamp_ms() != 0 ? record.timestamp_ms() : now_ms};
    if (record.has_key()) view.key = record.key();
    if (record.has_value()) view.value = record.value();
    for (const auto& header : record.headers()) {
      view.headers.push_back({.name = header.name()});
      if (header.has_value()) view.headers.back().value = header.value();
    }
    builder.Add(view);
  }
  return builder.Take();
}

struct TransactionAppend {
  std::shared_ptr<broker::Partition> partition;
  GroupId group;
  log::Batch batch;
};

absl::StatusOr<std::vector<TransactionAppend>> ReadAppends(const ServiceContext& context,
                                                           const CallReport& report,
                                                           const v1::WriteRecordsRequest& request) {
  const auto view = context.node.metadata();
  std::vector<TransactionAppend> appends;
  std::set<GroupId> seen;
  for (const auto& batch : request.batches()) {
    if (batch.topic().empty() || batch.records().empty() || batch.base_sequence() < 0) {
      return absl::InvalidArgumentError(
          "a batch needs a `topic`, `records`, and a `base_sequence` of 0 or more");
    }
    CAIRN_RETURN_IF_ERROR(report.Check(operations::kProduce, {.name = batch.topic()}));
    CAIRN_RETURN_IF_ERROR(
        operations::AuthorizeAppend(context.node, report, {.topic = batch.topic()}));
    CAIRN_RETURN_IF_ERROR(CheckOmittedPartition(context, batch));
    const PartitionId partition(batch.partition());
    CAIRN_RETURN_IF_ERROR(context.broker.FindPartition(batch.topic(), partition).status());
    const cluster::Topic* const topic = view->metadata.FindTopic(batch.topic());
    const auto number = static_cast<size_t>(partition.value());
    if (topic == nullptr || number >= topic->partitions.size()) {
      return base::MakeError(absl::StatusCode::kUnavailable,
                             "the topic has just changed; try again", base::reason::kNotLeader);
    }
    const GroupId group = topic->group(number);
    if (!seen.insert(group).second) {
      return absl::InvalidArgumentError(
          base::StrCat("there are two batches for ", batch.topic(), "/", number));
    }
    appends.push_back({context.node.OpenPartition(group), group,
                       BuildTransactionBatch(batch, context.clock.WallMs())});
    appends.back().batch.base_sequence = batch.base_sequence();
  }
  if (appends.empty()) return absl::InvalidArgumentError("there are no `batches`");
  return appends;
}

// Ends the call when all batches are answered.
void AppendInTransaction(std::vector<TransactionAppend> appends, const transactions::Answer& added,
                         UnaryCall* call, v1::WriteRecordsResponse* response) {
  response->mutable_offsets()->Resize(static_cast<int>(appends.size()), 0);
  const base::Gather<absl::Status> all(
      [call](absl::Status&& status) { call->End(std::move(status)); });
  int index = 0;
  for (TransactionAppend& append : appends) {
    append.batch.producer_id = added.producer.id;
    append.batch.producer_epoch = added.producer.epoch;
    append.batch.transaction = {log::TransactionRole::kRecords, added.number};
    append.batch.sender = call->report().pool_user();
    append.partition->Produce(
        std::move(append.batch), std::nullopt,
        all.Part([response, i = index++, kept = append.partition](
                     absl::Status& status, const absl::StatusOr<broker::ProduceResult>& result) {
          if (result.ok()) return response->set_offsets(i, result->base_offset.value());
          if (status.ok() || groups::IsPassing(status))
            status = result.status();  // prefers a permanent error
        }));
  }
}

}  // namespace

void TransactionsService::AddTo(Methods& methods) {
  const auto add = [&](std::string_view path, const operations::Operation& operation, auto run) {
    AddUnary(methods, context_, path, operation, this, run);
  };
  add("/cairn.v1.Transactions/InitProducer", operations::kTransact,
      &TransactionsService::InitProducer);
  add("/cairn.v1.Transactions/WriteRecords", operations::kProduceInTransaction,
      &TransactionsService::WriteRecords);
  add("/cairn.v1.Transactions/WriteOffsets", operations::kTransact,
      &TransactionsService::WriteOffsets);
  add("/cairn.v1.Transactions/EndTransaction", operations::kTransact,
      &TransactionsService::EndTransaction);
  add("/cairn.v1.Transactions/ListTransactions", operations::kListTransactions,
      &TransactionsService::ListTransactions);
  add("/cairn.v1.Transactions/DescribeTransaction", operations::kDescribeTransaction,
      &TransactionsService::DescribeTransaction);
  add("/cairn.v1.Transactions/AbortTransaction", operations::kTransact,
      &TransactionsService::AbortTransaction);
}

void TransactionsService::InitProducer(UnaryCall* call, const v1::InitProducerRequest* request,
                                       v1::InitProducerResponse* response) {
  if (!MayUseTransaction(*call, request->id())) return;
  transactions_.Ask({.operation = Operation::kInit,
                     .id = base::UnescapeName(request->id()),
                     .timeout_ms = request->timeout_ms() != 0 ? request->timeout_ms()
                                                              : kDefaultTransactionTimeoutMs,
                     .user = call->report().pool_user()},
                    AnswerWithProducer(call, request->id(), response));
}

void TransactionsService::WriteRecords(UnaryCall* call, const v1::WriteRecordsRequest* request,
                                       v1::WriteRecordsResponse* response) {
  if (!operations::IsReadyToAppend(context_.node)) {
    return DeferAppend(context_, [this, call, request, response](absl::Status ready) {
      ready.ok() ? WriteRecords(call, request, response) : call->End(std::move(ready));
    });
  }
  if (!MayUseTransaction(*call, request->id())) return;
  auto appends = ReadAppends(context_, call->report(), *request);
  if (!appends.ok()) return call->End(appends.status());
  transactions::Request add = RequestOfProducer(Operation::kAdd, *request);
  for (const TransactionAppend& append : *appends) add.partitions.push_back(append.group);
  transactions_.Ask(std::move(add), [call, request, response, all = *std::move(appends)](
                                        const transactions::Answer& added) mutable {
    if (added.error != kafka::ErrorCode::kNone)
      return call->End(TransactionStatus(added.error, request->id()));
    AppendInTransaction(std::move(all), added, call, response);
  });
}

void TransactionsService::WriteOffsets(UnaryCall* call, const v1::WriteOffsetsRequest* request,
                                       v1::WriteOffsetsResponse* /*response*/) {
  if (!MayUseTransaction(*call, request->id())) return;
  if (absl::Status named = CheckGroupName(request->group()); !named.ok())
    return call->End(std::move(named));
  transactions::Request add = RequestOfProducer(Operation::kAdd, *request);
  add.groups = {base::UnescapeName(request->group())};
  if (!call->May(operations::kUseGroup, {.name = add.groups.front()})) return;

  groups::MemberRef who{.member = request->member(),
                        .instance = request->instance(),
                        .generation = request->has_generation() ? request->generation() : -1,
                        .user = call->report().pool_user()};
  auto commit = [this, call, request, adding = std::move(add),
                 sender = std::move(who)](auto offsets) mutable {
    if (!offsets.ok()) return call->End(offsets.status());
    transactions_.CommitOffsets(std::move(adding), std::move(sender), *std::move(offsets),
                                [call, request](kafka::ErrorCode error) {
                                  call->End(TransactionStatus(error, request->id()));
                                });
  };
  ReadConfirmedGroupOffsets(context_, call->report(), request->offsets(), std::move(commit));
}

void TransactionsService::EndTransaction(UnaryCall* call, const v1::EndTransactionRequest* request,
                                         v1::EndTransactionResponse* response) {
  if (!MayUseTransaction(*call, request->id())) return;
  transactions::Request end = RequestOfProducer(Operation::kEnd, *request);
  end.commit = request->commit();
  end.bumps_epoch = true;
  transactions_.Ask(std::move(end), AnswerWithProducer(call, request->id(), response));
}

void TransactionsService::ListTransactions(UnaryCall* call,
                                           const v1::ListTransactionsRequest* request,
                                           v1::ListTransactionsResponse* response) {
  transactions_.List({.unfinished_only = request->has_open_ms()},
                     [this, call, request, response](const transactions::ListAnswer& list) {
                       const CallGuard& guard = call->report().guard();
                       for (const transactions::Transaction& one : list.transactions) {
                         if (!guard.May(operations::kListTransactions, one.id)) continue;
                         v1::Transaction row;
                         Describe(guard, one, row);
                         if (row.open_ms() >= request->open_ms())
                           *response->add_transactions() = std::move(row);
                       }
                       call->End(TransactionStatus(list.error, ""));
                     });
}

void TransactionsService::DescribeTransaction(UnaryCall* call,
                                              const v1::DescribeTransactionRequest* request,
                                              v1::DescribeTransactionResponse* response) {
  if (!call->MayUse(base::UnescapeName(request->id()))) return;
  transactions_.List(
      {.ids = {base::UnescapeName(request->id())}},
      [this, call, request, response](const transactions::ListAnswer& list) {
        if (list.error == kafka::ErrorCode::kNone && list.transactions.empty()) {
          return call->End(TransactionStatus(kafka::ErrorCode::kUnknownTransaction, request->id()));
        }
        for (const transactions::Transaction& one : list.transactions) {
          Describe(call->report().guard(), one, *response->mutable_transaction());
        }
        call->End(TransactionStatus(list.error, request->id()));
      });
}

void TransactionsService::AbortTransaction(UnaryCall* call,
                                           const v1::AbortTransactionRequest* request,
                                           v1::AbortTransactionResponse* /*response*/) {
  if (!MayUseTransaction(*call, request->id())) return;
  transactions_.Ask({.operation = Operation::kFence, .id = base::UnescapeName(request->id())},
                    [call, request](const transactions::Answer& answer) {
                      call->End(TransactionStatus(answer.error, request->id()));
                    });
}

void TransactionsService::Describe(const CallGuard& guard, const transactions::Transaction& state,
                                   v1::Transaction& to) const {
  to.set_id(base::EscapeName(state.id));
  to.set_state(std::string(StateName(state)));
  WriteProducer(state.producer, *to.mutable_producer());
  to.set_timeout_ms(state.timeout_ms);
  if (state.phase == transactions::Phase::kIdle) return;
  to.set_open_ms(std::max<int64_t>(0, context_.clock.WallMs() - state.opened_ms));
  const auto view = context_.node.metadata();
  for (const GroupId partition : state.partitions) {
    const cluster::Topic* const topic = view->metadata.FindTopic(cluster::TopicOf(partition));
    if (topic == nullptr || !guard.May(operations::kDescribeTopic, topic->name)) continue;
    auto& row = *to.add_partitions();
    row.set_topic(topic->name);
    row.set_partition(cluster::PartitionOf(partition).value());
  }
  for (const std::string& group : state.groups) {
    if (guard.May(operations::kDescribeGroup, group)) to.add_groups(base::EscapeName(group));
  }
}

}  // namespace cairn::rpc
