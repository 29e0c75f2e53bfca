#include "schemas/formats/json_values.h"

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

constexpr size_t kShownValueBytes = 60;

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
  std::string shown = found.is_array() ? "an array" : "an object";
  if (found.is_string() && found.get_ref<const std::string&>().size() > kShownValueBytes) {
    shown = "a long string";
  } else if (!found.is_structured()) {
    shown = base::DumpJson(found);
  }
  return Incompatible("expected ", what, ", not ", shown);
}

absl::Status Expected(std::string_view what, const nlohmann::json& found,
                      const JsonLiterals& literals) {
  if (!found.is_number()) return Expected(what, found);
  const std::string text = literals.TextOf(found);
  return Incompatible("expected ", what, ", not ",
                      text.size() > kShownValueBytes ? "a long number" : text);
}

std::string IntegerText(const nlohmann::json& number, const JsonLiterals& literals) {
  constexpr int64_t kMaxIntegerDigits = 20;
  if (!number.is_number_float()) return base::DumpJson(number);
  const std::optional<DecimalNumber> exact = DecimalNumber::Parse(literals.TextOf(number));
  if (!exact || exact->exponent < 0 || exact->exponent > kMaxIntegerDigits) return "";
  if (exact->digits.empty()) return "0";
  return base::StrCat(exact->is_negative ? "-" : "", exact->digits,
                      std::string(static_cast<size_t>(exact->exponent), '0'));
}

absl::StatusOr<int64_t> ReadInteger(const nlohmann::json& value, const JsonLiterals& literals,
                                    int64_t least, int64_t most) {
  if (!value.is_number()) return Expected("an integer", value);
  int64_t number = 0;
  if (absl::SimpleAtoi(IntegerText(value, literals), &number) && number >= least && number <= most)
    return number;
  return Expected(base::StrCat("an integer from ", least, " to ", most), value, literals);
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

absl::StatusOr<float> ReadFloat(const nlohmann::json& value, const JsonLiterals& literals) {
  CAIRN_ASSIGN_OR_RETURN(const double wide, ReadDouble(value));
  auto narrow = static_cast<float>(wide);
  // Rounding twice can give a neighbour of the nearest float.
  if (value.is_number() && !absl::SimpleAtof(literals.TextOf(value), &narrow))
    return Expected("a number", value);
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

absl::StatusOr<std::string> ReadDecimal(const nlohmann::json& value, const JsonLiterals& literals,
                                        const decoding::AvroType& type) {
  constexpr uint64_t kMaxDigits = 1'200;  // the work grows with their square
  std::optional<DecimalNumber> number;
  if (value.is_string()) number = DecimalNumber::Parse(value.get_ref<const std::string&>());
  if (value.is_number()) number = DecimalNumber::Parse(literals.TextOf(value));
  if (!number) return Expected("a decimal such as \"12.50\"", value, literals);
  if (number->digits.empty()) return std::string(1, '\0');

  const int64_t zeros =
      static_cast<int64_t>(std::min<uint64_t>(*type.scale, UINT32_MAX)) + number->exponent;
  const uint64_t most = type.precision == 0 ? kMaxDigits : std::min(type.precision, kMaxDigits);
  if (zeros < 0 || number->digits.size() + static_cast<uint64_t>(zeros) > most) {
    return Expected(base::StrCat("a decimal of precision ", most, " and scale ", *type.scale),
                    value, literals);
  }
  return BytesOfDigits(number->digits.append(static_cast<size_t>(zeros), '0'), number->is_negative);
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
