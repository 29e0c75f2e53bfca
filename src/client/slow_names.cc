#include "client/slow_names.h"

#include <utility>

namespace cairn::client {

SlowNames::SlowNames(env::Resolver::LookUp look_up) : resolver_(std::move(look_up)) {}

bool SlowNames::IsSlow(const std::string& host) {
  bool is_first = false;
  {
    const base::MutexLock lock(mutex_);
    const auto known = states_.find(host);
    is_first = known == states_.end();
    if (!is_first && known->second != State::kFailedSlowly) {
      return known->second == State::kLookingUp;
    }
    states_[host] = State::kLookingUp;
  }
  LookUp(host);

  const Clock::time_point deadline = Clock::now() + kPatience;
  const base::MutexLock lock(mutex_);
  while (is_first && states_[host] == State::kLookingUp && Clock::now() < deadline) {
    changed_.WaitFor(mutex_, deadline - Clock::now());
  }
  return states_[host] != State::kAnswered;
}

void SlowNames::LookUp(const std::string& host) {
  const Clock::time_point began = Clock::now();
  resolver_.Resolve(host, [this, host, began](const env::Resolver::Addresses& found) {
    // gRPC repeats a quick failure, and its error then names the host.
    const bool is_answered = found.ok() || Clock::now() - began < kPatience;
    const base::MutexLock lock(mutex_);
    states_[host] = is_answered ? State::kAnswered : State::kFailedSlowly;
    changed_.NotifyAll();
  });
}

}  // namespace cairn::client
