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

// The GUID that Confluent's registry computes for a schema without extras.
base::Uuid GuidOf(const Schema& schema);

// Reads "schema", "schemaType", "references", the extras and "guid" of a record or a request. A
// missing GUID is computed. Errors: INVALID_ARGUMENT.
absl::StatusOr<Schema> ReadSchema(const nlohmann::json& json);
// The same members.
nlohmann::json WriteSchema(const Schema& schema);

// A rule may encrypt fields, so only a serializer can write such records. Errors: INVALID_ARGUMENT.
absl::Status CheckHasNoRules(const Schema& schema);

// Errors: INVALID_ARGUMENT with the position.
absl::StatusOr<nlohmann::json> ParseObject(std::string_view text);
// Null for a missing member.
const nlohmann::json& Member(const nlohmann::json& object, const char* name);
// nullopt unless it is an integer of 32 bits.
std::optional<int32_t> Int32Of(const nlohmann::json& json);
// "" unless it is a string.
std::string TextOf(const nlohmann::json& json);

// Whether the subject is in a context other than the default one. Each context has its own IDs.
inline bool IsInContext(std::string_view subject) { return subject.starts_with(":."); }
// Why cairn does not follow all of a subject's or a registry's config; "" if it does.
std::string UnsupportedSettings(const nlohmann::json& config);

enum class KeyType : uint8_t { kSchema, kConfig, kMode, kDeleteSubject, kClearSubject, kNoop };
// The subject of the NOOP record that keeps the highest ID.
inline constexpr std::string_view kLastIdSubject = "cairn-last-id";

struct RecordKey {
  KeyType type = KeyType::kNoop;
  std::string subject = {};  // "": the whole registry
  int32_t version = 0;       // of kSchema
};
std::string EncodeKey(const RecordKey& key);
// Errors: INVALID_ARGUMENT; UNIMPLEMENTED for another type of record.
absl::StatusOr<RecordKey> DecodeKey(std::string_view bytes);

struct Record {
  std::string key;
  std::optional<std::string> value;  // nullopt: a tombstone
};

}  // namespace cairn::schemas
