// The errors of the mirror, and which of them are worth a retry.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "base/error_info.h"

namespace cairn::mirror {

// An error of the source cluster or of the connection to it. Its reason is MIRROR_SOURCE.
absl::Status SourceError(absl::StatusCode code, std::string_view message);
// The same for a Kafka error code, which is not 0. `action` completes "cannot ... at the source".
absl::Status KafkaError(int16_t code, std::string_view action);

// Both clusters respond, but the step must wait. Its reason is MIRROR_WAITING.
absl::Status Waiting(std::string_view why);

// A topic or partition cannot be mirrored until an operator acts. Its reason is MIRROR_STOPPED.
absl::Status Stopped(std::string_view why);
// The same, because the mirror holds something that the source does not.
absl::Status Diverged(std::string_view why);
bool IsStopped(const absl::Status& status);
// "diverged", "stopped", or "unknown" for any other error.
std::string StateOf(const absl::Status& error);

// Whether a retry may succeed without any action of an operator.
bool IsRetriable(const absl::Status& status);
using base::HasReason;

// `status` with "`subject`: " before its message.
absl::Status About(std::string_view subject, const absl::Status& status);

}  // namespace cairn::mirror
