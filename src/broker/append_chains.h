// AppendChains: keeps a pipelined batch out of the log unless its predecessor is in it
// (docs/adr/0083).
//
// A partition's leader remembers the last batch that it has appended for each chain. Forgetting is
// always safe: the next batch is rejected with OVERLOADED, and its sender repeats it as the start
// of a chain once the predecessor is acknowledged. So nothing is stored or replicated.
//
// Thread-compatible; owned by the partition's shard.
#pragma once

#include <cstdint>
#include <map>

#include "absl/status/status.h"
#include "log/batch.h"

namespace cairn::broker {

class AppendChains {
 public:
  // A chain is remembered for at least this long after its last batch. That covers the time in
  // which the batch is committed and its sender learns of it.
  static constexpr int64_t kRememberNs = 10'000'000'000;

  // Errors: RESOURCE_EXHAUSTED with OVERLOADED unless the batch has no predecessor, or that is the
  // last noted batch of its chain.
  absl::Status Check(const log::ChainPosition& position) const;

  // Notes that the batch is in the log. `now_ns` is monotonic.
  void Note(const log::ChainPosition& position, int64_t now_ns);

  // Call it when noted batches may be lost.
  void Clear();

 private:
  // The last number by chain, of the current period and of the one before.
  std::map<uint64_t, uint64_t> current_;
  std::map<uint64_t, uint64_t> previous_;
  int64_t period_start_ns_ = 0;
};

}  // namespace cairn::broker
