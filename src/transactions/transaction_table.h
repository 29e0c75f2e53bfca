// TransactionTable: the state in one partition of `__transactions`. Thread-compatible.
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "broker/state_log.h"
#include "transactions/transaction_records.h"

namespace cairn::transactions {

class TransactionTable final : public broker::StateLog::State {
 public:
  // Errors: those of DecodeRecord.
  absl::Status Apply(std::string_view record) override;
  size_t size_bytes() const override { return size_bytes_; }
  std::vector<std::string> RecordsBehind(std::string& after, size_t max_bytes) const override;

  const std::map<std::string, Transaction>& entries() const { return entries_; }
  const Transaction* Find(const std::string& id) const;
  // All markers of the id's ending transaction are written. This needs no record: a coordinator
  // that does not know it sends the markers again.
  void Complete(const std::string& id);

 private:
  void Put(Transaction transaction);

  std::map<std::string, Transaction> entries_;
  size_t size_bytes_ = 0;
};

}  // namespace cairn::transactions
