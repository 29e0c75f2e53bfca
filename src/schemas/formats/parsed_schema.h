// ParsedSchema: a schema of any format with its references resolved, and what the registry asks of
// it: its stored form, equality, compatibility, and the encoding of values. Immutable; any thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <nlohmann/json_fwd.hpp>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "decoding/proto_files.h"

namespace cairn::schemas {

// Escaped twice, it still fits into an HTTP body and a record.
inline constexpr size_t kMaxSchemaTextBytes = 512 << 10;
// Of nested types or subschemas. Parsers recurse, here and in clients.
inline constexpr size_t kMaxSchemaLevels = 64;

enum class SchemaType : uint8_t { kAvro, kProtobuf, kJson };
// "AVRO", "PROTOBUF", "JSON".
std::string_view ToString(SchemaType type);
// Accepts any letter case.
std::optional<SchemaType> ParseSchemaType(std::string_view name);

// Bounds the work of one request, because a comparison can take exponential time.
class Budget {
 public:
  static constexpr int64_t kSteps = 1'000'000;
  // Named types and $ref nest further than the text does.
  static constexpr size_t kMaxDepth = 400;

  // For the encoding of a value, whose work grows with its size.
  static Budget ForValue(size_t bytes);

  // Errors: RESOURCE_EXHAUSTED, from then on.
  absl::Status Spend(size_t steps, size_t depth = 0);
  int64_t left() const { return left_; }

 private:
  int64_t left_ = kSteps;
};

class ParsedSchema {
 public:
  virtual ~ParsedSchema() = default;

  // Whether this schema reads all data of `writer`, which has the same type. Errors:
  // FAILED_PRECONDITION with the place and the cause; those of the budget.
  virtual absl::Status Accepts(const ParsedSchema& writer, Budget& budget) const = 0;
  // A text that equal schemas share.
  virtual std::string Identity() const = 0;
  // The text to store with normalize=true.
  virtual std::string NormalizedText() const { return text; }
  // The response to format=serialized; nullopt if the format has no such form.
  virtual std::optional<std::string> Serialized() const { return std::nullopt; }
  // The names from which serializers derive a subject with the record name strategies.
  virtual std::vector<std::string> RecordNames() const = 0;
  // Appends what follows the schema's ID in a record. `message` selects a Protobuf message; "": the
  // first. Errors: FAILED_PRECONDITION with the field and the cause; INVALID_ARGUMENT for an
  // unknown message; those of the budget.
  struct Value {
    const nlohmann::json& json;
    std::string_view text;
    std::string_view message;
    std::string_view branches;  // as decoding::AvroBranches::json
  };
  virtual absl::Status Encode(const Value& value, Budget& budget, std::string& out) const = 0;

  std::string text;  // to store
  // A fault that other registries tolerate. It prevents a new registration, but no comparison.
  absl::Status flaw;
};
using Parsed = absl::StatusOr<std::unique_ptr<const ParsedSchema>>;
using decoding::NamedSchema;

// `text` may have a byte order mark and any line ends. Each reference follows its own references.
// Errors: INVALID_ARGUMENT with a line and column, or with a JSON pointer.
Parsed ParseSchema(SchemaType type, std::string text, const std::vector<NamedSchema>& references);

// A key or value in the wire format of the serializers, from JSON as `decoding` prints it. Errors:
// INVALID_ARGUMENT with the position or the field.
absl::StatusOr<std::string> EncodeRecord(const ParsedSchema& schema, int32_t id,
                                         std::string_view json, std::string_view message,
                                         std::string_view branches = "");

// A user's text for a message: quoted, printable and short.
std::string Quoted(std::string_view text);

}  // namespace cairn::schemas
