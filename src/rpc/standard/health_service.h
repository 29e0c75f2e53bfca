// grpc.health.v1.Health: whether the server, and each of its services, serves.
#pragma once

#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>

#include "base/mutex.h"
#include "rpc/methods.h"
#include "rpc/server_call.h"

namespace cairn::rpc {

// Thread-safe. Outlives its calls.
class HealthService {
 public:
  // What there is to call.
  void AddTo(Methods& methods);

  // Tells who watches. A service is known from its first call on.
  void SetServing(std::string_view service, bool serving);

  // Ends the watches that are open, and those that come: their clients never end them.
  void EndWatches();

 private:
  class Watch;

  int StatusOf(std::string_view service) const CAIRN_REQUIRES(mutex_);
  void StartCheck(ServerCall& call, std::string_view request);
  void StartWatch(ServerCall& call, std::string_view request);

  mutable base::Mutex mutex_;
  std::map<std::string, bool, std::less<>> serving_ CAIRN_GUARDED_BY(mutex_);
  std::set<std::shared_ptr<Watch>> watches_ CAIRN_GUARDED_BY(mutex_);
  bool ended_ CAIRN_GUARDED_BY(mutex_) = false;
};

}  // namespace cairn::rpc
