// UserWorkers: one user's access to workers whose queue is a shared pool (docs/adr/0058).
#pragma once

#include <memory>
#include <utility>

#include "base/shared_pool.h"
#include "env/worker_pool.h"

namespace cairn::env {

// Thread-safe. It may be destroyed while its jobs wait or run.
class UserWorkers final : public Workers {
 public:
  // `queue` has one place for each job that may wait for `workers`. Both outlive this object.
  UserWorkers(Workers& workers, base::SharedPool& queue, base::PoolUser user)
      : workers_(workers), queue_(queue), user_(std::move(user)) {}

  // Also false when the user's waiting jobs fill its share.
  [[nodiscard]] bool Submit(Job job) override {
    auto place = queue_.Take(user_);
    if (!place.ok()) return false;
    return workers_.Submit([lease = *std::move(place), run = std::move(job)]() mutable {
      lease.reset();
      run();
    });
  }

 private:
  Workers& workers_;
  base::SharedPool& queue_;
  const base::PoolUser user_;
};

}  // namespace cairn::env
