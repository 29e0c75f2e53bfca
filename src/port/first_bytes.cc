#include "port/first_bytes.h"

#include <cstddef>
#include <cstdint>

namespace cairn::port {
namespace {

// A Kafka request begins with: length (4 bytes, big-endian), API (2), version (2). The shortest has
// 10 bytes behind the length. The first one of a connection asks for versions or metadata.
constexpr size_t kKafkaBytes = 8;
constexpr uint32_t kMinKafkaLength = 10;
constexpr uint32_t kKafkaLengthEnd = 8u << 20;
constexpr uint8_t kMaxKafkaApi = 127;
constexpr uint8_t kMaxKafkaVersion = 31;
constexpr uint8_t kKafkaApiVersions = 18;  // whose version may be from the future

Protocol DetectKafka(std::string_view bytes) {
  const auto at = [&](size_t i) { return static_cast<uint8_t>(bytes[i]); };
  if (bytes.size() > 1 && at(1) >= kKafkaLengthEnd >> 16) return Protocol::kUnknown;
  if (bytes.size() < 4) return Protocol::kUndecided;
  const uint32_t length = uint32_t{at(1)} << 16 | uint32_t{at(2)} << 8 | at(3);
  if (length < kMinKafkaLength) return Protocol::kUnknown;
  if (bytes.size() > 4 && at(4) != 0) return Protocol::kUnknown;
  if (bytes.size() > 5 && at(5) > kMaxKafkaApi) return Protocol::kUnknown;
  if (bytes.size() < kKafkaBytes) return Protocol::kUndecided;
  const bool version_is_known = at(6) == 0 && at(7) <= kMaxKafkaVersion;
  return version_is_known || at(5) == kKafkaApiVersions ? Protocol::kKafka : Protocol::kUnknown;
}

// A method of HTTP. Those that nobody serves are told so; a connection that is closed without a
// word looks like a node that is broken.
Protocol DetectHttp(std::string_view bytes) {
  for (size_t i = 0; i < bytes.size() && i < 4; ++i) {
    const bool letter = bytes[i] >= 'A' && bytes[i] <= 'Z';
    if (!letter && (i < 3 || bytes[i] != ' ')) return Protocol::kUnknown;
  }
  return bytes.size() < 4 ? Protocol::kUndecided : Protocol::kHttp;
}

}  // namespace

Protocol DetectProtocol(std::string_view first_bytes) {
  struct Opening {
    std::string_view bytes;
    Protocol protocol;
  };
  static constexpr Opening kOpenings[] = {
      {"PRI ", Protocol::kGrpc}, {"\x01", Protocol::kPeer}, {"\x16", Protocol::kTls}};
  if (first_bytes.starts_with('\0')) return DetectKafka(first_bytes);
  if (!first_bytes.empty() && (first_bytes[0] & 0xF0) == 0xA0) return Protocol::kPeer;
  for (const Opening& opening : kOpenings) {
    if (first_bytes.starts_with(opening.bytes)) return opening.protocol;
  }
  return DetectHttp(first_bytes);
}

}  // namespace cairn::port
