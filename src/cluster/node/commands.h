// Commands: takes the commands that change the cluster's metadata to the controller, and carries
// them out when this node is the controller.
//
// Thread-safe, except the marked functions. Callbacks run on any thread.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "base/shared_pool.h"
#include "cluster/node/commit_options.h"
#include "cluster/node/node_core.h"
#include "cluster/node/pending_commands.h"
#include "cluster/node/withdrawals.h"
#include "cluster/plan/command.h"

namespace cairn::cluster {

// Bounds the memory of requests while there is no controller. One Kafka request may name thousands
// of topics.
inline constexpr size_t kMaxPendingCommands = 20'000;

class Commands {
 public:
  explicit Commands(NodeCore& core);

  // One attempt, for callers that repeat their commands themselves. `done` runs after this node has
  // applied the command, too. Errors: those of Apply; UNAVAILABLE when there is no controller, or
  // it failed during the attempt.
  using Done = absl::AnyInvocable<void(absl::StatusOr<CommandResult>)>;
  void Run(Command command, Done done);

  // For administrative requests: waits for a controller, and commits the command at most once. If
  // older nodes need several commands (StepsOf), all are validated before the first is committed.
  // Errors that have changed nothing: those of Apply and FitToAllNodes; UNAVAILABLE with NOT_LEADER
  // after the timeout; RESOURCE_EXHAUSTED with OVERLOADED beyond the user's share. The command
  // may take effect after DEADLINE_EXCEEDED, and after UNAVAILABLE with SHUTTING_DOWN or DISK_FULL.
  // ABORTED without a reason may say that only the first steps were committed. A committed
  // withdrawal of access has the errors of Withdrawals::Confirm.
  void Run(Command command, const CommitOptions& options, Done done);

  struct Outcome {
    CommandResult result;
    // Includes the command, also in a dry run.
    std::shared_ptr<const MetadataView> view;
  };
  // As Run, for callers that report the new state.
  using OutcomeDone = absl::AnyInvocable<void(absl::StatusOr<Outcome>)>;
  void RunAndView(Command command, const CommitOptions& options, OutcomeDone done);

  const std::shared_ptr<base::SharedPool>& pending_shares() const { return pending_shares_; }

  // The node begins to shut down: answers the requests that wait for a controller, now and later.
  void StopWaiting();

  // ---- on the controller's loop ----
  // Runs the command on this node, which is the controller.
  void RunHere(Command command, Controller::Done done);
  // The first controller of a cluster writes its first metadata.
  void OnControllerLeader(NodeId leader);
  PendingCommands& pending() { return pending_; }
  // Answers all requests that are under way.
  void Stop();

  // The controller's log may have lost blocks of producer IDs that are in use. So this node skips
  // some when it becomes the controller. Thread-safe.
  void SkipLostProducerIds() { skips_producer_ids_ = true; }

 private:
  // Where a command that this node proposes comes from. Empty unless it came by calls::Commit.
  struct Origin {
    std::string request_id;
    Term term;
  };

  void Begin(Command command, CommitOptions options, OutcomeDone done);
  // Delays a successful outcome until the other nodes have confirmed the change.
  OutcomeDone AfterConfirmation(OutcomeDone done);
  // Commits the steps from `next` on, one after the other.
  void CommitSteps(std::vector<Command> steps, size_t next, int64_t deadline_ns, OutcomeDone done);
  // Does everything that committing the steps does, on a copy of the metadata.
  absl::StatusOr<Outcome> Rehearse(std::vector<Command> steps) const;
  void CountRejection(const absl::Status& status) const;

  void Receive(Command command, Origin origin,
               absl::AnyInvocable<void(absl::StatusOr<CommandResponse>)> respond);
  void RunHere(Command command, Origin origin, Controller::Done done);
  void Propose(Command command, const Origin& origin, Controller::Done done);
  // The random jump of the producer IDs that must precede `command`, if any (docs/adr/0091).
  std::optional<Command> ChooseProducerIdJump(const Command& command) const;
  void ProposeAfterJump(const Command& jump, Command command, Origin origin, Controller::Done done);
  // Proposes the first node and the default topic, unless the metadata has had them.
  void FormCluster();
  // Fills in the values that the sender leaves open: placement, time, ids.
  absl::Status Complete(const Metadata& metadata, Command& command) const;
  // True if every answering node has the metadata log up to `index`.
  bool IsSpread(Index index) const;

  NodeCore& core_;
  const std::shared_ptr<base::SharedPool> pending_shares_ =
      base::SharedPool::New("changes that wait for the controller", kMaxPendingCommands);
  PendingCommands pending_{core_};
  Withdrawals withdrawals_{core_};
  std::atomic<bool> skips_producer_ids_{false};
  std::atomic<bool> has_jumped_{false};  // this process has committed such a jump
};

}  // namespace cairn::cluster
