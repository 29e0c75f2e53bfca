#include "base/crc32c_combine.h"

#include <array>
#include <cstddef>

namespace cairn::base {
namespace {

// crc(AB) is crc(B) plus crc(A) times x^(8 * |B|): checksums are polynomials over GF(2) modulo
// Castagnoli's. They are held so that the highest bit is the coefficient of x^0.
constexpr uint32_t kCastagnoli = 0x82f63b78;
constexpr uint32_t kOne = 1u << 31;
constexpr uint32_t kXToThe8th = 1u << 23;

// Without branches, which the bits of a checksum would make unpredictable.
constexpr uint32_t Multiply(uint32_t a, uint32_t b) {
  uint32_t product = 0;
  for (int bit = 31; bit >= 0; --bit) {
    product ^= b & (0 - ((a >> bit) & 1));
    b = (b >> 1) ^ (kCastagnoli & (0 - (b & 1)));
  }
  return product;
}

// Element [k][d] moves a checksum over d * 16^k bytes.
constexpr auto kMoves = [] {
  std::array<std::array<uint32_t, 16>, 16> moves{};
  uint32_t step = kXToThe8th;
  for (auto& row : moves) {
    row[0] = kOne;
    for (size_t digit = 1; digit < row.size(); ++digit) row[digit] = Multiply(row[digit - 1], step);
    step = Multiply(row.back(), step);
  }
  return moves;
}();

}  // namespace

uint32_t CombineCrc32c(uint32_t first, uint32_t second, uint64_t second_bytes) {
  for (size_t k = 0; second_bytes != 0; ++k, second_bytes >>= 4) {
    if (const size_t digit = second_bytes & 15; digit != 0)
      first = Multiply(kMoves[k][digit], first);
  }
  return first ^ second;
}

}  // namespace cairn::base
