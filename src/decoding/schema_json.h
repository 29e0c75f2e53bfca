// Checks on the JSON text of a schema, before code that recurses gets it. Pure functions.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "absl/status/status.h"

namespace cairn::decoding {

// An optional Avro record within a record takes four levels of JSON.
inline constexpr size_t kMaxSchemaJsonDepth = 256;

// "line 3, column 14" for the byte at `position`. Both count from 1, and columns count characters.
std::string TextPosition(std::string_view text, size_t position);

// Replaces comments by spaces, so that positions stay the same. Avro's Java library accepts them.
std::string WithoutJsonComments(std::string_view text);

// Checks the syntax, the depth, and that no object has more than `max_members`. Errors:
// INVALID_ARGUMENT with the position.
absl::Status CheckSchemaJson(std::string_view text, size_t max_members = SIZE_MAX);

// Valid JSON without the white space between its tokens.
std::string MinifyJson(std::string_view text);

}  // namespace cairn::decoding
