// JoinSchedule: decides which addresses to join through gossip now. Each wanted address is retried,
// with growing pauses, until a member answers.
//
// Pure: time is an argument. Thread-compatible.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "base/backoff.h"
#include "env/random.h"

namespace cairn::cluster {

class JoinSchedule {
 public:
  // Attempts under way at one time: each is a TCP connection.
  static constexpr size_t kMaxAtOnce = 16;
  static constexpr int64_t kFirstPauseNs = 200'000'000;
  static constexpr int64_t kLongestPauseNs = 10'000'000'000;

  explicit JoinSchedule(env::Random& random) : random_(random) {}

  // Returns the wanted addresses that are due. Each counts as under way until Answered. Addresses
  // that are no longer wanted are forgotten.
  std::vector<std::string> TakeDue(const std::set<std::string>& wanted, int64_t now_ns);
  // Ends an attempt. An empty `error` means success.
  void Answered(const std::string& address, const std::string& error, int64_t now_ns);

  // The error of the last attempt, or "" if it succeeded or there was none.
  std::string ErrorOf(const std::string& address) const;

 private:
  struct Attempt {
    base::Backoff backoff_ns{2 * kFirstPauseNs, kLongestPauseNs};
    int64_t next_ns = 0;
    bool under_way = false;
    std::string error;
  };

  env::Random& random_;
  std::map<std::string, Attempt> attempts_;
};

}  // namespace cairn::cluster
