// The value of --from: where to start reading.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "cairn/consumer.h"

namespace cairn::apps {

struct StartPosition {
  StartAt at = StartAt::Earliest();
  uint64_t last = 0;  // if not 0: so many records before the end of each partition, instead of `at`
  // How a time without a zone was understood, to be told; "" for everything else.
  std::string note;
};

// "earliest"; "latest"; an offset ("42"); the last records of each partition ("-10"); so long ago
// ("90s", "15m", "1h", "1h30m", "7d", "2w"); a time in RFC 3339 ("2026-11-22T10:00:00Z"), or
// without its zone or its time of day, which is then of `zone`, and midnight; or milliseconds since
// the Unix epoch with the unit ("1795341600000ms"). Errors: INVALID_ARGUMENT naming the flag,
// the text and these forms.
absl::StatusOr<StartPosition> ParseStartAt(std::string_view flag, std::string_view text,
                                           absl::Time now, absl::TimeZone zone);

// For a command that deletes or skips the records before `position`, where a mistyped time would
// affect all of them. Errors: INVALID_ARGUMENT for a time more than five minutes after `now`.
absl::Status CheckIsNotInFuture(std::string_view flag, const StartPosition& position,
                                absl::Time now);

// Whether `number` is a time from 2001 to 2096 in seconds, milliseconds, microseconds or
// nanoseconds since the Unix epoch.
bool LooksLikeUnixTime(uint64_t number);

// Advice for an offset that is beyond a log and LooksLikeUnixTime, beginning with "; ". Else "".
std::string UnixTimeAdvice(uint64_t number);

}  // namespace cairn::apps
