// Text that somebody else chose, for a terminal or a log: without what steers the one who reads it.
#pragma once

#include <string>
#include <string_view>

namespace cairn::base {

// `text` in one line, with escapes (\n, \x1b, \u202e) for control characters, also those of C1 that
// terminals take for ESC sequences, for marks that turn the direction of writing, and for bytes
// that are no UTF-8. A backslash becomes two.
std::string Printable(std::string_view text);

// `text` of several lines that may hold such characters of others: the same escapes, but '\n', '\t'
// and backslashes stay. JSON stays the same JSON.
std::string EscapeControlCharacters(std::string_view text);

// True for UTF-8 without control characters and marks of direction.
inline bool IsPlainLine(std::string_view text) {
  return text.find_first_of("\n\t") == std::string_view::npos &&
         EscapeControlCharacters(text) == text;
}

// The size of the character at the beginning of `text`, which is not empty, when it is one of C1 or
// a mark of direction: two or three bytes. Else 0.
size_t SteeringSize(std::string_view text);

}  // namespace cairn::base
