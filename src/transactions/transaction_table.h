// TransactionTable: the state in one partition of `__transactions`. Thread-compatible.
#pragma once

#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/shared_pool.h"
#include "broker/state_log.h"
#include "transactions/transaction_records.h"

namespace cairn::transactions {

// The topic's retention relies on the sum of these limits (groups/groups_topic.h). They are
// separate, so that idle ids cannot take the room of commits.
inline constexpr size_t kIdPoolBytes = 28 << 20;
inline constexpr size_t kOpenPoolBytes = 4 << 20;

// The size of an idle id, and of what an open transaction adds to it.
size_t IdBytesOf(const Transaction& transaction);
size_t OpenBytesOf(const std::vector<GroupId>& partitions, const std::vector<std::string>& groups);

class TransactionTable final : public broker::StateLog::State {
 public:
  // Errors: those of DecodeRecord.
  absl::Status Apply(std::string_view record) override;
  // Partitions may know later epochs and numbers than the table. So it aborts the open transactions
  // and fences all producers, whose next instances get new producer IDs.
  void OnLoss() override;
  size_t size_bytes() const override { return id_pool_->used() + open_pool_->used(); }
  std::vector<std::string> RecordsBehind(std::string& after, size_t max_bytes) const override;

  const std::map<std::string, Transaction>& entries() const { return entries_; }
  // The two sizes of all entries, by their owners.
  const std::shared_ptr<base::SharedPool>& id_pool() const { return id_pool_; }
  const std::shared_ptr<base::SharedPool>& open_pool() const { return open_pool_; }
  const Transaction* Find(const std::string& id) const;
  // All markers of the id's ending transaction are written. This needs no record: a coordinator
  // that does not know it sends the markers again.
  void Complete(const std::string& id);

 private:
  void Put(Transaction transaction);
  void Count(const Transaction& transaction);
  void Discount(const Transaction& transaction);

  std::map<std::string, Transaction> entries_;
  std::shared_ptr<base::SharedPool> id_pool_ =
      base::SharedPool::New("bytes of transactional ids", kIdPoolBytes);
  std::shared_ptr<base::SharedPool> open_pool_ =
      base::SharedPool::New("bytes of open transactions", kOpenPoolBytes);
};

}  // namespace cairn::transactions
