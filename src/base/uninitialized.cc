#include "base/uninitialized.h"

namespace cairn::base {

std::string UninitializedString(size_t size_bytes) {
  std::string bytes;
  bytes.resize_and_overwrite(size_bytes, [size_bytes](char*, size_t) { return size_bytes; });
  return bytes;
}

}  // namespace cairn::base
