// The CRC32C of two runs of bytes behind each other, from those of the parts.
#pragma once

#include <cstdint>

namespace cairn::base {

// Checksum of A followed by B, from those of A and B and the size of B, without their bytes. Takes
// a multiplication for each hexadecimal digit of `second_bytes`. Any thread.
uint32_t CombineCrc32c(uint32_t first, uint32_t second, uint64_t second_bytes);

}  // namespace cairn::base
