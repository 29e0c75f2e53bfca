#include "apps/records/encoding_hint.h"

#include <algorithm>
#include <array>
#include <cstddef>

#include "base/json_bytes.h"
#include "base/strings.h"
#include "base/text_encoding.h"

namespace cairn::apps {
namespace {

// Other encodings than UTF-8 in the names that iconv has for them; "" when it is none of them.
std::string_view GuessEncoding(std::string_view line) {
  // Texts of the West have a zero in every second byte, or three of every four. The first byte of a
  // line may still be the end of the newline before it.
  const auto zeros = static_cast<size_t>(std::count(line.begin(), line.end(), '\0'));
  if (zeros * 3 > line.size() * 2) return "UTF-32";
  if (zeros * 3 > line.size()) return "UTF-16";
  return base::IsUtf8(line) ? "" : "ISO-8859-1";
}

}  // namespace

std::string EncodingHint(std::string_view line) {
  const std::string_view encoding = GuessEncoding(line);
  if (encoding.empty()) return "";
  const std::string_view likely = encoding == "ISO-8859-1"
                                      ? "is not UTF-8, but perhaps Latin-1 (ISO-8859-1) or "
                                        "Windows-1252"
                                  : encoding == "UTF-16" ? "is UTF-16, not UTF-8"
                                                         : "is UTF-32, not UTF-8";
  return base::StrCat("; the input ", likely, ": convert it, for example with `iconv -f ", encoding,
                      " -t UTF-8`");
}

bool IsWideText(std::string_view line) {
  const base::TextEncoding encoding = base::EncodingByZeros(line);
  std::string text;
  if (encoding == base::TextEncoding::kUtf8) return false;
  if (!base::AppendAsUtf8(encoding, line, text).ok() || text.size() < 2) return false;
  return std::none_of(text.begin(), text.end(), [](char c) {
    return (static_cast<unsigned char>(c) < 0x20 && c != '\t' && c != '\r') || c == 0x7f;
  });
}

}  // namespace cairn::apps
