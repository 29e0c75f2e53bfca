#include "http2/grpc_wire.h"

#include <zlib.h>

#include <algorithm>
#include <charconv>
#include <memory>

#include "absl/strings/str_format.h"
#include "base/strings.h"

namespace cairn::http2 {

std::optional<int64_t> ParseTimeoutNs(std::string_view text) {
  constexpr size_t kMaxDigits = 8;
  if (text.size() < 2 || text.size() > kMaxDigits + 1) return std::nullopt;
  int64_t value = 0;
  const char* const last = text.data() + text.size() - 1;
  const auto [end, error] = std::from_chars(text.data(), last, value);
  if (error != std::errc() || end != last || value < 0) return std::nullopt;
  int64_t unit_ns = 0;
  switch (*last) {
    case 'H':
      unit_ns = 3'600'000'000'000;
      break;
    case 'M':
      unit_ns = 60'000'000'000;
      break;
    case 'S':
      unit_ns = 1'000'000'000;
      break;
    case 'm':
      unit_ns = 1'000'000;
      break;
    case 'u':
      unit_ns = 1'000;
      break;
    case 'n':
      unit_ns = 1;
      break;
    default:
      return std::nullopt;
  }
  return std::min(value, kMaxTimeoutNs / unit_ns) * unit_ns;
}

std::string PercentEncoded(std::string_view text) {
  std::string out;
  for (const char c : text) {
    if (c >= ' ' && c <= '~' && c != '%') {
      out += c;
    } else {
      out += absl::StrFormat("%%%02X", static_cast<unsigned char>(c));
    }
  }
  return out;
}

std::string PeerName(std::string_view address) {
  if (!address.starts_with('[')) return base::StrCat("ipv4:", address);
  const size_t end = address.find(']');
  return base::StrCat("ipv6:%5B", address.substr(1, end - 1), "%5D", address.substr(end + 1));
}

std::string MessagePrefix(size_t size_bytes, uint8_t flags) {
  std::string prefix(1, static_cast<char>(flags));
  for (int shift = 24; shift >= 0; shift -= 8) {
    prefix += static_cast<char>(size_bytes >> shift & 0xff);
  }
  return prefix;
}

std::optional<Encoding> ParseEncoding(std::string_view name) {
  if (name.empty() || name == "identity") return Encoding::kIdentity;
  if (name == "gzip") return Encoding::kGzip;
  if (name == "deflate") return Encoding::kDeflate;
  return std::nullopt;
}

absl::StatusOr<std::string> Decompress(std::string_view bytes, Encoding encoding,
                                       size_t max_bytes) {
  z_stream stream = {};
  constexpr int kGzipFormat = 16;  // added to the window's bits, as zlib has it
  const int window_bits = encoding == Encoding::kGzip ? MAX_WBITS + kGzipFormat : MAX_WBITS;
  if (inflateInit2(&stream, window_bits) != Z_OK) {
    return absl::ResourceExhaustedError("zlib has no memory for a message");
  }
  const std::unique_ptr<z_stream, int (*)(z_stream*)> end(&stream, inflateEnd);
  stream.next_in = reinterpret_cast<Bytef*>(const_cast<char*>(bytes.data()));
  stream.avail_in = static_cast<uInt>(bytes.size());
  std::string out;
  for (int result = Z_OK; result != Z_STREAM_END;) {
    constexpr size_t kPieceBytes = 64 << 10;
    const size_t filled = out.size();
    // One byte beyond the limit shows that the message is too large.
    out.resize(std::min(filled + std::max(kPieceBytes, filled), max_bytes + 1));
    stream.next_out = reinterpret_cast<Bytef*>(out.data() + filled);
    stream.avail_out = static_cast<uInt>(out.size() - filled);
    result = inflate(&stream, Z_NO_FLUSH);
    out.erase(out.size() - stream.avail_out);
    if (out.size() > max_bytes) {
      return absl::ResourceExhaustedError(
          base::StrCat("a message exceeds ", max_bytes, " bytes when decompressed"));
    }
    if (result != Z_OK && result != Z_STREAM_END) {
      return absl::InternalError("a message's compression does not match its headers");
    }
    if (result == Z_OK && stream.avail_in == 0 && stream.avail_out > 0) {
      return absl::InternalError("a compressed message ends too early");
    }
  }
  return out;
}

}  // namespace cairn::http2
