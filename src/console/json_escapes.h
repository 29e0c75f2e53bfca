// The escapes of JSON strings (RFC 8259, section 7), for searches in bytes that may be JSON. Pure
// functions.
#pragma once

#include <string>
#include <string_view>

namespace cairn::console {

// The letters that follow the backslash in the escapes for the characters of `text`.
std::string EscapeLettersFor(std::string_view text);

// Whether `bytes` have a backslash that one of `letters` follows.
bool HasEscape(std::string_view bytes, std::string_view letters);

// `bytes` with each valid escape replaced by its character in UTF-8. All other bytes stay.
std::string WithoutJsonEscapes(std::string_view bytes);

}  // namespace cairn::console
