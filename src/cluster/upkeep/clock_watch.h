// ClockWatch: compares this node's wall clock with the clocks of the other nodes and of the
// archive's store, and tells the node's parts whether they may trust it.
//
// It asks every other node for its time (calls::Clock), and JudgeClock decides. For a lone
// node, it keeps the last correct time in the stable store.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "cluster/peers/peers.h"
#include "cluster/plan/health/clock_judgement.h"
#include "cluster/plan/metadata.h"
#include "cluster/upkeep/node_clock.h"
#include "consensus/raft/stable_store.h"
#include "env/executor.h"
#include "env/scope.h"
#include "telemetry/duties.h"

namespace cairn::cluster {

// Belongs to the controller's loop.
class ClockWatch : public std::enable_shared_from_this<ClockWatch> {
 public:
  // All dependencies outlive the queued tasks of the loop and the writer.
  struct Dependencies {
    NodeClock* clock;
    env::Executor* loop;
    env::Executor* writer;  // may block for the disk
    Peers* peers;
    consensus::StableStore* stable;
    NodeId self;
    // Returns the time of the newest record on this disk, 0 without one, and nullopt while logs are
    // being opened. Used only while the stable store has no correct time, as after an upgrade.
    std::function<std::optional<int64_t>()> newest_record_ms;
    // Gets the reason when the clock is in doubt, and "" when it is correct again.
    std::function<void(const std::string& trouble)> on_change;
    std::shared_ptr<telemetry::DutyTable> duties = nullptr;
  };
  // `right_ms`: StableStore::ClockRightMs. `last_run_ms`: when the last process began, 0: none did.
  ClockWatch(Dependencies dependencies, int64_t right_ms, int64_t last_run_ms);

  // Call it every second.
  void Poll(const Metadata& metadata);
  // An operator confirms the clock. `done` runs on the loop when the time is on disk. Errors:
  // FAILED_PRECONDITION when other clocks disagree; those of the disk.
  void Confirm(absl::AnyInvocable<void(absl::Status)> done);
  // As ClockService::TakeStoreClock.
  void TakeStoreClock(int64_t ahead_ms, int64_t uncertainty_ms);
  // Describes the fault. Empty: the clock is correct, or cannot be judged yet.
  const std::string& trouble() const { return trouble_; }

 private:
  // A reading of another machine's clock, or an earlier reading of this clock.
  struct Said {
    int64_t at_zero_ms = 0;  // the reading, moved back to monotonic time 0
    int64_t uncertainty_ms = 0;
    int64_t at_ms = 0;  // when it was asked
  };

  int64_t NowMs() const { return dependencies_.clock->MonotonicNs() / 1'000'000; }
  int64_t AtZeroMs() const { return dependencies_.clock->AtZeroMs(); }
  void Ask(NodeId node);
  void OnAnswer(NodeId node, int64_t asked_ms, int64_t answered_ms,
                const absl::StatusOr<int64_t>& wall_ms);
  void Judge();
  // How far the clock has jumped since it was last right; nullopt: not known yet.
  std::optional<int64_t> JumpMs();
  void NoteRight();
  // `saved` gets the result of the write, on the loop. It may be null.
  void Save(int64_t right_ms, absl::AnyInvocable<void(absl::Status)> saved = nullptr);

  const Dependencies dependencies_;
  const int64_t last_run_ms_;
  std::map<NodeId, std::string> others_;  // the nodes to compare with, and their names
  std::string self_argument_;             // selects this node in a command
  std::map<NodeId, Said> said_;
  std::optional<Said> store_said_;
  std::optional<int64_t> asked_ms_;
  std::optional<int64_t> right_at_zero_ms_;  // as Said::at_zero_ms, when this clock was last right
  std::optional<int64_t> saved_ms_;
  std::string trouble_;
  telemetry::DutyItem save_duty_{dependencies_.duties, telemetry::Duty::kNodeState,
                                 "the last verified time"};
  env::Scope scope_;
};

}  // namespace cairn::cluster
