// AvroSchema: reads records in Avro's encoding (https://avro.apache.org/docs/1.11.1/specification).
//
// avro-c could do this, but has no depth limit. A record of a recursive type can be a million
// levels deep, and would crash the node.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "decoding/byte_reader.h"
#include "decoding/json_text.h"
#include "decoding/value_text.h"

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
  // The meaning of an int or long with a logical type.
  struct Time {
    absl::Duration unit;
    TimeForm form = TimeForm::kUtc;
  };
  Kind kind = Kind::kNull;
  std::string name = {};               // the full name, or that of the kind
  size_t size = 0;                     // kFixed: bytes
  std::optional<uint64_t> scale = {};  // of a decimal in kBytes or kFixed
  uint64_t precision = 0;              // of that decimal; 0: not given
  std::optional<Time> time = {};
  bool is_uuid = false;                 // kFixed
  std::vector<std::string> names = {};  // kEnum: symbols; kRecord: fields
  std::vector<const AvroType*> of =
      {};  // kRecord: field types; kUnion: branches; kArray, kMap: item

  // For schema resolution and encoding.
  struct Field {
    std::vector<std::string> aliases;
    std::string default_json;  // "": it has no default
  };
  std::vector<Field> fields = {};         // kRecord
  std::vector<std::string> aliases = {};  // as written: those without a dot share its namespace
  bool has_default = false;               // kEnum
};

// Whether the JSON of a union's branch is {"TYPE":VALUE}, because another branch could look the
// same.
bool IsWrappedBranch(const AvroType& branch, const AvroType& of_union);
// Also true for a branch that is wrapped only for the values that could be mistaken: "NaN" beside a
// string, and an object that looks like another wrapped branch.
bool MayBeWrapped(const AvroType& branch, const AvroType& of_union);

// The types of the bare numbers whose unions have several numeric branches.
struct AvroBranches {
  std::string json;         // an object such as {"/items/0/price":"long"}; "" without any
  bool is_complete = true;  // false if that would exceed kMaxDecodedBytes
};

// Immutable; any thread.
class AvroSchema {
 public:
  // Parses a schema's JSON, as in an .avsc file; it may have comments. `references` are schemas
  // that define the types it names, each after its own references. Errors: INVALID_ARGUMENT, naming
  // the fault.
  static absl::StatusOr<AvroSchema> Parse(std::string_view json,
                                          const std::vector<std::string>& references = {});

  const AvroType& root() const { return *root_; }

  // The CRC-64-AVRO of the Parsing Canonical Form, which the single-object encoding carries.
  uint64_t Fingerprint() const;

  // Writes the next record of `bytes` to `out`. The value of a union is wrapped as {"TYPE":VALUE}
  // only if another branch could look the same. Decimals, dates and times become strings, and bytes
  // base64. Errors: INVALID_ARGUMENT when the bytes do not fit; those of JsonText.
  absl::Status Decode(ByteReader& bytes, JsonText& out, AvroBranches* branches = nullptr) const;

 private:
  std::deque<AvroType> types_;  // which refer to each other
  const AvroType* root_ = nullptr;
  bool has_number_unions_ = false;
};

}  // namespace cairn::decoding
