#include "base/text_encoding.h"

#include <boost/locale/utf.hpp>
#include <iterator>
#include <utility>

#include "base/status_macros.h"
#include "base/strings.h"

namespace cairn::base {
namespace {

struct Mark {
  std::string_view bytes;
  TextEncoding encoding;
};
// That of UTF-32 before that of UTF-16 which it begins with.
constexpr Mark kMarks[] = {{std::string_view("\xff\xfe\0\0", 4), TextEncoding::kUtf32Le},
                           {std::string_view("\0\0\xfe\xff", 4), TextEncoding::kUtf32Be},
                           {"\xef\xbb\xbf", TextEncoding::kUtf8},
                           {"\xff\xfe", TextEncoding::kUtf16Le},
                           {"\xfe\xff", TextEncoding::kUtf16Be}};

template <typename Unit>
absl::StatusOr<size_t> AppendUnits(TextEncoding encoding, std::string_view bytes,
                                   std::string& out) {
  namespace utf = boost::locale::utf;
  const bool big_endian = encoding == TextEncoding::kUtf16Be || encoding == TextEncoding::kUtf32Be;
  std::basic_string<Unit> units(bytes.size() / sizeof(Unit), Unit{0});
  for (size_t i = 0; i < units.size() * sizeof(Unit); ++i) {
    const size_t place = big_endian ? sizeof(Unit) - 1 - i % sizeof(Unit) : i % sizeof(Unit);
    units[i / sizeof(Unit)] |=
        static_cast<Unit>(static_cast<Unit>(static_cast<unsigned char>(bytes[i])) << (8 * place));
  }
  const Unit* at = units.data();
  const Unit* const end = at + units.size();
  while (at != end) {
    const Unit* const character = at;
    const utf::code_point point = utf::utf_traits<Unit>::decode(at, end);
    const size_t position = static_cast<size_t>(character - units.data()) * sizeof(Unit);
    if (point == utf::incomplete) return position;
    if (point == utf::illegal) {
      return absl::InvalidArgumentError(
          StrCat("byte ", position, " is not valid ", NameOf(encoding)));
    }
    utf::utf_traits<char>::encode(point, std::back_inserter(out));
  }
  return units.size() * sizeof(Unit);
}

}  // namespace

std::optional<ByteOrderMark> FindByteOrderMark(std::string_view text, bool whole) {
  for (const Mark& mark : kMarks) {
    if (text.starts_with(mark.bytes)) return ByteOrderMark{mark.encoding, mark.bytes.size()};
    if (!whole && mark.bytes.starts_with(text)) return std::nullopt;
  }
  return ByteOrderMark{};
}

TextEncoding EncodingByZeros(std::string_view text) {
  const auto zero = [text](size_t i) { return i < text.size() && text[i] == '\0'; };
  if (text.size() < 2) return TextEncoding::kUtf8;
  if (zero(0) && zero(1) && zero(2)) return TextEncoding::kUtf32Be;
  if (zero(1) && zero(2) && zero(3)) return TextEncoding::kUtf32Le;
  if (zero(0) && !zero(1)) return TextEncoding::kUtf16Be;
  if (zero(1) && !zero(0)) return TextEncoding::kUtf16Le;
  return TextEncoding::kUtf8;
}

absl::StatusOr<size_t> AppendAsUtf8(TextEncoding encoding, std::string_view bytes,
                                    std::string& out) {
  switch (encoding) {
    case TextEncoding::kUtf16Le:
    case TextEncoding::kUtf16Be:
      return AppendUnits<char16_t>(encoding, bytes, out);
    case TextEncoding::kUtf32Le:
    case TextEncoding::kUtf32Be:
      return AppendUnits<char32_t>(encoding, bytes, out);
    case TextEncoding::kUtf8:
      break;
  }
  out += bytes;
  return bytes.size();
}

namespace {

void EndLinesAsOnUnix(std::string& text) {
  size_t to = text.find('\r');
  for (size_t from = to; from < text.size(); ++from) {
    if (text[from] != '\r') {
      text[to++] = text[from];
    } else if (from + 1 == text.size() || text[from + 1] != '\n') {
      text[to++] = '\n';
    }
  }
  if (to != std::string::npos) text.resize(to);
}

}  // namespace

absl::StatusOr<std::string> DecodeText(std::string bytes) {
  const ByteOrderMark mark = *FindByteOrderMark(bytes, /*whole=*/true);
  const TextEncoding encoding = mark.size_bytes > 0 ? mark.encoding : EncodingByZeros(bytes);
  if (encoding == TextEncoding::kUtf8) {
    bytes.erase(0, mark.size_bytes);
    EndLinesAsOnUnix(bytes);
    return bytes;
  }
  std::string text;
  const std::string_view rest = std::string_view(bytes).substr(mark.size_bytes);
  CAIRN_ASSIGN_OR_RETURN(const size_t taken, AppendAsUtf8(encoding, rest, text));
  if (taken < rest.size()) {
    return absl::InvalidArgumentError(
        StrCat("the text ends in the middle of a ", NameOf(encoding), " character"));
  }
  EndLinesAsOnUnix(text);
  return text;
}

std::string_view NameOf(TextEncoding encoding) {
  switch (encoding) {
    case TextEncoding::kUtf16Le:
    case TextEncoding::kUtf16Be:
      return "UTF-16";
    case TextEncoding::kUtf32Le:
    case TextEncoding::kUtf32Be:
      return "UTF-32";
    case TextEncoding::kUtf8:
      break;
  }
  return "UTF-8";
}

}  // namespace cairn::base
