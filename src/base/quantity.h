// The parser for sizes, rates and durations in flags and files. Pure.
// docs/command-line.md lists the forms.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"

namespace cairn::base {

// The unit of the result, and of a number that has none.
struct QuantityUnit {
  enum class Kind : uint8_t { kNumber, kSize, kRate, kDuration };
  Kind kind;
  int64_t size;  // in bytes or nanoseconds
  std::string_view name;
};

namespace unit {
inline constexpr QuantityUnit kNumber{QuantityUnit::Kind::kNumber, 1, "items"};
inline constexpr QuantityUnit kBytes{QuantityUnit::Kind::kSize, 1, "bytes"};
inline constexpr QuantityUnit kMib{QuantityUnit::Kind::kSize, 1 << 20, "MiB"};
inline constexpr QuantityUnit kBytesPerSecond{QuantityUnit::Kind::kRate, 1, "bytes per second"};
inline constexpr QuantityUnit kMibPerSecond{QuantityUnit::Kind::kRate, 1 << 20, "MiB per second"};
inline constexpr QuantityUnit kMilliseconds{QuantityUnit::Kind::kDuration, 1'000'000,
                                            "milliseconds"};
inline constexpr QuantityUnit kSeconds{QuantityUnit::Kind::kDuration, 1'000'000'000, "seconds"};
inline constexpr QuantityUnit kHours{QuantityUnit::Kind::kDuration, 3'600 * kSeconds.size, "hours"};
inline constexpr QuantityUnit kDays{QuantityUnit::Kind::kDuration, 24 * kHours.size, "days"};
}  // namespace unit

// The unit with which the name of a setting ends, as in grace_ms or retention.bytes.
std::optional<QuantityUnit> UnitOfSetting(std::string_view name);

// The result is exact for every 64-bit integer. Errors: INVALID_ARGUMENT that quotes the text and
// names the cause, also for a text that has two plausible meanings.
absl::StatusOr<long double> ParseQuantity(std::string_view text, const QuantityUnit& unit);

// As ParseQuantity, for a whole number within 64 bits.
absl::StatusOr<int64_t> ParseWholeQuantity(std::string_view text, const QuantityUnit& unit);

// Errors: INVALID_ARGUMENT if `value`, which was read from `text`, has a fraction.
absl::Status CheckWhole(std::string_view text, long double value, const QuantityUnit& unit);

// A small value of a retention setting deletes data, and without a unit it was probably meant as
// days, seconds or gigabytes, or as "no limit". `name` is a flag, a Kafka config or a node setting.
// Errors: INVALID_ARGUMENT with the ways to write the value, if `text` is such a number.
absl::Status CheckUnitIsGiven(std::string_view name, std::string_view text);

// `text`, with the setting's unit if CheckUnitIsGiven would reject it.
std::string WithRequiredUnit(std::string_view name, std::string_view text);

}  // namespace cairn::base
