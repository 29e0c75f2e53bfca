// Reversible escapes for names that may be any bytes, such as the ids of Kafka consumer groups, in
// places that require text: protobuf strings, JSON and command-line arguments.
#pragma once

#include <string>
#include <string_view>

namespace cairn::base {

// Returns `bytes` unchanged if that is unambiguous UTF-8 text. Otherwise each NUL and each byte
// outside ASCII becomes U+FFFD and two lowercase hex digits. The empty name becomes U+FFFD alone.
std::string EscapeName(std::string_view bytes);

// The inverse of EscapeName. Text without escapes is returned unchanged.
std::string UnescapeName(std::string_view text);

}  // namespace cairn::base
