// Scrubber: verifies all logs of this node in turn, so that corruption in records that nobody reads
// is repaired while other replicas are intact (docs/adr/0086).
//
// It earns the right to read at the rate that completes a pass in the cluster's scrub interval, and
// stores its position. Belongs to the controller's loop.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>

#include "cluster/node/node_core.h"
#include "cluster/replicas/verifier.h"
#include "consensus/raft/stable_store.h"
#include "telemetry/duties.h"

namespace cairn::cluster {

class Scrubber {
 public:
  // Both outlive it.
  Scrubber(NodeCore& core, Verifier& verifier);

  // Call it about once a second, on a member.
  void Poll();

 private:
  using Position = consensus::StableStore::ScrubPosition;

  // The rest of a log that could not be read. The pass has continued without it.
  struct Retry {
    VerifyRequest rest;
    int64_t due_ms = 0;
    bool has_failed = true;  // in its last step
    std::unique_ptr<telemetry::DutyItem> duty;
  };

  int64_t IntervalMs() const;
  void Earn(int64_t elapsed_ms);
  void Pay(const absl::StatusOr<VerifyAnswer>& answer);
  // Begins a step unless one is under way, or none is due.
  void Continue();
  void Rest(int64_t began_ms, uint64_t bytes);
  void OnStep(const absl::StatusOr<VerifyAnswer>& answer);
  void OnRetried(GroupId group, const absl::StatusOr<VerifyAnswer>& answer);
  void Postpone(const VerifyRequest& rest, const absl::Status& why);
  void TakeNextLog();
  void LoadPosition();
  void SavePosition();

  NodeCore& core_;
  Verifier& verifier_;
  telemetry::DutyItem step_duty_;
  telemetry::DutyItem position_duty_;
  std::optional<VerifyRequest> next_;  // absent until the position is loaded
  std::map<GroupId, Retry> retries_;
  double bytes_per_ms_ = 0;  // positive before the first step
  double credit_bytes_ = 0;  // a step begins unless this is negative, and pays afterwards
  std::optional<int64_t> polled_ms_;
  bool is_reading_ = false;  // or resting after a step
  bool uses_store_ = false;  // the position is being loaded or saved
  Position saved_;
  int64_t next_save_ms_ = 0;
};

}  // namespace cairn::cluster
