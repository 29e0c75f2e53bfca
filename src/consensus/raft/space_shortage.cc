#include "consensus/raft/space_shortage.h"

#include <utility>

#include "base/error_info.h"

namespace cairn::consensus {
namespace {

// While a voter's disk is full, a leader that commits nothing for this long rejects writes.
constexpr int64_t kStalledCommitMs = 1'000;

}  // namespace

absl::Status SpaceShortage::Check() const {
  if (!is_held() && !quorum_lacks_space_) return absl::OkStatus();
  return base::MakeError(absl::StatusCode::kUnavailable,
                         is_held() ? "the disk of the leader is full; reads continue, and writes "
                                     "resume when space is available or another replica leads"
                                   : "the disks of too many replicas are full or failing; reads "
                                     "continue, and writes resume when space is available",
                         base::reason::kDiskFull);
}

void SpaceShortage::Clear() {
  held_ = absl::OkStatus();
  ForgetQuorum();
}

bool SpaceShortage::Hold(const absl::Status& why, int64_t now_ms) {
  const bool is_new = !is_held();
  held_ = why;
  if (is_new) leader_heard_ms_ = now_ms;
  return is_new;
}

absl::Status SpaceShortage::Release() { return std::exchange(held_, absl::OkStatus()); }

bool SpaceShortage::StartRetryTimer() { return !std::exchange(has_retry_timer_, true); }

int64_t SpaceShortage::HeldWithoutLeaderMs(int64_t now_ms) const {
  return is_held() ? now_ms - leader_heard_ms_ : 0;
}

bool SpaceShortage::JudgeQuorum(const Quorum& quorum, int64_t now_ms) {
  // A sole voter notices its own disk.
  const bool is_affected = quorum.voters > 1 && quorum.full_voters > 0;
  const bool entries_wait = is_affected && quorum.commit < quorum.last;
  if (!entries_wait || quorum.commit != stall_.commit) stall_ = {};
  if (entries_wait && !stall_.since_ms) stall_ = {.commit = quorum.commit, .since_ms = now_ms};

  // The other voters may be down, or a log that uses the reserve has used it up.
  const bool is_stalled = stall_.since_ms && now_ms - *stall_.since_ms >= kStalledCommitMs;
  const bool is_majority_full =
      is_affected && quorum.voters - quorum.full_voters <= quorum.voters / 2;
  const bool lacked_space = quorum_lacks_space_;
  quorum_lacks_space_ = is_stalled || (is_majority_full && !quorum.uses_reserve);
  return quorum_lacks_space_ && !lacked_space;
}

void SpaceShortage::ForgetQuorum() {
  quorum_lacks_space_ = false;
  stall_ = {};
}

}  // namespace cairn::consensus
