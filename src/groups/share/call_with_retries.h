// A call to a group's coordinator that is repeated while the coordinator starts or changes.
#pragma once

#include <utility>

#include "groups/coordinators.h"
#include "groups/group_calls.h"
#include "groups/group_errors.h"
#include "groups/share/share_agents.h"

namespace cairn::groups {

// `done` runs on any thread. Errors: the answer's error as StatusOf has it; those of the call.
template <typename Call>
void CallWithRetries(Coordinators& coordinators, Call call, AnswerDone<Call> done,
                     int retries = 50) {
  constexpr int64_t kRetryNs = 100 * kNsPerMs;
  Call sent = call;
  coordinators.Call<GroupMethod<Call>>(
      std::move(sent), [&coordinators, retries, asked = std::move(call), then = std::move(done)](
                           absl::StatusOr<typename Call::Answer> answer) mutable {
        if (answer.ok() && answer->error != ErrorCode::kNone) {
          answer = answer->error == ErrorCode::kInconsistentProtocol
                       ? OtherGroupType(asked.group)
                       : StatusOf(answer->error, asked.group);
        }

        if (!absl::IsUnavailable(answer.status()) || retries == 0) return then(std::move(answer));
        coordinators.share_agents().NextReader().PostAfter(
            kRetryNs,
            [&coordinators, retries, again = std::move(asked), last = std::move(then)]() mutable {
              CallWithRetries(coordinators, std::move(again), std::move(last), retries - 1);
            });
      });
}

}  // namespace cairn::groups
