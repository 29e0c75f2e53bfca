// SpaceShortage: whether full disks keep one replica from writing, or its group from committing
// (docs/adr/0039).
//
// A RaftReplica owns it, and keeps the work that is *held* because it found no space.
// Thread-compatible. Times are monotonic.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>

#include "absl/status/status.h"
#include "base/types.h"

namespace cairn::consensus {

class SpaceShortage {
 public:
  // OK unless the replica rejects proposals. Errors: UNAVAILABLE with the reason DISK_FULL.
  absl::Status Check() const;
  // The replica has closed.
  void Clear();

  // ---- this node's disk ----

  bool is_held() const { return !held_.ok(); }
  // Work has found no space, because of `why`. Returns true if none was held before.
  bool Hold(const absl::Status& why, int64_t now_ms);
  // Ends the hold, and returns its cause; OK if there was none.
  absl::Status Release();
  // Returns false if the owner's timer for the next try is running already.
  bool StartRetryTimer();
  void OnRetryTimer() { has_retry_timer_ = false; }
  void NoteLeaderHeard(int64_t now_ms) { leader_heard_ms_ = now_ms; }
  // How long work has been held without a message of the leader; 0 if none is held.
  int64_t HeldWithoutLeaderMs(int64_t now_ms) const;

  // ---- the disks of a leader's voters ----

  struct Quorum {
    size_t voters = 0;
    size_t full_voters = 0;
    Index commit;
    Index last;                 // of the leader's log
    bool uses_reserve = false;  // the log may write to a disk that counts as full
  };
  bool quorum_lacks_space() const { return quorum_lacks_space_; }
  // Call it several times a second. Returns true if the quorum has just begun to lack space.
  bool JudgeQuorum(const Quorum& quorum, int64_t now_ms);
  // The replica leads no more.
  void ForgetQuorum();

 private:
  struct Stall {
    Index commit;
    std::optional<int64_t> since_ms;  // entries have waited, and `commit` has not moved
  };

  absl::Status held_;
  int64_t leader_heard_ms_ = 0;
  bool has_retry_timer_ = false;
  bool quorum_lacks_space_ = false;
  Stall stall_;
};

}  // namespace cairn::consensus
