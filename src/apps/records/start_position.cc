#include "apps/records/start_position.h"

#include <algorithm>
#include <charconv>
#include <optional>

#include "absl/strings/ascii.h"
#include "base/quantity.h"
#include "base/strings.h"

namespace cairn::apps {
namespace {

bool ParseInteger(std::string_view text, int64_t& value) {
  const auto parsed = std::from_chars(text.data(), text.data() + text.size(), value);
  return parsed.ec == std::errc() && parsed.ptr == text.data() + text.size() && text.front() != '-';
}

// "90s", "1h30m", "7d". Milliseconds are none: "42ms" is a time.
std::optional<long double> ParseAgeMs(std::string_view text) {
  // A number alone is an offset.
  if (text.empty() || !absl::ascii_isdigit(static_cast<unsigned char>(text.front())) ||
      base::ParseQuantity(text, base::unit::kNumber).ok()) {
    return std::nullopt;
  }
  const auto age = base::ParseQuantity(text, base::unit::kMilliseconds);
  return age.ok() ? std::optional(*age) : std::nullopt;
}

// A time or a date without a zone.
std::optional<absl::Time> ParseLocal(std::string_view text, absl::TimeZone zone) {
  for (const char* format : {"%Y-%m-%d%ET%H:%M:%E*S", "%Y-%m-%d%ET%H:%M", "%Y-%m-%d %H:%M:%E*S",
                             "%Y-%m-%d %H:%M", "%Y-%m-%d"}) {
    absl::Time time;
    if (absl::ParseTime(format, base::AbslView(text), zone, &time, nullptr)) return time;
  }
  return std::nullopt;
}

// The time in milliseconds, if `number` looks like one in any unit.
std::optional<uint64_t> AsUnixMs(uint64_t number) {
  constexpr uint64_t kFirstSecond = 1'000'000'000;
  constexpr uint64_t kEndSecond = 4'000'000'000;
  for (const uint64_t per_second : {1U, 1'000U, 1'000'000U, 1'000'000'000U}) {
    const uint64_t seconds = number / per_second;
    if (seconds < kFirstSecond || seconds >= kEndSecond) continue;
    return per_second == 1 ? number * 1'000 : number / (per_second / 1'000);
  }
  return std::nullopt;
}

}  // namespace

bool LooksLikeUnixTime(uint64_t number) { return AsUnixMs(number).has_value(); }

std::string UnixTimeAdvice(uint64_t number) {
  const std::optional<uint64_t> ms = AsUnixMs(number);
  if (!ms) return "";
  return base::StrCat("; a number alone is an offset, so write the Unix time as ", *ms, "ms");
}

absl::Status CheckIsNotInFuture(std::string_view flag, const StartPosition& position,
                                absl::Time now) {
  constexpr absl::Duration kTolerance = absl::Minutes(5);  // for clocks that differ
  if (position.at.kind != StartAt::Kind::kTimestamp) return absl::OkStatus();
  const absl::Time time = absl::FromUnixMillis(position.at.value);
  if (time <= now + kTolerance) return absl::OkStatus();

  return absl::InvalidArgumentError(base::StrCat(
      flag, " ", absl::FormatTime(absl::RFC3339_sec, time, absl::UTCTimeZone()),
      " is in the future; correct the time, or write `latest` for the end of the log"));
}

absl::StatusOr<StartPosition> ParseStartAt(std::string_view flag, std::string_view text,
                                           absl::Time now, absl::TimeZone zone) {
  if (text == "earliest") return StartPosition{.at = StartAt::Earliest()};
  if (text == "latest") return StartPosition{.at = StartAt::Latest()};
  int64_t number = 0;
  if (ParseInteger(text, number)) {
    return StartPosition{.at = StartAt::Offset(static_cast<uint64_t>(number))};
  }
  if (text.size() > 1 && text.front() == '-' && ParseInteger(text.substr(1), number) &&
      number > 0) {
    return StartPosition{.last = static_cast<uint64_t>(number)};
  }
  if (text.size() > 2 && text.ends_with("ms") &&
      ParseInteger(text.substr(0, text.size() - 2), number)) {
    return StartPosition{.at = StartAt::Timestamp(number)};
  }
  if (const auto age = ParseAgeMs(text)) {
    const absl::Time then = now - absl::Milliseconds(static_cast<double>(*age));
    // What is older than the epoch has no time that a record could have.
    return StartPosition{.at = StartAt::Timestamp(std::max(int64_t{0}, absl::ToUnixMillis(then)))};
  }
  absl::Time time;
  if (absl::ParseTime(absl::RFC3339_full, base::AbslView(text), &time, nullptr)) {
    return StartPosition{.at = StartAt::Timestamp(absl::ToUnixMillis(time))};
  }
  if (const auto local = ParseLocal(text, zone)) {
    return StartPosition{.at = StartAt::Timestamp(absl::ToUnixMillis(*local)),
                         .note = base::StrCat("'", text, "' is interpreted as ",
                                              absl::FormatTime(absl::RFC3339_sec, *local, zone),
                                              ", the local time zone")};
  }
  return absl::InvalidArgumentError(
      base::StrCat(flag, " '", text,
                   "' is not a valid position; use earliest, latest, an offset (42), the last N "
                   "records of each partition (-10), an age (90s, 15m, 1h, 7d), a date "
                   "(2026-11-22) or a time (2026-11-22T10:00:00Z, 1795341600000ms)"));
}

}  // namespace cairn::apps
