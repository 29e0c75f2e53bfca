// Withdrawals: confirms that a committed change which takes access away is in effect on every node
// that this one reaches, directly or through a peer (docs/adr/0062).
//
// A node that is down catches up before it uses passwords and permissions again, so it is not
// awaited. Belongs to the controller's loop.
#pragma once

#include <cstdint>
#include <map>
#include <set>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "cluster/node/metadata_end.h"
#include "cluster/plan/command.h"

namespace cairn::cluster {

class NodeCore;

namespace calls {
// Answered once the receiver decides by metadata that reaches this end, or serves no client.
// Requires feature::kWithdrawals.
using ReachMetadata = PeerCall<52, MetadataEnd, NoPayload, 1'000>;
}  // namespace calls

// Whether the command can end a login or a permission.
bool MayWithdrawAccess(const Command& command);

class Withdrawals {
 public:
  // Long enough to notice a dead node or a broken link, and then to fetch the metadata.
  static constexpr int64_t kTimeoutMs = 10'000;

  explicit Withdrawals(NodeCore& core);

  // Waits until the other nodes have this node's metadata. Errors: FAILED_PRECONDITION, naming
  // those that still answer and lack it after kTimeoutMs.
  using Done = absl::AnyInvocable<void(absl::Status)>;
  void Confirm(Done done);
  // Answers the waiting calls.
  void Stop();

 private:
  struct Wait {
    Offset end;
    int64_t deadline_ms;
    std::set<NodeId> unconfirmed;
    std::set<NodeId> called = {};  // whose answers are outstanding
    Done done;
  };

  void Answer(Offset end, PeerDone<calls::ReachMetadata> respond);
  // Calls the unconfirmed nodes again and again, until the wait is over.
  void Poll(uint64_t id);
  void Call(uint64_t id, NodeId node);
  bool NeedsConfirmation(NodeId node) const;
  void Finish(uint64_t id);

  NodeCore& core_;
  std::map<uint64_t, Wait> waits_;  // Commands bounds their number
  uint64_t next_id_ = 0;
};

}  // namespace cairn::cluster
