// Bytes from their hexadecimal digits; absl::BytesToHexString goes the other way.
#pragma once

#include <charconv>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace cairn::base {

// Returns nothing for an odd number of digits, or for a character that is no digit.
inline std::optional<std::string> BytesOfHex(std::string_view digits) {
  if (digits.size() % 2 != 0) return std::nullopt;
  // Abseil has no decoder that Debian 12 provides and Debian 13 does not deprecate.
  std::string bytes;
  for (; !digits.empty(); digits.remove_prefix(2)) {
    const char* const end = digits.data() + 2;
    uint8_t byte = 0;
    if (std::from_chars(digits.data(), end, byte, 16).ptr != end) return std::nullopt;
    bytes.push_back(static_cast<char>(byte));
  }
  return bytes;
}

}  // namespace cairn::base
