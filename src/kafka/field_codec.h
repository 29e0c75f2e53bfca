// Encodes a struct that lists its fields (fields.h), for calls between nodes.
//
// Fields of later versions travel as tags, which older nodes skip.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "base/strings.h"
#include "env/slice.h"
#include "kafka/reader.h"
#include "kafka/writer.h"

namespace cairn::kafka {

inline constexpr int16_t kFieldsVersion = 0;

template <typename Fielded>
std::string EncodeFields(const Fielded& value) {
  env::SliceBuffer out;
  Writer(out, kFieldsVersion, true).WriteStruct(value);
  std::string bytes;
  for (const env::Slice& slice : out.Take()) bytes += slice.view();
  return bytes;
}

// Errors: INVALID_ARGUMENT naming the field.
template <typename Fielded>
absl::StatusOr<Fielded> DecodeFields(std::string_view bytes) {
  Reader reader(bytes, kFieldsVersion, true);
  Fielded value;
  reader.ReadStruct(value);
  if (!reader.status().ok()) {
    return absl::InvalidArgumentError(
        base::StrCat("a call between nodes: ", base::StdView(reader.status().message())));
  }
  return value;
}

}  // namespace cairn::kafka
