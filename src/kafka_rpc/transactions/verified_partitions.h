// VerifiedPartitions: the partitions that a connection's open transaction is known to have, so that
// only the first batch for each of them waits for the coordinator.
//
// Only for producers whose epoch changes with each transaction (KIP-890). Thread-safe.
#pragma once

#include <cstdint>
#include <set>
#include <string>

#include "base/mutex.h"
#include "transactions/transaction_calls.h"

namespace cairn::kafka_rpc {

class VerifiedPartitions {
 public:
  // The number of the transaction, if it has all partitions of the request; otherwise 0.
  int64_t Find(const transactions::Request& request) const {
    const base::MutexLock lock(mutex_);
    if (!IsAbout(request)) return 0;
    for (const GroupId partition : request.partitions) {
      if (!partitions_.contains(partition)) return 0;
    }
    return number_;
  }

  void Add(const transactions::Request& request, int64_t number) {
    const base::MutexLock lock(mutex_);
    if (!IsAbout(request) || number != number_) partitions_.clear();
    id_ = request.id;
    producer_ = request.producer;
    number_ = number;
    partitions_.insert(request.partitions.begin(), request.partitions.end());
  }

  void Clear() {
    const base::MutexLock lock(mutex_);
    partitions_.clear();
  }

 private:
  bool IsAbout(const transactions::Request& request) const CAIRN_REQUIRES(mutex_) {
    return request.producer == producer_ && request.id == id_;
  }

  mutable base::Mutex mutex_;
  std::string id_ CAIRN_GUARDED_BY(mutex_);
  transactions::ProducerEpoch producer_ CAIRN_GUARDED_BY(mutex_);
  int64_t number_ CAIRN_GUARDED_BY(mutex_) = 0;
  std::set<GroupId> partitions_ CAIRN_GUARDED_BY(mutex_);
};

}  // namespace cairn::kafka_rpc
