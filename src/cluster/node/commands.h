// Commands: takes the commands that change the cluster's metadata to the controller, and carries
// them out when this node is the controller.
#pragma once

#include "cluster/node/node_core.h"
#include "cluster/plan/command.h"

namespace cairn::cluster {

class Commands {
 public:
  explicit Commands(NodeCore& core);

  // `done` runs on any thread, after this node has applied the command, too. Thread-safe. Errors:
  // those of Apply; UNAVAILABLE when there is no controller.
  using Done = absl::AnyInvocable<void(absl::StatusOr<CommandResult>)>;
  void Run(Command command, Done done);

  // ---- on the controller's loop ----
  // Runs the command on this node, which is the controller.
  void RunHere(Command command, Controller::Done done);
  // The first controller of a cluster writes its first metadata.
  void OnControllerLeader(NodeId leader);

 private:
  void Propose(Command command, Controller::Done done);
  // Fills in the values that only the controller knows: placement, time, ids.
  absl::Status Complete(Command& command) const;
  // True if every answering node has the metadata log up to `index`.
  bool IsSpread(Index index) const;

  NodeCore& core_;
};

}  // namespace cairn::cluster
