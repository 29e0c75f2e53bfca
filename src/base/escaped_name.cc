#include "base/escaped_name.h"

#include "base/json_bytes.h"

namespace cairn::base {
namespace {

constexpr std::string_view kNameEscape = "\xef\xbf\xbd";  // U+FFFD
constexpr std::string_view kNameDigits = "0123456789abcdef";

bool NeedsNameEscape(size_t byte) { return byte == 0 || byte >= 0x80; }

}  // namespace

std::string EscapeName(std::string_view bytes) {
  if (bytes.empty()) return std::string(kNameEscape);
  if (IsUtf8(bytes) && !bytes.contains('\0') && UnescapeName(bytes) == bytes) {
    return std::string(bytes);
  }
  std::string text;
  for (const char letter : bytes) {
    const size_t byte = static_cast<unsigned char>(letter);
    if (NeedsNameEscape(byte)) {
      text.append(kNameEscape).append({kNameDigits[byte / 16], kNameDigits[byte % 16]});
    } else {
      text += letter;
    }
  }
  return text;
}

std::string UnescapeName(std::string_view text) {
  std::string bytes;
  if (text == kNameEscape) return bytes;
  while (!text.empty()) {
    if (text.size() >= kNameEscape.size() + 2 && text.starts_with(kNameEscape)) {
      const size_t high = kNameDigits.find(text[kNameEscape.size()]);
      const size_t low = kNameDigits.find(text[kNameEscape.size() + 1]);
      if (high < 16 && low < 16 && NeedsNameEscape(high * 16 + low)) {
        bytes += static_cast<char>(high * 16 + low);
        text.remove_prefix(kNameEscape.size() + 2);
        continue;
      }
    }
    bytes += text.front();
    text.remove_prefix(1);
  }
  return bytes;
}

}  // namespace cairn::base
