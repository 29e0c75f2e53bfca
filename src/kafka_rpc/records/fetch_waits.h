// FetchWaits: the partitions at whose ends the client of a connection waits for records.
//
// A wait outlives the request that began it, until there are records: consumers ask again every
// half second, and a consumer of a thousand silent partitions posts nothing to their shards.
//
// Belongs to the connection's loop. Lives in a shared_ptr, which the partitions do not keep.
#pragma once

#include <map>
#include <memory>

#include "absl/functional/any_invocable.h"
#include "base/types.h"
#include "broker/partition.h"
#include "env/executor.h"

namespace cairn::kafka_rpc {

class FetchWaits : public std::enable_shared_from_this<FetchWaits> {
 public:
  // `loop` outlives it.
  explicit FetchWaits(env::Executor& loop) : loop_(loop) {}

  // Waits for records from `end` on, unless such a wait exists.
  void Add(GroupId group, const std::shared_ptr<broker::Partition>& partition, Offset end);

  // Calls `wake` once, as soon as any partition has records or cannot be waited for. Replaces the
  // previous callback; null removes it.
  void SetWake(absl::AnyInvocable<void()> wake) { wake_ = std::move(wake); }

  // Ends all waits.
  void Stop();

 private:
  struct Wait {
    Offset end;
    broker::RecordWait records;
    uint64_t number = 0;  // 0: it has not begun
  };

  void OnReady(GroupId group, uint64_t number);

  env::Executor& loop_;
  std::map<GroupId, Wait> waits_;
  uint64_t last_number_ = 0;
  absl::AnyInvocable<void()> wake_;
};

}  // namespace cairn::kafka_rpc
