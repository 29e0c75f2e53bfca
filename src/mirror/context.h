// Context: the two clusters and the environment of one `cairn mirror` command.
#pragma once

#include <cstdint>
#include <functional>
#include <string>

#include "absl/status/status.h"
#include "client/mirror_target.h"
#include "mirror/errors.h"
#include "mirror/source/source_access.h"

namespace cairn::mirror {

using Range = client::MirrorTarget::Range;

// From the source to its mirror topics, or from promoted topics back to their source.
enum class Direction : uint8_t { kToMirror, kBack };

// Immutable and thread-safe. The referents outlive the command's threads.
struct Context {
  // The pause before a failed step is tried again: short beside a leader election.
  static constexpr int64_t kRetryPauseMs = 200;

  const SourceAccess& source;
  const client::MirrorTarget& target;
  // Receives one line for the operator. Thread-safe.
  std::function<void(const std::string& line)> note;

  const StopSignal& stop() const { return source.stop; }
  int64_t NowMs() const { return source.NowMs(); }

  // Repeats `step` while its error is retriable, for at most the timeout.
  absl::Status Retry(const std::function<absl::Status()>& step) const {
    const int64_t deadline_ms = NowMs() + source.timeout_ms;
    while (true) {
      absl::Status status = step();
      if (!IsRetriable(status) || NowMs() >= deadline_ms) return status;
      if (!stop().Pause(kRetryPauseMs)) return absl::CancelledError("interrupted");
    }
  }
};

}  // namespace cairn::mirror
