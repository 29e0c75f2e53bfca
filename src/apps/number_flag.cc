#include "apps/number_flag.h"

#include <charconv>
#include <span>

#include "absl/strings/match.h"
#include "base/strings.h"

namespace cairn::apps {
namespace {

struct NamedUnit {
  std::string_view name;
  int64_t size;
};
constexpr NamedUnit kTimes[] = {
    {"ms", 1}, {"s", 1000}, {"m", 60'000}, {"h", 3'600'000}, {"d", 86'400'000}};
constexpr NamedUnit kSizes[] = {
    {"kB", 1000},     {"MB", 1'000'000}, {"GB", 1'000'000'000}, {"TB", 1'000'000'000'000},
    {"KiB", 1 << 10}, {"MiB", 1 << 20},  {"GiB", 1 << 30},      {"TiB", int64_t{1} << 40}};

}  // namespace

std::string TakeUnit(std::string& text, Unit unit) {
  const std::string_view trimmed = base::Trim(text);
  int64_t count = 0;
  const char* const end = trimmed.data() + trimmed.size();
  const auto read = std::from_chars(trimmed.data(), end, count);
  if (read.ec != std::errc()) return "";
  const std::string_view name = base::Trim(std::string_view(read.ptr, end));
  for (const NamedUnit& known :
       unit == Unit::kBytes ? std::span<const NamedUnit>(kSizes) : std::span(kTimes)) {
    int64_t size = 0;
    // Times are case-sensitive, because "1M" may mean a month.
    const bool matches = unit == Unit::kBytes ? absl::EqualsIgnoreCase(base::AbslView(known.name),
                                                                       base::AbslView(name))
                                              : known.name == name;
    if (matches && !__builtin_mul_overflow(count, known.size, &size)) {
      text = std::to_string(size);
      break;
    }
  }
  return "";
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
