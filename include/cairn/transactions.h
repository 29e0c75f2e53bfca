// Transactions: records for several partitions, and a consumer's offsets, all at once or not at
// all.
//
//   auto producer = cairn::TransactionalProducer::Create(client, {.id = "billing"});
//   (*producer)->Produce("invoices", {.value = "..."});
//   if (!(*producer)->Commit(&consumer).ok()) (*producer)->Abort(&consumer);
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "cairn/client.h"
#include "cairn/export.h"
#include "cairn/record.h"
#include "cairn/status.h"

namespace cairn {

class GroupConsumer;

struct TransactionalProducerOptions {
  // The transactional id. It stays the same when the application restarts, and no two running
  // instances share it.
  std::string id = {};
  // The cluster aborts a transaction that is open for longer.
  int32_t timeout_ms = 60'000;
};

// Each call blocks until it is done, and retries temporary errors for the client's timeout_ms.
// Owned by one thread at a time.
class CAIRN_EXPORT TransactionalProducer {
 public:
  // Aborts the open transaction of an earlier instance with this id, and fences that instance.
  static absl::StatusOr<std::unique_ptr<TransactionalProducer>> Create(
      std::shared_ptr<Client> client, const TransactionalProducerOptions& options);

  // An open transaction stays open until its timeout, or until the next instance starts.
  ~TransactionalProducer();
  TransactionalProducer(const TransactionalProducer&) = delete;
  TransactionalProducer& operator=(const TransactionalProducer&) = delete;

  // Adds a record to the transaction, or begins one. Records are sent in batches, at the latest by
  // Commit. Without `partition`, the key decides as in Producer. Each transaction uses one
  // partition count, which is at most seconds old when it first writes to the topic. After an
  // error, only Abort succeeds.
  absl::Status Produce(const std::string& topic, const Record& record,
                       std::optional<int32_t> partition = {});

  // Commits the records, and the offsets of all records that `consumer` has returned. The consumer
  // needs auto_commit_ms = 0. After an error, call Abort. If the error was UNAVAILABLE or
  // DEADLINE_EXCEEDED, the transaction may be committed: call Commit again to finish it.
  absl::Status Commit(GroupConsumer* consumer = nullptr);

  // Discards the records, and makes `consumer` read again from its committed offsets. Errors:
  // FAILED_PRECONDITION with PRODUCER_FENCED if another instance has started, or with
  // TRANSACTION_OVER if a Commit without an answer has succeeded; the next transaction can then
  // begin. After the transaction's own timeout, Commit fails with PRODUCER_FENCED, but Abort
  // succeeds. After UNKNOWN_TRANSACTION, create a new producer.
  absl::Status Abort(GroupConsumer* consumer = nullptr);

 private:
  class Impl;
  explicit TransactionalProducer(std::unique_ptr<Impl> impl);

  std::unique_ptr<Impl> impl_;
};

struct TransactionInfo {
  struct Partition {
    std::string topic = {};
    int32_t partition = 0;
  };
  std::string id = {};
  // "Empty", "Ongoing", "PrepareCommit", "PrepareAbort", "CompleteCommit" or "CompleteAbort".
  std::string state = {};
  int64_t producer_id = 0;
  int32_t epoch = 0;
  int32_t timeout_ms = 0;
  // Of a transaction that is open or ending.
  std::optional<int64_t> open_ms = {};
  std::vector<Partition> partitions = {};
  std::vector<std::string> groups = {};
};

// For operators. Each call blocks up to the client's timeout_ms. Thread-safe.
class CAIRN_EXPORT TransactionAdmin {
 public:
  explicit TransactionAdmin(std::shared_ptr<Client> client);

  // Sorted by id. With `open_ms`, only transactions that have been open for at least that long.
  absl::StatusOr<std::vector<TransactionInfo>> List(std::optional<int64_t> open_ms = {});
  // Errors: NOT_FOUND (UNKNOWN_TRANSACTION).
  absl::StatusOr<TransactionInfo> Describe(const std::string& id);
  // Aborts the open transaction and fences its producer. Errors: as Describe; FAILED_PRECONDITION
  // (TRANSACTION_OVER) if none is open.
  absl::Status Abort(const std::string& id);

 private:
  std::shared_ptr<Client> client_;  // shared with the rest of the program
};

}  // namespace cairn
