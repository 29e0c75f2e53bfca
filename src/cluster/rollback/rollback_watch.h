// RollbackWatch: notices that this node's disk went back in time (docs/adr/0087).
//
// After each second in which a log or a vote has changed, it stores a checkpoint: the groups'
// commit indexes, and a new mark, which it then tells the peers. They return that mark in every
// handshake. If the disk does not know it, the finding is stored, and the node starts again.
//
// Belongs to the controller's loop, except the marked functions.
#pragma once

#include <map>
#include <set>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "base/mutex.h"
#include "cluster/node/node_core.h"
#include "consensus/raft/disk_history.h"
#include "telemetry/duties.h"

namespace cairn::cluster {

class RollbackWatch {
 public:
  explicit RollbackWatch(NodeCore& core);

  // Call it before the transport starts. Blocks for the disk.
  absl::Status Load();
  // Every second.
  void Poll();
  // Marks the replicas of `groups` as gone back in time, which ends the finding for the node as a
  // whole. `done` runs on the loop.
  void EndRollback(std::vector<GroupId> groups, absl::AnyInvocable<void(absl::Status)> done);
  // Treats the disk as gone back in time, because an operator has kept another history. The
  // node starts again after `delay_ns`.
  void GiveUpHistory(int64_t delay_ns);
  // Stores and announces the last checkpoint. Call it after the replicas have stopped. Blocking;
  // not from a loop.
  void Finish();

  // ---- any thread ----
  // True from a finding until EndRollback.
  bool went_back() const;
  // True from a finding until the node starts again.
  bool is_found() const;
  // Whether a peer's mark has shown a rollback of its disk since the last call. The first call
  // also counts those of all nodes before this start.
  bool TakeRollback();
  // The other members, with those that this node's metadata is too old to know.
  std::set<NodeId> KnownPeers() const;
  // As those of consensus::PeerTransport::Handler.
  consensus::DiskMark MarkOf(NodeId peer) const;
  absl::Status ValidateOwnMark(const consensus::PeerIdentity& peer,
                               const consensus::DiskMark& mark);

 private:
  using Stored = absl::StatusOr<consensus::DiskMark>;

  // Advances the history if there was activity. Returns whether a checkpoint is due. Any thread.
  bool PrepareCheckpoint();
  // Blocking; on the stable store's executor. Returns the mark that is now durable.
  Stored Store(const std::vector<GroupId>* ends_rollback_with = nullptr);
  void StoreFinding(const std::string& cause);
  void TellPeers();

  NodeCore& core_;
  mutable base::Mutex mutex_;
  consensus::DiskHistory history_ CAIRN_GUARDED_BY(mutex_);
  bool is_due_ CAIRN_GUARDED_BY(mutex_) = false;    // the history differs from the stored one
  bool is_found_ CAIRN_GUARDED_BY(mutex_) = false;  // in this process
  bool has_new_rollback_ CAIRN_GUARDED_BY(mutex_) = false;
  std::set<NodeId> met_ CAIRN_GUARDED_BY(mutex_);

  bool is_storing_ = false;
  consensus::DiskMark durable_;
  std::map<NodeId, uint64_t> told_;  // the counter that each peer has, or is being sent
  telemetry::DutyItem duty_{core_.duties, telemetry::Duty::kNodeState, "the commit indexes"};
};

}  // namespace cairn::cluster
