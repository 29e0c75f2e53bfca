// Runs the command of `cairn consume --exec` for one job.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "cairn/queue_consumer.h"

namespace cairn::apps {

struct JobExit {
  enum class Cause : uint8_t { kOwn, kTimeLimit, kLockLost, kInterrupt };
  Cause cause = Cause::kOwn;
  int status = 0;  // 128 + N after signal N
};

// Runs `command` with /bin/sh in a session of its own, which a terminal's signals do not reach. It
// gets `input` on stdin, and the job's position and delivery count in its environment. All
// processes of that session are killed after `limit_ms` (0: never), without the job's lock, at a
// second interrupt, or if this process dies. Any thread. Errors: the shell could not be started.
absl::StatusOr<JobExit> RunJobCommand(std::string command, const Job& job, std::string_view input,
                                      int64_t limit_ms);

}  // namespace cairn::apps
