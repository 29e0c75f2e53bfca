// The records of the topic _schemas, in the JSON format that Confluent Schema Registry and Karapace
// share (docs/formats/schemas.md). Values and pure functions.
#pragma once

#include <cstdint>
#include <nlohmann/json_fwd.hpp>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "base/uuid.h"
#include "schemas/formats/parsed_schema.h"

namespace cairn::schemas {

struct Reference {
  std::string name;  // by which the schema imports it
  std::string subject;
  int32_t version = 0;

  friend auto operator<=>(const Reference&, const Reference&) = default;
};

// What an ID names.
struct Schema {
  SchemaType type = SchemaType::kAvro;
  std::string text = {};
  std::vector<Reference> references = {};
  base::Uuid guid = {};
  // The members "metadata" and "ruleSet" that another registry has stored, as a JSON object.
  std::string extras = {};

  bool HasContentOf(const Schema& other) const {
    return type == other.type && text == other.text && references == other.references;
  }
};

// The MD5 of the text and the references, as Confluent's registry computes it.
base::Uuid GuidOf(const Schema& schema);

// Reads "schema", "schemaType", "references" and the extras of a record or a request. Errors:
// INVALID_ARGUMENT.
absl::StatusOr<Schema> ReadSchema(const nlohmann::json& json);
// The same members, and "guid".
nlohmann::json WriteSchema(const Schema& schema);

// Errors: INVALID_ARGUMENT with the position.
absl::StatusOr<nlohmann::json> ParseObject(std::string_view text);
// Null for a missing member.
const nlohmann::json& Member(const nlohmann::json& object, const char* name);
// nullopt unless it is an integer of 32 bits.
std::optional<int32_t> Int32Of(const nlohmann::json& json);

enum class KeyType : uint8_t { kSchema, kConfig, kMode, kDeleteSubject, kClearSubject, kNoop };
// The subject of the NOOP record that keeps the highest ID.
inline constexpr std::string_view kLastIdSubject = "cairn-last-id";

struct RecordKey {
  KeyType type = KeyType::kNoop;
  std::string subject = {};  // "": the whole registry
  int32_t version = 0;       // of kSchema
};
std::string EncodeKey(const RecordKey& key);
// Errors: INVALID_ARGUMENT.
absl::StatusOr<RecordKey> DecodeKey(std::string_view bytes);

struct Record {
  std::string key;
  std::optional<std::string> value;  // nullopt: a tombstone
};

}  // namespace cairn::schemas
