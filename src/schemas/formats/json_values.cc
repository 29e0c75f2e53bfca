#include "schemas/formats/json_values.h"

#include <re2/re2.h>

#include <algorithm>
#include <array>
#include <cmath>
#include <limits>
#include <nlohmann/json.hpp>

#include "absl/strings/escaping.h"
#include "absl/strings/numbers.h"
#include "base/json.h"
#include "base/status_macros.h"
#include "schemas/formats/comparison.h"

namespace cairn::schemas {
namespace {

// A big-endian integer in two's complement.
std::string BytesOfDigits(std::string_view digits, bool is_negative) {
  std::string bytes(digits.size() / 2 + 1, '\0');
  for (const char digit : digits) {
    int carry = is_negative ? '0' - digit : digit - '0';
    for (size_t i = bytes.size(); i-- > 0; carry >>= 8) {
      carry += 10 * static_cast<uint8_t>(bytes[i]);
      bytes[i] = static_cast<char>(carry);
    }
  }
  size_t first = 0;
  while (first + 1 < bytes.size() &&
         bytes[first] == ((bytes[first + 1] & 0x80) != 0 ? '\xff' : '\0'))
    ++first;
  return bytes.substr(first);
}

}  // namespace

absl::Status Expected(std::string_view what, const nlohmann::json& found) {
  constexpr size_t kShownBytes = 60;
  std::string shown = found.is_array() ? "an array" : "an object";
  if (found.is_string() && found.get_ref<const std::string&>().size() > kShownBytes) {
    shown = "a long string";
  } else if (!found.is_structured()) {
    shown = base::DumpJson(found);
  }
  return Incompatible("expected ", what, ", not ", shown);
}

absl::StatusOr<int64_t> ReadInteger(const nlohmann::json& value, int64_t least, int64_t most) {
  if (!value.is_number()) return Expected("an integer", value);
  const auto real = value.get<double>();
  const bool is_exact =
      value.is_number_float()
          ? real == std::floor(real) && std::abs(real) < 0x1p53
          : !value.is_number_unsigned() || value.get<uint64_t>() <= uint64_t{INT64_MAX};
  if (is_exact && value.get<int64_t>() >= least && value.get<int64_t>() <= most)
    return value.get<int64_t>();
  return Expected(base::StrCat("an integer from ", least, " to ", most), value);
}

absl::StatusOr<double> ReadDouble(const nlohmann::json& value) {
  // The parser reads -0 as a signed integer, and 0 as an unsigned one.
  if (value.type() == nlohmann::json::value_t::number_integer && value == 0) return -0.0;
  if (value.is_number()) return value.get<double>();
  if (value == "NaN") return std::numeric_limits<double>::quiet_NaN();
  if (value == "Infinity") return std::numeric_limits<double>::infinity();
  if (value == "-Infinity") return -std::numeric_limits<double>::infinity();
  return Expected("a number", value);
}

absl::StatusOr<float> ReadFloat(const nlohmann::json& value) {
  CAIRN_ASSIGN_OR_RETURN(const double wide, ReadDouble(value));
  const auto narrow = static_cast<float>(wide);
  if (std::isfinite(narrow) == std::isfinite(wide)) return narrow;
  return Expected("a number in the range of a float", value);
}

absl::StatusOr<std::string> ReadBase64(const nlohmann::json& value) {
  if (value.is_string()) {
    const auto& text = value.get_ref<const std::string&>();
    std::string bytes;
    if (absl::Base64Unescape(text, &bytes) || absl::WebSafeBase64Unescape(text, &bytes))
      return bytes;
  }
  return Expected("bytes in base64", value);
}

absl::StatusOr<std::string> ReadDecimal(const nlohmann::json& value,
                                        const decoding::AvroType& type) {
  constexpr uint64_t kMaxDigits = 1'200;  // the work grows with their square
  static const RE2* const form = new RE2(R"(([-+]?)(\d+)(?:\.(\d+))?(?:[eE]([-+]?\d+))?)");
  const std::string text = value.is_string()   ? value.get<std::string>()
                           : value.is_number() ? base::DumpJson(value)
                                               : "";
  std::string sign;
  std::string digits;
  std::string fraction;
  std::string power;
  int32_t exponent = 0;
  if (!RE2::FullMatch(text, *form, &sign, &digits, &fraction, &power) ||
      (!power.empty() && !absl::SimpleAtoi(power, &exponent))) {
    return Expected("a decimal such as \"12.50\"", value);
  }
  digits += fraction;
  digits.erase(0, digits.find_first_not_of('0'));
  if (digits.empty()) return std::string(1, '\0');
  int64_t zeros = static_cast<int64_t>(std::min<uint64_t>(*type.scale, UINT32_MAX)) + exponent -
                  std::ssize(fraction);
  for (; digits.back() == '0'; ++zeros) digits.pop_back();
  if (value.is_number_float() && std::ssize(digits) > std::numeric_limits<double>::digits10) {
    return Incompatible("a number with so many digits may be rounded; write it as a string");
  }
  const uint64_t most = type.precision == 0 ? kMaxDigits : std::min(type.precision, kMaxDigits);
  if (zeros < 0 || digits.size() + static_cast<uint64_t>(zeros) > most) {
    return Expected(base::StrCat("a decimal of precision ", most, " and scale ", *type.scale),
                    value);
  }
  return BytesOfDigits(digits.append(static_cast<size_t>(zeros), '0'), sign == "-");
}

absl::StatusOr<int64_t> ReadTime(const nlohmann::json& value,
                                 const decoding::AvroType::Time& time) {
  // In the order of decoding::TimeForm.
  constexpr std::array<std::pair<const char*, const char*>, 4> kForms = {
      {{"%E4Y-%m-%d", "a date such as 2026-11-22"},
       {"%H:%M:%E*S", "a time such as 10:00:00.123"},
       {"%E4Y-%m-%dT%H:%M:%E*S", "a local time such as 2026-11-22T10:00:00"},
       {"%E4Y-%m-%dT%H:%M:%E*S%Ez", "a time such as 2026-11-22T10:00:00Z"}}};
  const auto& [format, example] = kForms.at(static_cast<size_t>(time.form));
  absl::Time parsed;
  if (!absl::ParseTime(format, value.get_ref<const std::string&>(), &parsed, nullptr))
    return Expected(example, value);
  const absl::Duration since = parsed - absl::UnixEpoch();
  const int64_t count = since / time.unit;
  if (count != INT64_MAX && count != INT64_MIN && time.unit * count == since) return count;
  return Expected("a time that fits into a long in units of " + absl::FormatDuration(time.unit),
                  value);
}

void AppendZigZag(int64_t number, std::string& out) {
  uint64_t rest = static_cast<uint64_t>(number) << 1 ^ static_cast<uint64_t>(number >> 63);
  for (; rest >= 0x80; rest >>= 7) out += static_cast<char>(rest | 0x80);
  out += static_cast<char>(rest);
}

}  // namespace cairn::schemas
