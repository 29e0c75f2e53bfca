// SlowNames: tells which host names take long to look up, so that a client can use other nodes.
//
// gRPC holds a channel's calls until its first lookup has ended, and a process waits for that
// lookup when it exits. So a name is first looked up here, on a thread that nobody waits for.
//
// Thread-safe.
#pragma once

#include <chrono>
#include <map>
#include <string>

#include "base/mutex.h"
#include "env/resolver.h"

namespace cairn::client {

class SlowNames {
 public:
  // A working name server answers much sooner, and a silent one costs seconds.
  static constexpr std::chrono::milliseconds kPatience{500};

  explicit SlowNames(env::Resolver::LookUp look_up = env::ResolveHost);

  // The first call for a name waits for its lookup, up to kPatience. The name is then slow until a
  // lookup succeeds or fails quickly. Later calls do not wait, and repeat the lookup if necessary.
  bool IsSlow(const std::string& host);

 private:
  using Clock = std::chrono::steady_clock;
  enum class State { kLookingUp, kFailedSlowly, kAnswered };

  void LookUp(const std::string& host);

  base::Mutex mutex_;
  base::CondVar changed_;
  std::map<std::string, State> states_ CAIRN_GUARDED_BY(mutex_);
  env::Resolver resolver_;  // last, so that its callbacks end first
};

}  // namespace cairn::client
