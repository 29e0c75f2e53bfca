// ReceivedCommits: the controller's recent Commit calls, by term and request id.
//
// An attempt can wait at the controller while the barrier of PendingCommands overtakes it. Its
// sender then repeats it, and only one of the two may be proposed. Thread-safe.
#pragma once

#include <algorithm>
#include <cstddef>
#include <deque>
#include <optional>
#include <string>
#include <utility>

#include "absl/status/statusor.h"
#include "base/mutex.h"
#include "cluster/peers/peer_payloads.h"

namespace cairn::cluster {

class ReceivedCommits {
 public:
  using Id = std::pair<Term, std::string>;
  using Answer = absl::StatusOr<CommandResponse>;

  // An answer is needed only until a repetition that is under way has arrived. The senders limit
  // the calls without an answer, and those are never forgotten.
  static constexpr size_t kMaxCalls = 1024;

  // Returns the answer to a repeated call. After nullopt, run the command, and call End.
  std::optional<Answer> Begin(const Id& id) {
    const base::MutexLock lock(mutex_);
    if (const auto known = std::ranges::find(calls_, id, &Call::id); known != calls_.end()) {
      return known->answer.value_or(absl::UnavailableError("the change is still in progress"));
    }
    while (calls_.size() >= kMaxCalls && calls_.front().answer) calls_.pop_front();
    calls_.push_back({id, std::nullopt});
    return std::nullopt;
  }

  // After a transient error, the call may be repeated.
  void End(const Id& id, const Answer& answer) {
    const base::MutexLock lock(mutex_);
    const auto call = std::ranges::find(calls_, id, &Call::id);
    if (call == calls_.end()) return;
    const absl::Status& error = answer.status();
    if (absl::IsUnavailable(error) || absl::IsDeadlineExceeded(error) || absl::IsCancelled(error)) {
      calls_.erase(call);
    } else {
      call->answer = answer;
    }
  }

 private:
  struct Call {
    Id id;
    std::optional<Answer> answer;
  };

  base::Mutex mutex_;
  std::deque<Call> calls_ CAIRN_GUARDED_BY(mutex_);  // the oldest first
};

}  // namespace cairn::cluster
