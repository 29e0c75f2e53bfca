// SchemaTag: how the serializers of a schema registry name the schema of a key or a value.
//
// The tag is a prefix of the data, or the value of a record header. It is the byte 0 and a
// big-endian ID of four bytes, or the byte 1 and a GUID. Values and pure functions.
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "base/uuid.h"

namespace cairn::base {

inline constexpr std::string_view kKeySchemaHeader = "__key_schema_id";
inline constexpr std::string_view kValueSchemaHeader = "__value_schema_id";

struct SchemaTag {
  static constexpr size_t kIdBytes = 5;
  static constexpr size_t kGuidBytes = 17;

  // The tag at the beginning of `bytes`; an empty one if there is none.
  static SchemaTag Read(std::string_view bytes) {
    SchemaTag tag;
    if (bytes.size() >= kIdBytes && bytes[0] == 0) {
      tag.size_bytes = kIdBytes;
      for (size_t i = 1; i < kIdBytes; ++i) tag.id = tag.id << 8 | static_cast<uint8_t>(bytes[i]);
    } else if (bytes.size() >= kGuidBytes && bytes[0] == 1) {
      std::array<uint8_t, 16> raw{};
      std::copy_n(bytes.begin() + 1, raw.size(), raw.begin());
      tag.size_bytes = kGuidBytes;
      tag.guid = Uuid(raw);
    }
    return tag;
  }
  static SchemaTag OfId(uint32_t number) { return {.size_bytes = kIdBytes, .id = number}; }

  bool empty() const { return size_bytes == 0; }
  bool is_guid() const { return size_bytes == kGuidBytes; }
  std::string ToString() const { return is_guid() ? guid.ToString() : std::to_string(id); }

  friend auto operator<=>(const SchemaTag&, const SchemaTag&) = default;

  uint32_t size_bytes = 0;
  uint32_t id = 0;
  Uuid guid = {};
};

}  // namespace cairn::base
