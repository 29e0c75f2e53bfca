// Bytes from their hexadecimal digits; absl::BytesToHexString goes the other way.
#pragma once

#include <algorithm>
#include <boost/algorithm/hex.hpp>
#include <optional>
#include <string>
#include <string_view>

#include "absl/strings/ascii.h"

namespace cairn::base {

// Returns nothing for an odd number of digits, or for a character that is no digit.
inline std::optional<std::string> BytesOfHex(std::string_view digits) {
  if (digits.size() % 2 != 0 || !std::all_of(digits.begin(), digits.end(), absl::ascii_isxdigit)) {
    return std::nullopt;
  }
  // Abseil has no decoder that Debian 12 provides and Debian 13 does not deprecate.
  return boost::algorithm::unhex(std::string(digits));
}

}  // namespace cairn::base
