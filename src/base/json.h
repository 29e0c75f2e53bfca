// JSON to text and back. The parser and the serializer of nlohmann/json are large templates, and
// these functions compile them once for the whole program. Thread-safe.
#pragma once

#include <nlohmann/json_fwd.hpp>
#include <string>
#include <string_view>

namespace cairn::base {

// Returns a value that is_discarded() if `text` is not JSON. Never throws for bad input.
nlohmann::json ParseJson(std::string_view text);
// Like ParseJson, and keeps the members of objects in their order.
nlohmann::ordered_json ParseOrderedJson(std::string_view text);

struct JsonStyle {
  int indent = -1;          // spaces for each level; -1: everything on one line
  bool ascii_only = false;  // other characters become \u escapes
};

// Bytes that are not UTF-8 become U+FFFD, because JSON cannot hold them. Use json_bytes.h for data
// that must keep its bytes.
std::string DumpJson(const nlohmann::json& json, JsonStyle style = {});
std::string DumpJson(const nlohmann::ordered_json& json, JsonStyle style = {});

}  // namespace cairn::base
