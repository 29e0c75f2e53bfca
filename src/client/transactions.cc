#include "cairn/transactions.h"

#include <algorithm>
#include <chrono>
#include <map>
#include <thread>
#include <utility>

#include "base/error_info.h"
#include "base/escaped_name.h"
#include "base/json_bytes.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "cairn/admin.h"
#include "cairn/error.h"
#include "cairn/group_consumer.h"
#include "cairn/v1/transactions.grpc.pb.h"
#include "client/any_node_call.h"
#include "client/client_impl.h"
#include "client/group_positions.h"
#include "client/log.h"
#include "client/partitioner.h"
#include "grpcpp/channel.h"
#include "log/records.h"
#include "log/v1/log.grpc.pb.h"

namespace cairn {
namespace {

using TransactionsStub = v1::Transactions::Stub;

constexpr size_t kTransactionBatchBytes = 1 << 20;
constexpr size_t kTransactionRequestBytes = 4 << 20;

// All calls may be repeated, also after a broken connection.
template <typename Request, typename Response>
absl::StatusOr<Response> CallTransactions(
    const Client& client,
    grpc::Status (TransactionsStub::*method)(grpc::ClientContext*, const Request&, Response*),
    const Request& request) {
  const auto deadline =
      std::chrono::steady_clock::now() + std::chrono::milliseconds(client.options().timeout_ms);
  for (int attempt = 0;; ++attempt) {
    Response response;
    absl::Status status = client::CallAnyNode(
        client.impl(),
        [&](const std::shared_ptr<grpc::Channel>& channel, grpc::ClientContext& context) {
          return (TransactionsStub(channel).*method)(&context, request, &response);
        });
    if (status.ok()) return response;
    const auto pause = client::BackOff(attempt);
    if (!client::IsTransient(status) || std::chrono::steady_clock::now() + pause >= deadline)
      return status;
    std::this_thread::sleep_for(pause);
  }
}

// The errors after which an application is told to call Commit again.
bool InvitesAnotherCommit(const absl::Status& status) {
  return absl::IsUnavailable(status) || absl::IsDeadlineExceeded(status);
}

// A producer may not describe a topic for a long time, and must outlive the node that it was given.
void DiscoverNodes(const Client& client) {
  const auto nodes = client::AskAnyNode(client.impl(), &logapi::v1::Log::Stub::GetServers,
                                        logapi::v1::GetServersRequest());
  if (!nodes.ok()) {
    return client::Log(LogLevel::kInfo,
                       base::StrCat("cannot list the nodes: ", nodes.status().message()));
  }
  for (const auto& node : nodes->servers()) client.impl().brokers().LearnNode(node.rpc_addr());
}

std::string TransactionField(const std::string& id) {
  return base::IsUtf8(id) ? id : base::EscapeName(id);
}

TransactionInfo ReadTransaction(const v1::Transaction& from) {
  TransactionInfo info{.id = from.id(),
                       .state = from.state(),
                       .producer_id = from.producer().producer_id(),
                       .epoch = from.producer().epoch(),
                       .timeout_ms = from.timeout_ms(),
                       .groups = {from.groups().begin(), from.groups().end()}};
  if (from.has_open_ms()) info.open_ms = from.open_ms();
  for (const auto& row : from.partitions())
    info.partitions.push_back({row.topic(), row.partition()});
  return info;
}

size_t EncodedBytesOf(const Record& record) {
  size_t bytes =
      log::MaxEncodedRecordSize(record.key.value_or("").size(), record.value.value_or("").size());
  for (const Header& header : record.headers) {
    bytes += log::EncodedHeaderSize({.name = header.name, .value = header.value});
  }
  return bytes;
}

void CopyRecord(const Record& record, v1::WriteRecordsRequest::Record& to) {
  if (record.key) to.set_key(std::string(*record.key));
  if (record.value) to.set_value(std::string(*record.value));
  for (const Header& header : record.headers) {
    auto& copy = *to.add_headers();
    copy.set_name(std::string(header.name));
    if (header.value) copy.set_value(std::string(*header.value));
  }
  const auto now = std::chrono::system_clock::now().time_since_epoch();
  to.set_timestamp_ms(record.timestamp_ms != 0
                          ? record.timestamp_ms
                          : std::chrono::duration_cast<std::chrono::milliseconds>(now).count());
}

}  // namespace

class TransactionalProducer::Impl {
 public:
  Impl(std::shared_ptr<Client> client, std::string id, v1::ProducerEpoch producer)
      : client_(std::move(client)), id_(std::move(id)), producer_(std::move(producer)) {}

  absl::Status Produce(const std::string& topic, const Record& record,
                       std::optional<int32_t> partition) {
    if (committing_ && failure_.ok())
      return absl::FailedPreconditionError(
          "the last Commit has not finished; call Commit or Abort");
    if (failure_.ok()) failure_ = Add(topic, record, partition);
    return failure_;
  }

