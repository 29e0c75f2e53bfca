// Text forms of the values that JSON has no type for. Pure functions.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "absl/time/time.h"

namespace cairn::decoding {

// The decimal digits of a big-endian unsigned integer, plus `addend`. Errors: OUT_OF_RANGE for more
// than 512 bytes (1,233 digits), because the work grows with the square of the length.
absl::StatusOr<std::string> DigitsOf(std::string_view bytes, uint8_t addend = 0);

// A big-endian integer in two's complement, with its last `scale` digits after the point. Errors:
// as DigitsOf.
absl::StatusOr<std::string> DecimalText(std::string_view bytes, uint64_t scale);

enum class TimeForm : uint8_t {
  kDate,       // 2026-11-22
  kTimeOfDay,  // 10:00:00.123
  kLocal,      // 2026-11-22T10:00:00.123
  kUtc,        // 2026-11-22T10:00:00.123Z
};

// A time since the Unix epoch, or since midnight, in ISO 8601. nullopt: it is outside of the years
// 1 to 9999, or of the day.
std::optional<std::string> TimeText(absl::Duration since, TimeForm form);

}  // namespace cairn::decoding
