// Readers: the threads on which calls read from disk or parse JSON. Users share their queue.
#pragma once

#include <memory>

#include "base/shared_pool.h"
#include "cluster/quota/shared_pools.h"
#include "env/user_workers.h"
#include "env/worker_pool.h"
#include "rpc/limits.h"
#include "rpc/server_call.h"

namespace cairn::rpc {

inline base::PoolUser PoolUserOf(const cluster::SharedPools& pools, const ServerCall& call) {
  const auto caller = call.caller();
  if (caller == nullptr) return {};
  // Without a subject, the call is rejected.
  return pools.UserOf(caller->Subject().value_or(""), caller->principals());
}

// Thread-safe. The referents outlive it.
class Readers {
 public:
  Readers(const cluster::SharedPools& pools, env::Workers& workers)
      : pools_(pools), workers_(workers) {}

  env::UserWorkers For(const ServerCall& call) {
    return {workers_, *queue_, PoolUserOf(pools_, call)};
  }
  const std::shared_ptr<base::SharedPool>& queue() const { return queue_; }

 private:
  const cluster::SharedPools& pools_;
  const std::shared_ptr<base::SharedPool> queue_ =
      base::SharedPool::New("queued calls", kMaxQueuedReads);
  env::Workers& workers_;
};

}  // namespace cairn::rpc