  absl::Status Commit(client::GroupPositions* positions) {
    if (InvitesAnotherCommit(failure_)) {
      return absl::AbortedError(base::StrCat(
          "a Produce of this transaction has failed; call Abort: ", failure_.message()));
    }
    if (failure_.ok() && !committing_) failure_ = TakeOffsets(positions);
    if (!failure_.ok()) return failure_;

    committing_ = true;
    if (absl::Status prepared = Prepare(); !prepared.ok()) {
      if (!InvitesAnotherCommit(prepared)) failure_ = prepared;
      return prepared;
    }
    CAIRN_RETURN_IF_ERROR(End(true));
    if (positions != nullptr) positions->OnCommitted(offsets_);
    return absl::OkStatus();
  }

  absl::Status Abort(client::GroupPositions* positions) {
    if (failure_.ok() && !prepared_)
      failure_ = absl::AbortedError("the transaction is being aborted; call Abort");
    const absl::Status aborted = End(false);
    // The last Commit has succeeded. Finishing it makes the producer ready for the next
    // transaction.
    if (prepared_ && base::HasReason(aborted, base::reason::kTransactionOver)) {
      const absl::Status committed = Commit(positions);
      if (InvitesAnotherCommit(committed)) return committed;
    }
    CAIRN_RETURN_IF_ERROR(aborted);
    return positions == nullptr ? absl::OkStatus() : positions->Rewind();
  }

 private:
  struct Topic {
    int32_t partitions = 0;
    size_t batch_bytes = 0;
    std::chrono::steady_clock::time_point described_at;
    bool is_in_transaction = false;  // so its partition count stays as it is
  };
  struct Partition {
    int32_t sequence = 0;
    int batch = -1;    // in unsent_
    size_t bytes = 0;  // of that batch
  };

  absl::StatusOr<Topic> FindTopic(const std::string& name) {
    if (const auto known = topics_.find(name); known != topics_.end()) {
      Topic& topic = known->second;
      topic.is_in_transaction =
          topic.is_in_transaction ||
          std::chrono::steady_clock::now() - topic.described_at < client::kPartitionCountAge;
      if (topic.is_in_transaction) return topic;
    }

    CAIRN_ASSIGN_OR_RETURN(const TopicInfo info, Admin(client_).DescribeTopic(name));
    const auto limit =
        static_cast<size_t>(info.settings.max_batch_bytes.value_or(kTransactionBatchBytes));
    const int32_t count = client_->impl().brokers().LimitsOf(name)->partition_count;
    return topics_[name] = {.partitions = std::max(count, 1),
                            .batch_bytes = std::min(limit, kTransactionBatchBytes),
                            .described_at = std::chrono::steady_clock::now(),
                            .is_in_transaction = true};
  }

  absl::Status Add(const std::string& name, const Record& record, std::optional<int32_t> chosen) {
    CAIRN_ASSIGN_OR_RETURN(const Topic topic, FindTopic(name));
    const auto in_turn = static_cast<int32_t>(requests_ % static_cast<uint64_t>(topic.partitions));
    const int32_t number = chosen.value_or(
        record.key ? client::PartitionForKey(*record.key, topic.partitions) : in_turn);
    Partition& partition = partitions_[{name, number}];
    const size_t bytes = EncodedBytesOf(record);
    if (partition.bytes + bytes > topic.batch_bytes ||
        unsent_bytes_ + bytes > kTransactionRequestBytes) {
      CAIRN_RETURN_IF_ERROR(Send());
    }
    if (partition.batch < 0) {
      partition.batch = unsent_.batches_size();
      auto& batch = *unsent_.add_batches();
      batch.set_topic(name);
      batch.set_partition(number);
      batch.set_base_sequence(partition.sequence);
    }
    CopyRecord(record, *unsent_.mutable_batches(partition.batch)->add_records());
    partition.sequence =
        static_cast<int32_t>((static_cast<uint32_t>(partition.sequence) + 1) & 0x7fffffff);
    partition.bytes += bytes;
    unsent_bytes_ += bytes;
    return absl::OkStatus();
  }

  template <typename Request, typename Method>
  auto CallInTransaction(Method method, Request& request) {
    open_ = true;
    request.set_id(id_);
    *request.mutable_producer() = producer_;
    return CallTransactions(*client_, method, request);
  }

  absl::Status Send() {
    if (unsent_.batches().empty()) return absl::OkStatus();
    CAIRN_RETURN_IF_ERROR(CallInTransaction(&TransactionsStub::WriteRecords, unsent_).status());
    for (auto& [name, partition] : partitions_) partition = {.sequence = partition.sequence};
    unsent_.Clear();
    unsent_bytes_ = 0;
    ++requests_;
    return absl::OkStatus();
  }

