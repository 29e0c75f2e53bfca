#include "apps/flags/number_flag.h"

#include <charconv>
#include <iostream>

#include "absl/strings/str_format.h"
#include "base/strings.h"

namespace cairn::apps {

CLI::Option* AcceptUnits(CLI::Option* option, const base::QuantityUnit& unit,
                         base::ReleasedForms released, Fractions fractions) {
  const auto read = [name = option->get_name(), unit, released,
                     fractions](std::string& text) -> std::string {
    if (text.empty()) return "";  // the option decides what that means
    const auto quantity = base::ParseQuantity(text, unit, released);
    if (!quantity.ok()) return std::string(quantity.status().message());
    const absl::Status whole = CheckWhole(text, *quantity, unit);
    if (!whole.ok() && fractions == Fractions::kRejected) return std::string(whole.message());
    if (!quantity->warning.empty())
      std::cerr << "warning: " << name << ": " << quantity->warning << '\n';
    text = whole.ok() ? absl::StrFormat("%.0f", quantity->value)
                      : absl::StrFormat("%.18g", quantity->value);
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
