// JsonBranch: the values of one type that a writer's JSON Schema allows, after one choice for each
// anyOf, oneOf and enum. And the comparisons of keywords that have no subschemas. Pure functions.
#pragma once

#include <cstdint>
#include <nlohmann/json_fwd.hpp>
#include <vector>

#include "absl/functional/function_ref.h"
#include "schemas/formats/json_schema.h"

namespace cairn::schemas {

// The type "number" is kInteger and kFraction.
enum class JsonType : uint8_t { kNull, kBoolean, kInteger, kFraction, kString, kArray, kObject };

// Subschemas that all hold. None: any value.
using Conjunction = std::vector<const nlohmann::json*>;

struct JsonBranch {
  const Conjunction& schemas;  // all are objects
  JsonType type;
  const nlohmann::json* value = nullptr;  // its only value, from enum or const
};

// Null if `schema` lacks the keyword.
const nlohmann::json* FindKeyword(const nlohmann::json& schema, const char* keyword);

// Visits the branches of `schemas`, which belong to `graph`. Errors: the first of `visit`; those of
// the budget.
absl::Status ForEachBranch(const JsonSchemaGraph& graph, const Conjunction& schemas, Budget& budget,
                           absl::FunctionRef<absl::Status(const JsonBranch&)> visit);

// Whether the branch satisfies the reader's type, bounds, multipleOf and uniqueItems, keyword by
// keyword: the values of an enum imply no bound. Errors: FAILED_PRECONDITION.
absl::Status CheckTypeAndBounds(const nlohmann::json& reader, const JsonBranch& writer);

}  // namespace cairn::schemas
