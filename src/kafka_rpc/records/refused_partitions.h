// RefusedPartitions: to which partitions batches of a connection were refused, and for how long.
//
// A client has several batches on their way. While a node begins to lead, the first may be refused
// and the next be out of order. It is told the same as the
// first: some clients take anything else for a sign that the first is lost, and store it twice.
//
// Some clients go on sending to a node that leads no more, for minutes. Their batches are passed on
// from the one that was refused first, so that the leader gets them in order.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>

#include "base/mutex.h"
#include "base/types.h"
#include "log/batch.h"

namespace cairn::kafka_rpc {

// Thread-safe. Times are of the monotonic clock.
class RefusedPartitions {
 public:
  // So long a client has to find the leader by itself: it asks for the metadata at once.
  static constexpr int64_t kPassAfterNs = 5'000'000'000;
  // Batches that were sent before a refusal was read have come by then.
  static constexpr int64_t kBehindNs = 10'000'000'000;

  // The batch came to a node that does not lead. True: it is to be passed on.
  bool PassesOn(GroupId partition, const log::Batch& batch, int64_t now_ns) {
    const base::MutexLock lock(mutex_);
    Refusals* const known = Find(partition);
    if (known == nullptr) return false;
    known->refused = true;
    const bool counts = batch.producer_id != log::kNoProducerId;
    const bool goes_on = known->since_ns >= 0 && now_ns - known->last_ns <= kBehindNs &&
                         known->producer_id == batch.producer_id;
    known->last_ns = now_ns;
    if (!goes_on) {
      known->since_ns = now_ns;
      known->producer_id = batch.producer_id;
      known->first_sequence = batch.base_sequence;
      known->passes = false;
      return false;
    }
    known->first_sequence = std::min(known->first_sequence, batch.base_sequence);
    const bool is_first = !counts || batch.base_sequence == known->first_sequence;
    if (now_ns - known->since_ns >= kPassAfterNs && is_first) known->passes = true;
    return known->passes;
  }
  // A batch that was taken, or passed on, was refused because nobody leads any more: the client
  // tries again from the beginning.
  void StopPassing(GroupId partition, int64_t now_ns) {
    const base::MutexLock lock(mutex_);
    Refusals* const known = Find(partition);
    if (known == nullptr) return;
    *known = {.since_ns = now_ns,
              .last_ns = now_ns,
              .on_their_way = known->on_their_way,
              .refused = true};
  }
  // A batch goes to another node, and its answer has come. A leader that is silent holds up its
  // batches, while those behind them reach the next leader.
  void BeginPassing(GroupId partition) {
    const base::MutexLock lock(mutex_);
    if (Refusals* const known = Find(partition)) ++known->on_their_way;
  }
  void EndPassing(GroupId partition) {
    const base::MutexLock lock(mutex_);
    const auto known = partitions_.find(partition);
    if (known == partitions_.end() || known->second.on_their_way == 0) return;
    // Batches that the leader has stored leave no trace, as on a connection to the leader.
    if (--known->second.on_their_way == 0 && !known->second.refused) partitions_.erase(known);
  }
  // Whether a batch with a gap before it may be one of those that were sent behind a refused one,
  // or behind one that has no answer yet.
  bool IsBehindRefused(GroupId partition, int64_t now_ns) const {
    const base::MutexLock lock(mutex_);
    const auto known = partitions_.find(partition);
    if (known == partitions_.end()) return false;
    const Refusals& refusals = known->second;
    return refusals.on_their_way > 0 ||
           (refusals.since_ns >= 0 && now_ns - refusals.last_ns <= kBehindNs);
  }

 private:
  // A client could make one connection keep every partition of the cluster.
  static constexpr size_t kMaxRefused = 1'000;

  // Of batches that came while another node led.
  struct Refusals {
    int64_t since_ns = -1;  // the first of them; -1: there were none
    int64_t last_ns = 0;
    int64_t producer_id = log::kNoProducerId;
    int32_t first_sequence = 0;
    bool passes = false;
    size_t on_their_way = 0;  // batches at other nodes
    bool refused = false;
  };

  // Null: there are too many.
  Refusals* Find(GroupId partition) CAIRN_REQUIRES(mutex_) {
    const auto known = partitions_.find(partition);
    if (known != partitions_.end()) return &known->second;
    return partitions_.size() >= kMaxRefused ? nullptr : &partitions_[partition];
  }

  mutable base::Mutex mutex_;
  std::map<GroupId, Refusals> partitions_ CAIRN_GUARDED_BY(mutex_);
};

}  // namespace cairn::kafka_rpc
