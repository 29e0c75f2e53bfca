// JSON Schema, from draft 4 to 2020-12. Pure functions.
#pragma once

#include <cstdint>
#include <map>
#include <nlohmann/json_fwd.hpp>
#include <string>
#include <string_view>
#include <vector>

#include "schemas/formats/parsed_schema.h"

namespace cairn::schemas {

// As ParseSchema. A $ref resolves only to the schema and its references, and is never fetched; any
// other $ref is a flaw. The stored text lacks only the white space.
Parsed ParseJsonSchema(const std::string& text, const std::vector<NamedSchema>& references);

// What the value of a keyword must be. kSchema to kDependencies contain subschemas.
enum class KeywordValue : uint8_t {
  kAnnotation,  // anything: the keyword asserts nothing
  kAny,
  kSchema,
  kSchemaList,
  kSchemaOrList,
  kSchemaMap,
  kDependencies,  // schemas or lists of names, by name
  kTypes,
  kNames,
  kList,
  kString,
  kBoolean,
  kCount,
  kNumber,
  kPositive,
  kNumberOrBoolean,
};
KeywordValue ValueOfKeyword(std::string_view keyword);

// A parsed schema. All keywords of the subschemas that it reaches have valid values.
struct JsonSchemaGraph {
  const nlohmann::json* root = nullptr;
  // For each subschema with a $ref that resolves.
  std::map<const nlohmann::json*, const nlohmann::json*> targets;
};

// As ParsedSchema::Accepts: each branch of the writer must fit a branch of the reader, and no
// second branch of a oneOf. An assertion that cannot be compared must stay the same.
absl::Status JsonSchemaAccepts(const JsonSchemaGraph& reader, const JsonSchemaGraph& writer,
                               Budget& budget);

}  // namespace cairn::schemas
