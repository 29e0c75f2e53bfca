#include "cluster/membership/join_schedule.h"

#include <algorithm>

namespace cairn::cluster {

std::vector<std::string> JoinSchedule::TakeDue(const std::set<std::string>& wanted,
                                               int64_t now_ns) {
  std::erase_if(attempts_, [&](const auto& entry) {
    return !entry.second.under_way && !wanted.contains(entry.first);
  });
  size_t under_way =
      static_cast<size_t>(std::count_if(attempts_.begin(), attempts_.end(),
                                        [](const auto& entry) { return entry.second.under_way; }));
  std::vector<std::string> due;
  for (const std::string& address : wanted) {
    if (under_way == kMaxAtOnce) break;
    Attempt& attempt = attempts_[address];
    if (attempt.under_way || attempt.next_ns > now_ns) continue;
    attempt.under_way = true;
    ++under_way;
    due.push_back(address);
  }
  return due;
}

void JoinSchedule::Answered(const std::string& address, const std::string& error, int64_t now_ns) {
  Attempt& attempt = attempts_[address];
  attempt.under_way = false;
  attempt.error = error;
  // A successful join brings the member at once. If it does not, a quick retry would not help.
  if (error.empty()) attempt.backoff_ns.Reset();
  const int64_t pause_ns = error.empty() ? kLongestPauseNs : attempt.backoff_ns.Next();
  attempt.next_ns = now_ns + base::WithJitter(pause_ns, random_.Next());
}

std::string JoinSchedule::ErrorOf(const std::string& address) const {
  const auto it = attempts_.find(address);
  return it == attempts_.end() ? "" : it->second.error;
}

}  // namespace cairn::cluster
