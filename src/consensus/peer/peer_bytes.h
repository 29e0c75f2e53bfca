// PeerBytes: how many bytes this node has received from each peer, and what for. The metrics sum
// them by zone.
#pragma once

#include <algorithm>
#include <array>
#include <atomic>
#include <cstdint>
#include <map>

#include "base/mutex.h"
#include "base/types.h"
#include "consensus/peer/peer_frame.h"

namespace cairn::consensus {

// Calls with a higher method number share the last place.
inline constexpr size_t kCountedMethods = 96;

template <typename Number>
struct ReceivedBytesOf {
  Number replication{};                         // Raft messages, except those of copies
  Number copies{};                              // backlogs and snapshots
  std::array<Number, kCountedMethods> calls{};  // requests and responses, by their method
};
using ReceivedBytes = ReceivedBytesOf<uint64_t>;

inline size_t SizeOf(const Frame& frame) {
  return kFrameHeaderBytes + frame.control.size() + frame.body().size();
}

// Thread-safe.
class PeerBytes {
 public:
  class Row {
   public:
    void CountMessage(const Frame& frame) {
      const bool is_copy =
          frame.type == FrameType::kAppendBacklog || frame.type == FrameType::kInstallSnapshot;
      (is_copy ? bytes_.copies : bytes_.replication) += SizeOf(frame);
    }
    void CountCall(uint16_t method, size_t size_bytes) {
      bytes_.calls[std::min<size_t>(method, kCountedMethods - 1)] += size_bytes;
    }

   private:
    friend class PeerBytes;
    ReceivedBytesOf<std::atomic<uint64_t>> bytes_;
  };

  // The row lives as long as this object.
  Row& From(NodeId peer) {
    const base::MutexLock lock(mutex_);
    return rows_[peer];
  }

  void AddTo(std::map<NodeId, ReceivedBytes>& sums) const {
    const base::MutexLock lock(mutex_);
    for (const auto& [peer, row] : rows_) {
      ReceivedBytes& sum = sums[peer];
      sum.replication += row.bytes_.replication;
      sum.copies += row.bytes_.copies;
      for (size_t i = 0; i < kCountedMethods; ++i) sum.calls[i] += row.bytes_.calls[i];
    }
  }

 private:
  mutable base::Mutex mutex_;
  std::map<NodeId, Row> rows_ CAIRN_GUARDED_BY(mutex_);
};

}  // namespace cairn::consensus
