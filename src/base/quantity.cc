#include "base/quantity.h"

#include <algorithm>
#include <array>
#include <cmath>
#include <cstdlib>
#include <numeric>

#include "absl/strings/ascii.h"
#include "base/printable.h"
#include "base/status_macros.h"
#include "base/strings.h"

namespace cairn::base {
namespace {

constexpr std::string_view kNumberCharacters = "0123456789.";

struct DurationSuffix {
  std::string_view symbol;
  std::string_view abbreviation;
  std::string_view word;
  int64_t ns;
};
constexpr std::array<DurationSuffix, 8> kDurationSuffixes = {
    {{"ns", "nsec", "nanosecond", 1},
     {"us", "usec", "microsecond", 1'000},
     {"ms", "msec", "millisecond", unit::kMilliseconds.size},
     {"s", "sec", "second", unit::kSeconds.size},
     {"m", "min", "minute", 60 * unit::kSeconds.size},
     {"h", "hr", "hour", unit::kHours.size},
     {"d", "day", "day", unit::kDays.size},
     {"w", "wk", "week", 7 * unit::kDays.size}}};

// Reads one text.
class QuantityReader {
 public:
  QuantityReader(std::string_view text, const QuantityUnit& unit)
      : text_(Trim(text)), rest_(text_), unit_(unit) {}

  absl::StatusOr<long double> Read() {
    if (text_.contains(',')) {
      return Ambiguous("a comma may separate thousands or decimals; write 1500 or 1.5");
    }
    if (counts_bytes() && (rest_.ends_with("/s") || rest_.ends_with("/S"))) {
      if (unit_.kind == Kind::kSize) return Ambiguous("this is a size, not a rate; remove /s");
      rest_ = Trim(rest_.substr(0, rest_.size() - 2));
    }

    const bool negative = rest_.starts_with('-');
    if (negative || rest_.starts_with('+')) rest_.remove_prefix(1);
    CAIRN_ASSIGN_OR_RETURN(const long double amount, TakeAmount());
    if (!std::isfinite(amount)) return Malformed();
    return negative && amount > 0 ? -amount : amount;
  }

 private:
  using Kind = QuantityUnit::Kind;

  bool counts_bytes() const { return unit_.kind == Kind::kSize || unit_.kind == Kind::kRate; }

  absl::Status Ambiguous(std::string_view why) const {
    return absl::InvalidArgumentError(StrCat("\"", Printable(text_), "\" is ambiguous: ", why));
  }
  absl::Status Malformed() const {
    constexpr std::array<std::string_view, 4> kExpected = {
        "number, such as 10", "size, such as 4096, 20kB, 1.5TB or 500GiB",
        "rate, such as 10MB/s, 1.5GiB/s or 100Mbit/s", "duration, such as 250ms, 90s, 1h30m or 7d"};
    return absl::InvalidArgumentError(
        StrCat("\"", Printable(text_), "\" is not a ", kExpected[static_cast<size_t>(unit_.kind)]));
  }

  std::string_view TakeUntil(size_t end) {
    const std::string_view taken = rest_.substr(0, end);
    rest_.remove_prefix(taken.size());
    return Trim(taken);
  }

  absl::Status CheckFraction(std::string_view number) const {
    const size_t dot = number.find('.');
    const bool may_be_thousands =
        dot >= 1 && dot <= 3 && number[0] != '0' && number.size() == dot + 4 &&
        number.find_first_not_of(kNumberCharacters) == std::string_view::npos;
    if (!may_be_thousands) return absl::OkStatus();
    return Ambiguous(
        "the dot may separate thousands or decimals; omit it, or write more or fewer decimals");
  }

  absl::StatusOr<long double> TakeAmount() {
    if (rest_.find_first_of(kNumberCharacters) != 0) return Malformed();
    // A number alone may also have an exponent, or be hexadecimal.
    const std::string whole(rest_);
    char* end = nullptr;
    const long double plain = std::strtold(whole.c_str(), &end);
    if (end == whole.c_str() + whole.size()) {
      CAIRN_RETURN_IF_ERROR(CheckFraction(whole));
      return plain;
    }
    if (unit_.kind == Kind::kNumber) return Malformed();
    long double sum = 0;
    while (!rest_.empty()) {
      CAIRN_ASSIGN_OR_RETURN(const long double term, TakeTerm());
      if (counts_bytes() && !rest_.empty()) return Malformed();
      sum += term;
    }
    // 1.1GiB is no whole number of bytes.
    return counts_bytes() && unit_.size == 1 && sum >= 1000 ? std::round(sum) : sum;
  }

  // A number and its unit. The division comes last, so that 1.1s is exactly 1100 ms.
  absl::StatusOr<long double> TakeTerm() {
    const std::string_view number = TakeUntil(rest_.find_first_not_of(kNumberCharacters));
    const std::string_view suffix = TakeUntil(rest_.find_first_of(kNumberCharacters));
    if (number == "." || suffix.empty() || std::ranges::count(number, '.') > 1) return Malformed();
    CAIRN_RETURN_IF_ERROR(CheckFraction(number));
    long double digits = 0;
    long double divisor = 1;
    for (size_t i = 0, dot = number.find('.'); i < number.size(); ++i) {
      if (i != dot) digits = digits * 10 + (number[i] - '0');
      if (i > dot) divisor *= 10;
    }
    CAIRN_ASSIGN_OR_RETURN(const int64_t size,
                           counts_bytes() ? BytesOf(suffix) : NanosecondsOf(suffix));
    const int64_t common = std::gcd(size, unit_.size);
    const int64_t numerator = size / common;
    const int64_t denominator = unit_.size / common;
    return digits * static_cast<long double>(numerator) /
           (divisor * static_cast<long double>(denominator));
  }

  absl::StatusOr<int64_t> NanosecondsOf(std::string_view suffix) const {
    if (suffix == "M") return Ambiguous("M may mean minutes or months; write m or d");
    const std::string name = absl::AsciiStrToLower(AbslView(suffix));
    const std::string singular = name.substr(0, name.size() - (name.ends_with('s') ? 1 : 0));
    for (const DurationSuffix& known : kDurationSuffixes) {
      if (name == known.symbol || singular == known.abbreviation || singular == known.word)
        return known.ns;
    }
    return Malformed();
  }

  absl::StatusOr<int64_t> BytesOf(std::string_view suffix) const {
    constexpr std::string_view kBitsOrBytes =
        "b may mean bits or bytes; write B for bytes, as in MB, or Mbit for a rate in bits";
    if (suffix == "m" || suffix == "g" || suffix == "t" || suffix == "p") {
      return Ambiguous(
          "tools differ on a single lower-case letter; write a unit such as MB or MiB");
    }
    const std::string name = absl::AsciiStrToLower(AbslView(suffix));
    if (suffix == "b" && unit_.kind == Kind::kRate) return Ambiguous(kBitsOrBytes);
    if (name == "b" || name == "byte" || name == "bytes") return 1;
    const size_t power = std::string_view("kmgtp").find(name[0]);
    if (power == std::string_view::npos) return Malformed();
    const bool binary = name.size() > 1 && name[1] == 'i';
    int64_t bytes = 1;
    for (size_t i = 0; i <= power; ++i) bytes *= binary ? 1024 : 1000;
    const std::string ending = name.substr(binary ? 2 : 1);
    if (ending == "bit" && unit_.kind == Kind::kRate) return bytes / 8;
    if (!ending.empty() && ending != "b") return Malformed();
    // A size in lower case throughout, such as 20kb, does not use the case to mean bits.
    if (suffix.ends_with('b') && (unit_.kind == Kind::kRate || suffix != name))
      return Ambiguous(kBitsOrBytes);
    return bytes;
  }

  const std::string_view text_;
  std::string_view rest_;
  const QuantityUnit unit_;
};

// The bare numbers in [least, end) are too small to be believed.
struct DoubtfulRange {
  QuantityUnit unit;
  int64_t least;
  int64_t end;
  std::string_view symbol;        // of `unit`
  std::string_view usual_symbol;  // of the unit that was probably meant
};
// One hour. Covers days, hours and minutes.
constexpr int64_t kLeastBareMs = 3'600'000;
// Covers gigabytes and megabytes.
constexpr int64_t kLeastBareBytes = 1'000'000;

std::optional<DoubtfulRange> DoubtfulRangeOf(std::string_view setting) {
  std::string name(setting);
  std::ranges::replace(name, '_', '.');
  std::ranges::replace(name, '-', '.');

  if (name.ends_with("retention.ms")) {
    return DoubtfulRange{unit::kMilliseconds, 0, kLeastBareMs, "ms", "d"};
  }
  if (name.ends_with("retention.bytes")) {
    return DoubtfulRange{unit::kBytes, 0, kLeastBareBytes, "B", "GB"};
  }
  // Its default is 0.
  if (name == "min.compaction.lag.ms") {
    return DoubtfulRange{unit::kMilliseconds, 1, kLeastBareMs, "ms", "d"};
  }
  return std::nullopt;
}

// Up to ten years, unless the number is also whole hours in milliseconds.
bool IsDaysInSeconds(int64_t number) {
  constexpr int64_t kDaySeconds = 86'400;
  return number % kDaySeconds == 0 && number <= 3'653 * kDaySeconds && number % kLeastBareMs != 0;
}

std::optional<int64_t> DoubtfulNumber(const std::optional<DoubtfulRange>& range,
                                      std::string_view text) {
  if (!range) return std::nullopt;
  const auto bare = ParseWholeQuantity(text, unit::kNumber);
  if (!bare.ok() || *bare < range->least) return std::nullopt;
  const bool is_doubtful = *bare < range->end || (range->symbol == "ms" && IsDaysInSeconds(*bare));
  return is_doubtful ? std::optional(*bare) : std::nullopt;
}

}  // namespace

std::optional<QuantityUnit> UnitOfSetting(std::string_view name) {
  const std::string_view last = name.substr(name.find_last_of("._") + 1);
  if (last == "ms") return unit::kMilliseconds;
  if (last == "bytes") return unit::kBytes;
  if (last == "mib") return name.ends_with("rate_mib") ? unit::kMibPerSecond : unit::kMib;
  return std::nullopt;
}

absl::StatusOr<long double> ParseQuantity(std::string_view text, const QuantityUnit& unit) {
  return QuantityReader(text, unit).Read();
}

absl::Status CheckWhole(std::string_view text, long double value, const QuantityUnit& unit) {
  if (value == std::floor(value)) return absl::OkStatus();
  return absl::InvalidArgumentError(
      StrCat("\"", Printable(text), "\" is not a whole number of ", unit.name));
}

absl::StatusOr<int64_t> ParseWholeQuantity(std::string_view text, const QuantityUnit& unit) {
  CAIRN_ASSIGN_OR_RETURN(const long double value, ParseQuantity(text, unit));
  CAIRN_RETURN_IF_ERROR(CheckWhole(text, value, unit));
  if (std::fabs(value) > static_cast<long double>(INT64_MAX)) {
    return absl::InvalidArgumentError(StrCat("\"", Printable(text), "\" is too large"));
  }
  return static_cast<int64_t>(value);
}

absl::Status CheckUnitIsGiven(std::string_view name, std::string_view text) {
  const std::optional<DoubtfulRange> range = DoubtfulRangeOf(name);
  const std::optional<int64_t> number = DoubtfulNumber(range, text);
  if (!range || !number) return absl::OkStatus();

  if (*number == 0) {
    return absl::InvalidArgumentError(
        StrCat("0 does not mean \"no limit\", but keeps nothing; write 0", range->symbol,
               " if you mean that"));
  }
  // Nobody means a thousand days or more.
  const bool may_be_seconds = range->symbol == "ms" && *number >= 1000;
  return absl::InvalidArgumentError(
      StrCat(*number, " needs a unit, because data would be deleted after only ", *number, " ",
             range->unit.name, "; write ", *number, may_be_seconds ? "s" : range->usual_symbol,
             ", for example, or ", *number, range->symbol, " if you mean that"));
}

std::string WithRequiredUnit(std::string_view name, std::string_view text) {
  const std::optional<DoubtfulRange> range = DoubtfulRangeOf(name);
  const std::optional<int64_t> number = DoubtfulNumber(range, text);
  return range && number ? StrCat(*number, range->symbol) : std::string(text);
}

}  // namespace cairn::base
