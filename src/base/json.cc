#include "base/json.h"

#include <nlohmann/json.hpp>
#include <string>
#include <string_view>

namespace cairn::base {

nlohmann::json ParseJson(std::string_view text) {
  return nlohmann::json::parse(text, nullptr, /*allow_exceptions=*/false);
}

nlohmann::ordered_json ParseOrderedJson(std::string_view text) {
  return nlohmann::ordered_json::parse(text, nullptr, /*allow_exceptions=*/false);
}

std::string DumpJson(const nlohmann::json& json, JsonStyle style) {
  return json.dump(style.indent, ' ', style.ascii_only, nlohmann::json::error_handler_t::replace);
}

std::string DumpJson(const nlohmann::ordered_json& json, JsonStyle style) {
  return json.dump(style.indent, ' ', style.ascii_only, nlohmann::json::error_handler_t::replace);
}

}  // namespace cairn::base
