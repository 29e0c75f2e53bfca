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
// An empty object instead of null.
const nlohmann::json& KeywordOrEmpty(const nlohmann::json& schema, const char* keyword);
// The schemas of an array's first items.
const nlohmann::json& TupleOf(const nlohmann::json& schema);
// The schema of an item, apart from unevaluatedItems; null if there is none.
const nlohmann::json* DeclaredItem(const nlohmann::json& schema, size_t index);

// Visits the branches of `schemas`, which belong to `graph`. Errors: the first of `visit`; those of
// the budget.
absl::Status ForEachBranch(const JsonSchemaGraph& graph, const Conjunction& schemas, Budget& budget,
                           absl::FunctionRef<absl::Status(const JsonBranch&)> visit);

// Whether the branch satisfies the reader's type, bounds, multipleOf and uniqueItems, keyword by
// keyword: the values of an enum imply no bound. Errors: FAILED_PRECONDITION.
absl::Status CheckTypeAndBounds(const nlohmann::json& reader, const JsonBranch& writer);

// Whether the reader's type, bounds, enum or const reject every value of the branch.
bool RejectsAllValues(const nlohmann::json& reader, const JsonBranch& writer, Budget& budget);

// Whether one value satisfies those keywords, and multipleOf. Errors: FAILED_PRECONDITION; those of
// the budget.
absl::Status CheckValue(const nlohmann::json& schema, const nlohmann::json& value, Budget& budget);

}  // namespace cairn::schemas
