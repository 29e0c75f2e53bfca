// DiskReserve: decides who may use the last free bytes of a node's disk (docs/adr/0073).
//
// Each kind of write leaves one of the amounts below free, in addition to a block for each replica.
// The rest is the floor. It is left to the work that a deletion depends on: the controller's log,
// votes, the first entry of each new leader, the files that a deletion replaces, and a start.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <string>

#include "env/file_system.h"

namespace cairn::consensus {

// For records, and for files that can wait: new segments and producer snapshots. With less, the
// disk is full.
inline constexpr uint64_t kReservedFreeBytes = 4 << 20;
// For consumer groups and transactions, new replicas, and repairs.
inline constexpr uint64_t kReservedFromGroupsBytes = 2 << 20;
// For the uncommitted batches that precede a new leader's first entry.
inline constexpr uint64_t kLastReservedBytes = 1 << 20;

// Thread-safe.
class DiskReserve {
 public:
  void AddReplica() { replica_bytes_ += kBytesPerReplica; }
  void RemoveReplica() { replica_bytes_ -= kBytesPerReplica; }

  // The free space to compare with the amounts above. If it is unknown, all writes are tried.
  // Blocking.
  uint64_t UsableBytes(env::FileSystem& fs, const std::string& directory) const {
    const uint64_t free_bytes = fs.FreeBytes(directory).value_or(UINT64_MAX);
    return free_bytes - std::min(free_bytes, replica_bytes_.load());
  }
  bool IsFull(env::FileSystem& fs, const std::string& directory) const {
    return UsableBytes(fs, directory) < kReservedFreeBytes;
  }

  // A write can be too large for a disk that has more than its reserve. While that write is being
  // repeated, the disk counts as full for operators and other nodes.
  void NoteRejected(uint64_t needed_bytes, int64_t now_ms) {
    if (needed_bytes <= kReservedFreeBytes) return;
    rejected_bytes_ = needed_bytes;
    rejected_ms_ = now_ms;
  }
  uint64_t NeededBytes(int64_t now_ms) const {
    const bool is_recent = now_ms - rejected_ms_ < kRejectionMs;
    return std::max(kReservedFreeBytes, is_recent ? rejected_bytes_.load() : 0);
  }

  // Announces a write before it checks the free space, so that the concurrent writes of several
  // threads do not all count on the same bytes.
  class Claim {
   public:
    Claim(DiskReserve& reserve, uint64_t bytes)
        : reserve_(reserve), bytes_(bytes), earlier_bytes_(reserve.claimed_.fetch_add(bytes)) {}
    ~Claim() { reserve_.claimed_ -= bytes_; }
    Claim(const Claim&) = delete;
    Claim& operator=(const Claim&) = delete;

    // Of the writes that were under way when this one began.
    uint64_t earlier_bytes() const { return earlier_bytes_; }

   private:
    DiskReserve& reserve_;
    const uint64_t bytes_;
    const uint64_t earlier_bytes_;
  };

 private:
  // An election may add one block to each log. That block holds the entries of many more.
  static constexpr uint64_t kBytesPerReplica = 4 << 10;
  // Longer than the pause before a closed replica tries again.
  static constexpr int64_t kRejectionMs = 3'000;

  std::atomic<uint64_t> replica_bytes_ = 0;
  std::atomic<uint64_t> claimed_ = 0;
  std::atomic<uint64_t> rejected_bytes_ = 0;
  std::atomic<int64_t> rejected_ms_ = 0;
};

}  // namespace cairn::consensus
