// Buffers that are about to be overwritten, without the cost of zeroing them first.
#pragma once

#include <cstddef>
#include <string>

namespace cairn::base {

// The bytes of the result are unspecified. The caller overwrites them, or cuts them off.
std::string UninitializedString(size_t size_bytes);

}  // namespace cairn::base
