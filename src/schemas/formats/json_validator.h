// Validates a value against a JSON Schema. Thread-safe.
#pragma once

#include "schemas/formats/json_patterns.h"
#include "schemas/formats/json_schema.h"

namespace cairn::schemas {

// `format` is an annotation. Errors: FAILED_PRECONDITION with the field and the cause;
// UNIMPLEMENTED if the verdict depends on a dynamic or unresolved reference, or on a pattern that
// RE2 does not support; those of the budget.
absl::Status ValidateJson(const JsonSchemaGraph& graph, JsonPatterns& patterns,
                          const nlohmann::json& value, Budget& budget);

}  // namespace cairn::schemas