  absl::Status TakeOffsets(client::GroupPositions* positions) {
    offsets_.Clear();
    return positions == nullptr ? absl::OkStatus() : positions->AddTo(offsets_);
  }

  // It can be repeated, because the records keep their sequences.
  absl::Status Prepare() {
    if (prepared_) return absl::OkStatus();
    CAIRN_RETURN_IF_ERROR(Send());
    if (!offsets_.offsets().empty()) {
      CAIRN_RETURN_IF_ERROR(CallInTransaction(&TransactionsStub::WriteOffsets, offsets_).status());
    }
    prepared_ = true;
    return absl::OkStatus();
  }

  absl::Status End(bool commit) {
    if (open_) {
      v1::EndTransactionRequest request;
      request.set_commit(commit);
      CAIRN_ASSIGN_OR_RETURN(const auto response,
                             CallInTransaction(&TransactionsStub::EndTransaction, request));
      producer_ = response.producer();
    }
    if (!failure_.ok()) topics_.clear();  // a topic may have been created again
    for (auto& [name, topic] : topics_) topic.is_in_transaction = false;
    open_ = committing_ = prepared_ = false;
    failure_ = absl::OkStatus();
    partitions_.clear();
    unsent_.Clear();
    unsent_bytes_ = 0;
    return absl::OkStatus();
  }

  const std::shared_ptr<Client> client_;  // shared with the rest of the program
  const std::string id_;
  v1::ProducerEpoch producer_;
  std::map<std::string, Topic> topics_;
  uint64_t requests_ = 0;  // records without a key change their partition with each

  // Of the current transaction.
  bool open_ = false;  // the cluster may know it
  bool committing_ = false;
  bool prepared_ = false;  // all records and offsets are written
  absl::Status failure_;   // it can only be aborted
  std::map<std::pair<std::string, int32_t>, Partition> partitions_;
  v1::WriteRecordsRequest unsent_;
  size_t unsent_bytes_ = 0;
  v1::WriteOffsetsRequest offsets_;
};

absl::StatusOr<std::unique_ptr<TransactionalProducer>> TransactionalProducer::Create(
    std::shared_ptr<Client> client, const TransactionalProducerOptions& options) {
  v1::InitProducerRequest request;
  request.set_id(TransactionField(options.id));
  request.set_timeout_ms(options.timeout_ms);
  CAIRN_ASSIGN_OR_RETURN(const auto response,
                         CallTransactions(*client, &TransactionsStub::InitProducer, request));
  DiscoverNodes(*client);
  return std::unique_ptr<TransactionalProducer>(new TransactionalProducer(
      std::make_unique<Impl>(std::move(client), request.id(), response.producer())));
}

TransactionalProducer::TransactionalProducer(std::unique_ptr<Impl> impl) : impl_(std::move(impl)) {}
TransactionalProducer::~TransactionalProducer() = default;

absl::Status TransactionalProducer::Produce(const std::string& topic, const Record& record,
                                            std::optional<int32_t> partition) {
  return impl_->Produce(topic, record, partition);
}
absl::Status TransactionalProducer::Commit(GroupConsumer* consumer) {
  return impl_->Commit(consumer == nullptr ? nullptr : &consumer->positions());
}
absl::Status TransactionalProducer::Abort(GroupConsumer* consumer) {
  return impl_->Abort(consumer == nullptr ? nullptr : &consumer->positions());
}

TransactionAdmin::TransactionAdmin(std::shared_ptr<Client> client) : client_(std::move(client)) {}

absl::StatusOr<std::vector<TransactionInfo>> TransactionAdmin::List(
    std::optional<int64_t> open_ms) {
  v1::ListTransactionsRequest request;
  if (open_ms) request.set_open_ms(*open_ms);
  CAIRN_ASSIGN_OR_RETURN(const auto response,
                         CallTransactions(*client_, &TransactionsStub::ListTransactions, request));
  std::vector<TransactionInfo> all;
  for (const v1::Transaction& one : response.transactions()) all.push_back(ReadTransaction(one));
  return all;
}

absl::StatusOr<TransactionInfo> TransactionAdmin::Describe(const std::string& id) {
  v1::DescribeTransactionRequest request;
  request.set_id(TransactionField(id));
  CAIRN_ASSIGN_OR_RETURN(
      const auto response,
      CallTransactions(*client_, &TransactionsStub::DescribeTransaction, request));
  return ReadTransaction(response.transaction());
}

absl::Status TransactionAdmin::Abort(const std::string& id) {
  v1::AbortTransactionRequest request;
  request.set_id(TransactionField(id));
  return CallTransactions(*client_, &TransactionsStub::AbortTransaction, request).status();
}

}  // namespace cairn
