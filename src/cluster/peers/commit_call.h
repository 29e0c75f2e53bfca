// The call that takes a command to the controller so that the sender can trace it. The controller
// stores the request id as the key of the command's record, where every node sees it.
#pragma once

#include <string>

#include "base/types.h"
#include "cluster/peers/peer_call.h"
#include "cluster/peers/peer_payloads.h"

namespace cairn::cluster {

struct CommitRequest {
  std::string request_id;
  Term term;            // a controller of another term rejects the request
  std::string command;  // as JSON

  static void Fields(auto& self, auto& v) {
    v("request_id", self.request_id);
    v("term", self.term);
    v("command", self.command);
  }
};

namespace calls {
// Requires feature::kRequestIds.
using Commit = PeerCall<39, CommitRequest, CommandResponse, 15'000>;
}  // namespace calls

}  // namespace cairn::cluster
