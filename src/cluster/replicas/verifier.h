// Verifier: reads this node's logs from the disk and checks them, for the Scrubber, for operators,
// and for leaders that are about to delete other copies (docs/adr/0086).
//
// A log remembers the damage that is found, and the Repairer takes it from there. All reads pay the
// bulk budget. Belongs to the controller's loop, except Ask.
#pragma once

#include <cstdint>
#include <map>

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "cluster/node/node_core.h"
#include "cluster/replicas/verify_payloads.h"

namespace cairn::cluster {

class Verifier {
 public:
  using Done = absl::AnyInvocable<void(absl::StatusOr<VerifyAnswer>)>;

  // Begins to serve calls::VerifyLog.
  explicit Verifier(NodeCore& core);

  // Verifies about one MiB. `done` runs on the loop once the budget permits more, or never if the
  // node stops. Errors: FAILED_PRECONDITION while there is no open replica that can be verified;
  // those of the disk.
  void Step(const VerifyRequest& request, Done done);

  // Has any node verify for about half a second. Any thread. Errors: as Step and
  // NodeCore::CallNode; NOT_FOUND for an unknown node; FAILED_PRECONDITION for an older release;
  // RESOURCE_EXHAUSTED while the node has too many such calls.
  void Ask(NodeId node, const VerifyRequest& request, Done done);

  // Answers the calls that are under way.
  void Stop();

 private:
  struct Call {
    int64_t until_ms = 0;
    uint64_t bytes = 0;
    Done respond;
  };

  void Begin(const VerifyRequest& request, Done respond);
  void Continue(uint64_t number, const VerifyRequest& request);

  NodeCore& core_;
  std::map<uint64_t, Call> calls_;
  uint64_t last_number_ = 0;
};

}  // namespace cairn::cluster
