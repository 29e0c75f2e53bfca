// CommitOptions: how an administrative change of the metadata is carried out.
#pragma once

#include <cstdint>

#include "base/pool_user.h"

namespace cairn::cluster {

// Several elections of a controller, and half the default timeout of the client library.
inline constexpr int64_t kDefaultCommitTimeoutNs = 15'000'000'000;

struct CommitOptions {
  // How long to wait for a controller; 0 or less: one attempt. An attempt that the present
  // controller is working on always gets calls::Commit::kTimeoutNs.
  int64_t timeout_ns = kDefaultCommitTimeoutNs;
  // Gives the result that the change would have on this node's metadata, and commits nothing.
  bool dry_run = false;
  // Whose share of the pending changes it takes.
  base::PoolUser user = {};
};

}  // namespace cairn::cluster
