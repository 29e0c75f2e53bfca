#include "base/printable.h"

#include <cstdint>

#include "base/json_bytes.h"

namespace cairn::base {
namespace {

constexpr char kHex[] = "0123456789abcdef";

// The code point of a sequence of two or three bytes of UTF-8.
uint32_t CodePoint(std::string_view sequence) {
  uint32_t point = static_cast<unsigned char>(sequence[0]) & (sequence.size() == 2 ? 0x1f : 0x0f);
  for (const char c : sequence.substr(1)) {
    point = point << 6 | (static_cast<unsigned char>(c) & 0x3f);
  }
  return point;
}

// Unicode's bidirectional controls (UAX 9, section 2), and its line ends.
bool IsDirectionOrLine(uint32_t point) {
  return point == 0x061c || point == 0x200e || point == 0x200f ||
         (point >= 0x2028 && point <= 0x202e) || (point >= 0x2066 && point <= 0x2069);
}

void AppendByte(char byte, std::string& out) {
  const auto value = static_cast<unsigned char>(byte);
  ((out += "\\x") += kHex[value >> 4]) += kHex[value & 15];
}

void AppendPoint(uint32_t point, std::string& out) {
  out += "\\u";
  for (int shift = 12; shift >= 0; shift -= 4) out += kHex[point >> shift & 15];
}

std::string Escape(std::string_view text, bool one_line) {
  std::string out;
  out.reserve(text.size());
  while (!text.empty()) {
    const char first = text.front();
    const auto byte = static_cast<unsigned char>(first);
    size_t size = 1;
    if (byte >= 0x80) {
      size = Utf8Length(text);
      if (size == 0) {
        AppendByte(first, out);
        size = 1;
      } else if (SteeringSize(text) > 0) {
        AppendPoint(CodePoint(text.substr(0, size)), out);
      } else {
        out += text.substr(0, size);
      }
    } else if (byte >= 0x20 && byte != 0x7f) {
      out += first;
      if (first == '\\' && one_line) out += first;
    } else if (!one_line && (first == '\n' || first == '\t')) {
      out += first;
    } else if (first == '\n') {
      out += "\\n";
    } else if (first == '\t') {
      out += "\\t";
    } else if (first == '\r') {
      out += "\\r";
    } else if (one_line) {
      AppendByte(first, out);
    } else {
      AppendPoint(byte, out);  // JSON has no \x
    }
    text.remove_prefix(size);
  }
  return out;
}

}  // namespace

size_t SteeringSize(std::string_view text) {
  const auto first = static_cast<unsigned char>(text.front());
  if (first != 0xc2 && first != 0xd8 && first != 0xe2) return 0;  // the others have none
  const size_t size = Utf8Length(text);
  if (size != 2 && size != 3) return 0;
  const uint32_t point = CodePoint(text.substr(0, size));
  return (point >= 0x80 && point < 0xa0) || IsDirectionOrLine(point) ? size : 0;
}

std::string Printable(std::string_view text) { return Escape(text, /*one_line=*/true); }
std::string EscapeControlCharacters(std::string_view text) {
  return Escape(text, /*one_line=*/false);
}

}  // namespace cairn::base
