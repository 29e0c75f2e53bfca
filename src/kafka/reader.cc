#include "kafka/reader.h"

#include <cstddef>
#include <cstdint>
#include <string_view>
#include <utility>

#include "base/strings.h"

namespace cairn::kafka {

std::string_view Reader::TakeTag(int64_t& number) {
  const int64_t last = std::exchange(number, ReadVarint("tags"));
  const std::string_view bytes = Take(ReadVarint("tags"), "a tag");
  if (number <= last) Fail(base::StrCat("tag ", number, " after tag ", last));
  return bytes;
}

int64_t Reader::ReadCount() {
  const int64_t count = ReadLength<int32_t>();
  if (count < 0) return -1;
  // No element is shorter than a byte.
  if (static_cast<uint64_t>(count) > rest_.size()) {
    Fail(base::StrCat(count, " elements in ", rest_.size(), " bytes"));
    return -1;
  }
  elements_ += static_cast<size_t>(count);
  if (elements_ > max_elements_) {
    Fail(base::StrCat("over ", max_elements_, " elements in the message"));
    return -1;
  }
  return count;
}

uint32_t Reader::ReadVarint(std::string_view what) {
  uint32_t value = 0;
  for (int shift = 0; shift < 35; shift += 7) {
    const std::string_view byte = Take(1, what);
    if (!status_.ok()) return 0;
    const auto bits = static_cast<uint8_t>(byte[0]);
    if (shift == 28 && bits > 0x0f) break;
    value |= static_cast<uint32_t>(bits & 0x7f) << shift;
    if (bits < 0x80) return value;
  }
  Fail(base::StrCat(what, ": a varint of more than 32 bits"));
  return 0;
}

void Reader::Fail(std::string_view why) {
  if (status_.ok()) status_ = absl::InvalidArgumentError(base::AbslView(why));
}

void Reader::FailLength(int64_t length) { Fail(base::StrCat("a length of ", length)); }

void Reader::FailShort(std::string_view what, uint64_t size) {
  Fail(base::StrCat(what, " of ", size, " bytes where ", rest_.size(), " are left"));
}

void Reader::Name(std::string_view field) {
  const std::string_view why = base::StdView(status_.message());
  status_ = absl::InvalidArgumentError(base::StrCat(field, named_ ? "." : ": ", why));
  named_ = true;
}

}  // namespace cairn::kafka
