// An object of an archive as a store might return it, and its summary, which the object's checksum
// keeps the fuzzer from: what decodes encodes to the same value.
#include <cstdint>
#include <string_view>

#include "archive/object_check.h"
#include "base/check.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  namespace archive = cairn::archive;
  const std::string_view input(reinterpret_cast<const char*>(data), size);
  if (const auto tail = archive::CheckObject(input); tail.ok()) {
    CAIRN_CHECK(tail->store_bytes <= size, "an object holds its parts");
  }
  const auto summary = archive::DecodeSummary(input);
  if (!summary.ok()) return 0;
  const auto again = archive::DecodeSummary(archive::EncodeSummary(*summary));
  CAIRN_CHECK(again.ok() && *again == *summary, "what was encoded decodes");
  return 0;
}
