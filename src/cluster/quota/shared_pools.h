// SharedPools: the list of the pools that the clients of a node share, for the metrics and for
// `cairn cluster why`. Thread-safe.
#pragma once

#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/mutex.h"
#include "base/pool_shares.h"
#include "security/super_users.h"

namespace cairn::cluster {

class SharedPools {
 public:
  // The alert in docs/ops/alerts.yml has the same threshold.
  static constexpr double kAlmostFull = 0.7;
  // A burst is not reported.
  static constexpr int kLooksBeforeReport = 3;

  explicit SharedPools(security::SuperUsers super_users) : super_users_(std::move(super_users)) {}

  base::PoolUser UserOf(const std::string& subject, const security::Principals& principals) const {
    return {.name = subject,
            .privileged = !subject.empty() && super_users_.Contains(subject, principals)};
  }

  // Lists the pool until the result is destroyed. The pools of a node's coordinators share a name.
  [[nodiscard]] std::shared_ptr<void> Add(std::string name, std::shared_ptr<const base::Pool> pool);

  // By name. Of pools with one name, it has the highest ratios.
  std::map<std::string, base::PoolUsage> Usage() const;

  // Call it every second. Returns a line for each pool that stays almost full.
  std::vector<std::string> Poll();

 private:
  struct Entry {
    std::string name;
    std::shared_ptr<const base::Pool> pool;
  };

  const security::SuperUsers super_users_;
  mutable base::Mutex mutex_;
  std::vector<std::weak_ptr<const Entry>> entries_ CAIRN_GUARDED_BY(mutex_);
  std::map<std::string, int> full_looks_ CAIRN_GUARDED_BY(mutex_);  // in a row, by name
};

}  // namespace cairn::cluster
