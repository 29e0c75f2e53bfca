// Runs the command of `cairn consume --exec` for one job.
#pragma once

#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "cairn/queue_consumer.h"

namespace cairn::apps {

// Runs `command` with /bin/sh, and returns its exit status; 128 + N after signal N. The command
// gets `input` on stdin, and the job's position and delivery count in its environment. Errors: the
// shell could not be started.
absl::StatusOr<int> RunJobCommand(std::string command, const Job& job, std::string_view input);

}  // namespace cairn::apps
