#include "console/json_escapes.h"

#include <algorithm>
#include <optional>

#include "base/hex.h"
#include "base/text_encoding.h"

namespace cairn::console {
namespace {

constexpr std::string_view kEscapeLetters = "\"\\/bfnrt";
constexpr std::string_view kEscapedCharacters = "\"\\/\b\f\n\r\t";
constexpr size_t kUnitEscapeBytes = 6;  // a backslash, the letter u and four digits

// The two bytes of the UTF-16 code unit whose escape begins `text`.
std::optional<std::string> EscapedUnit(std::string_view text) {
  if (text.size() < kUnitEscapeBytes || !text.starts_with("\\u")) return std::nullopt;
  return base::BytesOfHex(text.substr(2, 4));
}

// Appends the character whose escape begins `text`. Returns the size of the escape, or 0.
size_t AppendUnescaped(std::string_view text, std::string& out) {
  if (const size_t letter = text.size() < 2 ? text.npos : kEscapeLetters.find(text[1]);
      letter != text.npos) {
    out += kEscapedCharacters[letter];
    return 2;
  }

  std::optional<std::string> units = EscapedUnit(text);
  if (!units) return 0;
  const bool is_high_surrogate = (static_cast<unsigned char>(units->front()) & 0xfc) == 0xd8;
  if (is_high_surrogate) *units += EscapedUnit(text.substr(kUnitEscapeBytes)).value_or("");
  // A surrogate without its partner is no character.
  const auto taken = base::AppendAsUtf8(base::TextEncoding::kUtf16Be, *units, out);
  return taken.ok() ? *taken / 2 * kUnitEscapeBytes : 0;
}

}  // namespace

std::string EscapeLettersFor(std::string_view text) {
  std::string letters = "u";
  for (size_t i = 0; i < kEscapeLetters.size(); ++i) {
    if (text.find(kEscapedCharacters[i]) != text.npos) letters += kEscapeLetters[i];
  }
  return letters;
}

bool HasEscape(std::string_view bytes, std::string_view letters) {
  for (size_t at = bytes.find('\\'); at != bytes.npos; at = bytes.find('\\', at + 1)) {
    if (at + 1 < bytes.size() && letters.find(bytes[at + 1]) != letters.npos) return true;
  }
  return false;
}

std::string WithoutJsonEscapes(std::string_view bytes) {
  std::string out;
  out.reserve(bytes.size());
  for (size_t at = bytes.find('\\'); at != bytes.npos; at = bytes.find('\\')) {
    out += bytes.substr(0, at);
    const size_t size = AppendUnescaped(bytes.substr(at), out);
    if (size == 0) out += '\\';
    bytes.remove_prefix(at + std::max<size_t>(size, 1));
  }
  out += bytes;
  return out;
}

}  // namespace cairn::console
