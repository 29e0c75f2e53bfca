// ByteReader: takes numbers and pieces from the front of a record's bytes, with bounds checks.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"

namespace cairn::decoding {

// Borrows the bytes.
class ByteReader {
 public:
  explicit ByteReader(std::string_view bytes) : left_(bytes) {}

  bool empty() const { return left_.empty(); }
  size_t size() const { return left_.size(); }
  uint8_t Peek() const { return static_cast<uint8_t>(left_.front()); }  // requires a byte

  // Errors: INVALID_ARGUMENT when there are fewer bytes.
  absl::StatusOr<std::string_view> Take(uint64_t size) {
    if (size > left_.size()) return absl::InvalidArgumentError("it ends too early");
    const std::string_view taken = left_.substr(0, size);
    left_.remove_prefix(size);
    return taken;
  }

  // Reads a big-endian number of `size` bytes, up to eight. Errors: as Take.
  absl::StatusOr<uint64_t> BigEndian(size_t size) {
    const absl::StatusOr<std::string_view> bytes = Take(size);
    if (!bytes.ok()) return bytes.status();
    uint64_t number = 0;
    for (const char byte : *bytes) number = number << 8 | static_cast<uint8_t>(byte);
    return number;
  }

  // Reads a varint of Protobuf and Avro: seven bits a byte, the lowest first. Errors:
  // INVALID_ARGUMENT when it ends early, or has more than 64 bits.
  absl::StatusOr<uint64_t> Varint() {
    uint64_t number = 0;
    for (int shift = 0; shift < 64 && !left_.empty(); shift += 7) {
      const auto byte = static_cast<uint8_t>(left_.front());
      left_.remove_prefix(1);
      if (shift == 63 && byte > 1) break;
      number |= static_cast<uint64_t>(byte & 0x7f) << shift;
      if (byte < 0x80) return number;
    }
    return absl::InvalidArgumentError("it contains a number that is too long or truncated");
  }

  // The same, with the sign in the lowest bit.
  absl::StatusOr<int64_t> ZigZag() {
    const absl::StatusOr<uint64_t> number = Varint();
    if (!number.ok()) return number.status();
    return static_cast<int64_t>(*number >> 1 ^ (~(*number & 1) + 1));
  }

 private:
  std::string_view left_;
};

}  // namespace cairn::decoding
