#include "apps/flags/number_flag.h"

#include <charconv>

#include "absl/strings/str_format.h"
#include "base/strings.h"

namespace cairn::apps {

CLI::Option* AcceptUnits(CLI::Option* option, const base::QuantityUnit& unit, Fractions fractions) {
  const auto read = [name = option->get_name(), unit, fractions](std::string& text) -> std::string {
    if (text.empty()) return "";  // the option decides what that means
    const auto value = base::ParseQuantity(text, unit);
    if (!value.ok()) return std::string(value.status().message());
    const absl::Status whole = CheckWhole(text, *value, unit);
    if (!whole.ok() && fractions == Fractions::kRejected) return std::string(whole.message());
    const absl::Status clear = base::CheckUnitIsGiven(name, text);
    if (!clear.ok()) return std::string(clear.message());

    text = whole.ok() ? absl::StrFormat("%.0f", *value) : absl::StrFormat("%.18g", *value);
    return "";
  };
  return option->transform(CLI::Validator(read, ""));
}

std::string ReadAsDecimal(std::string& text, int64_t least, uint64_t most) {
  const std::string_view trimmed = base::Trim(text);
  const bool negative = trimmed.starts_with('-');
  std::string_view digits = trimmed.substr(negative || trimmed.starts_with('+') ? 1 : 0);
  const bool hexadecimal = digits.starts_with("0x") || digits.starts_with("0X");
  if (hexadecimal) digits.remove_prefix(2);

  uint64_t size = 0;
  const char* const end = digits.data() + digits.size();
  const auto read = std::from_chars(digits.data(), end, size, hexadecimal ? 16 : 10);
  if (read.ec == std::errc::invalid_argument || read.ptr != end) {
    return base::StrCat("\"", text, "\" is not a whole number, such as 1000");
  }
  // The size of the least number, without an overflow for that of int64_t.
  const uint64_t lowest = least == 0 ? 0 : static_cast<uint64_t>(-(least + 1)) + 1;
  if (read.ec != std::errc() || size > (negative ? lowest : most)) {
    return base::StrCat(trimmed, " is outside the range ", least, " to ", most);
  }
  text = base::StrCat(negative ? "-" : "", size);
  return "";
}

}  // namespace cairn::apps
