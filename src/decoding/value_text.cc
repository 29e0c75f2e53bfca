#include "decoding/value_text.h"

#include <vector>

#include "absl/strings/str_format.h"
#include "base/status_macros.h"
#include "base/strings.h"

namespace cairn::decoding {
namespace {

constexpr size_t kMaxNumberBytes = 512;
constexpr uint64_t kMaxWrittenScale = 1'000;  // a larger scale is written as an exponent
constexpr uint64_t kNineDigits = 1'000'000'000;

}  // namespace

absl::StatusOr<std::string> DigitsOf(std::string_view bytes, uint8_t addend) {
  if (bytes.size() > kMaxNumberBytes) {
    return absl::OutOfRangeError(
        base::StrCat("it contains a number of more than ", kMaxNumberBytes, " bytes"));
  }
  std::vector<uint64_t> limbs = {0};  // nine digits each, the lowest first
  const auto multiply_and_add = [&limbs](uint64_t factor, uint64_t carry) {
    for (uint64_t& limb : limbs) {
      carry += limb * factor;
      limb = carry % kNineDigits;
      carry /= kNineDigits;
    }
    if (carry > 0) limbs.push_back(carry);
  };
  for (const char byte : bytes) multiply_and_add(256, static_cast<uint8_t>(byte));
  multiply_and_add(1, addend);
  std::string digits = std::to_string(limbs.back());
  for (size_t i = limbs.size() - 1; i-- > 0;) absl::StrAppendFormat(&digits, "%09d", limbs[i]);
  return digits;
}

absl::StatusOr<std::string> DecimalText(std::string_view bytes, uint64_t scale) {
  const bool negative = !bytes.empty() && static_cast<uint8_t>(bytes.front()) >= 0x80;
  std::string magnitude(bytes);
  if (negative) {
    for (char& byte : magnitude) byte = static_cast<char>(~byte);
  }
  CAIRN_ASSIGN_OR_RETURN(std::string digits, DigitsOf(magnitude, negative ? 1 : 0));
  if (scale > kMaxWrittenScale) {
    digits += base::StrCat("e-", scale);
  } else if (scale > 0) {
    if (digits.size() <= scale) digits.insert(0, scale + 1 - digits.size(), '0');
    digits.insert(digits.size() - scale, 1, '.');
  }
  return negative ? "-" + digits : digits;
}

std::optional<std::string> TimeText(absl::Duration since, TimeForm form) {
  const absl::TimeZone utc = absl::UTCTimeZone();
  const absl::Time time = absl::UnixEpoch() + since;
  const int64_t year = absl::ToCivilYear(time, utc).year();
  if (year < 1 || year > 9999) return std::nullopt;
  std::string clock = absl::FormatTime("%H:%M:%E*S", time, utc);
  if (form == TimeForm::kTimeOfDay) {
    if (since < absl::ZeroDuration() || since >= absl::Hours(24)) return std::nullopt;
    return clock;
  }
  std::string date = absl::FormatTime("%E4Y-%m-%d", time, utc);
  if (form == TimeForm::kDate) return date;
  return base::StrCat(date, "T", clock, form == TimeForm::kUtc ? "Z" : "");
}

}  // namespace cairn::decoding
