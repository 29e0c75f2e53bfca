// Bytes from their hexadecimal digits; absl::BytesToHexString goes the other way.
#pragma once

#include <algorithm>
#include <optional>
#include <string>
#include <string_view>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "base/strings.h"

namespace cairn::base {

// Returns nothing for an odd number of digits, or for a character that is no digit.
inline std::optional<std::string> BytesOfHex(std::string_view digits) {
  if (digits.size() % 2 != 0 || !std::all_of(digits.begin(), digits.end(), absl::ascii_isxdigit)) {
    return std::nullopt;
  }
  return absl::HexStringToBytes(AbslView(digits));
}

}  // namespace cairn::base
