#include "groups/share/delivery_time.h"

#include <algorithm>
#include <cmath>
#include <string>

#include "absl/strings/numbers.h"
#include "absl/time/time.h"
#include "base/strings.h"

namespace cairn::groups {
namespace {

// This is far beyond the longest delay, and small enough for sums.
constexpr double kLatestDeliveryMs = 0x1p61;
// Earlier times are more likely a delay, a date or a wrong unit. Seconds begin in June 2025,
// because delays of up to 20 days in milliseconds lie below. Milliseconds begin in 2001.
constexpr double kFirstUnixSeconds = 1.75e9;
constexpr double kEndOfUnixSeconds = 1e10;
constexpr double kFirstUnixMs = 1e12;
// Bounds the work for a header that is no time.
constexpr size_t kMaxDeliveryTimeBytes = 128;

// Returns milliseconds.
std::optional<double> ReadUnixTime(std::string_view text) {
  double time = 0;
  const bool is_decimal = text.find_first_not_of("+-.0123456789Ee") == std::string_view::npos;
  if (!is_decimal || !absl::SimpleAtod(base::AbslView(text), &time)) return std::nullopt;

  if (time >= kFirstUnixSeconds && time < kEndOfUnixSeconds) return time * 1000;
  if (time == 0 || time == -1 || time >= kFirstUnixMs) return time;
  return std::nullopt;
}

std::optional<double> ReadRfc3339(std::string text) {
  // The RFC allows a space between the date and the time.
  constexpr size_t kDateBytes = 10;
  if (text.size() <= kDateBytes) return std::nullopt;
  constexpr size_t kYearDigits = 4;
  if (text.find_first_not_of("0123456789") != kYearDigits) return std::nullopt;
  if (text[kDateBytes] == ' ') text[kDateBytes] = 'T';

  // Java adds the name of a zone after its offset, and omits the seconds of a whole minute.
  if (text.ends_with(']')) text = text.substr(0, text.rfind('['));
  absl::Time time;
  const bool is_time = absl::ParseTime(absl::RFC3339_full, text, &time, nullptr) ||
                       absl::ParseTime("%Y-%m-%d%ET%H:%M%Ez", text, &time, nullptr);
  if (!is_time) return std::nullopt;

  const absl::Duration since = absl::Ceil(time - absl::UnixEpoch(), absl::Milliseconds(1));
  const auto time_ms = static_cast<double>(absl::ToInt64Milliseconds(since));
  // The zero times of Go and of Unix mean no delay.
  if (time_ms > 0 && time_ms < kFirstUnixMs) return std::nullopt;
  return time_ms;
}

}  // namespace

std::optional<int64_t> ParseDeliveryTime(std::string_view text) {
  text = base::Trim(text);
  if (text.size() > kMaxDeliveryTimeBytes) return std::nullopt;

  std::optional<double> time_ms = ReadUnixTime(text);
  if (!time_ms) time_ms = ReadRfc3339(std::string(text));
  if (!time_ms) return std::nullopt;
  return static_cast<int64_t>(std::clamp(std::ceil(*time_ms), 0.0, kLatestDeliveryMs));
}

}  // namespace cairn::groups
