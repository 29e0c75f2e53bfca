// AvroSchema: reads records in Avro's encoding (https://avro.apache.org/docs/1.11.1/specification).
//
// avro-c could do this, but has no depth limit. A record of a recursive type can be a million
// levels deep, and would crash the node.
#pragma once

#include <cstddef>
#include <deque>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "decoding/byte_reader.h"
#include "decoding/json_text.h"

namespace cairn::decoding {

struct AvroType {
  enum class Kind {
    kNull,
    kBoolean,
    kInt,
    kLong,
    kFloat,
    kDouble,
    kBytes,
    kString,
    kFixed,
    kEnum,
    kArray,
    kMap,
    kUnion,
    kRecord
  };
  Kind kind = Kind::kNull;
  size_t size = 0;                  // kFixed: bytes
  int scale = -1;                   // of a decimal in kBytes or kFixed; -1: plain bytes
  std::vector<std::string> names;   // kEnum: symbols; kRecord: fields
  std::vector<const AvroType*> of;  // kRecord: field types; kUnion: branches; kArray, kMap: item
};

// Immutable; any thread.
class AvroSchema {
 public:
  // Parses a schema's JSON, as in an .avsc file. Errors: INVALID_ARGUMENT, naming the fault.
  static absl::StatusOr<AvroSchema> Parse(std::string_view json);

  // Writes the next record of `bytes` to `out`. The value of a union is shown without its type, a
  // decimal number as a text, bytes in base64. Errors: INVALID_ARGUMENT when the bytes do not fit;
  // those of JsonText.
  absl::Status Decode(ByteReader& bytes, JsonText& out) const { return Read(*root_, bytes, out); }

 private:
  static absl::Status Read(const AvroType& type, ByteReader& bytes, JsonText& out);
  static absl::Status ReadItems(const AvroType& type, ByteReader& bytes, JsonText& out);

  std::deque<AvroType> types_;  // which refer to each other
  const AvroType* root_ = nullptr;
};

}  // namespace cairn::decoding
