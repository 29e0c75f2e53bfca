// This file is compiled as C++23, which has the function for it.
#include "base/uninitialized.h"

namespace cairn::base {

std::string UninitializedString(size_t size_bytes) {
  std::string bytes;
#ifdef __cpp_lib_string_resize_and_overwrite
  bytes.resize_and_overwrite(size_bytes, [size_bytes](char*, size_t) { return size_bytes; });
#else
  bytes.resize(size_bytes);
#endif
  return bytes;
}

}  // namespace cairn::base
