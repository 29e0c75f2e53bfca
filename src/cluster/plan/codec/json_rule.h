// How a member of a command or of the metadata is stored as JSON.
//
// A struct lists its members once, in the order of the JSON, for the visitors of json_visitors.h:
//
//   static void Fields(auto& self, auto& v) {
//     v("node", self.node);                               // the type decides the form and range
//     v("demoted", self.demoted, field::IfSet());         // left out while it is false
//     v("time_ms", self.time_ms, field::kNotNegative);
//   }
//
// A std::optional is left out while it is empty. Older nodes stop at a member that they do not
// know, so a new member must be optional or IfSet, and a Feature must guard its use.
#pragma once

#include <cstddef>
#include <cstdint>

namespace cairn::cluster {

struct JsonRule {
  enum class Form : uint8_t {
    kPlain,
    kBase64,        // of a string that holds bytes
    kSettingNames,  // of a broker::SettingSet
    kFeatureLevel,  // a level that this version does not know is UNIMPLEMENTED
  };

  Form form = Form::kPlain;
  // The range of an integer, within that of its type.
  int64_t low = INT64_MIN;
  int64_t high = INT64_MAX;
  // Whether the member is left out while it has its default value, which is `unset` for an integer.
  bool may_be_absent = false;
  int64_t unset = 0;
  // The limit of a list; without one, the list must be empty.
  size_t max_elements = 0;
  // Each element of a list of plain values is an object with this one member.
  const char* element_key = nullptr;

  constexpr JsonRule IfSet(int64_t default_value = 0) const {
    JsonRule rule = *this;
    rule.may_be_absent = true;
    rule.unset = default_value;
    return rule;
  }
  constexpr JsonRule List(size_t limit, const char* key = nullptr) const {
    JsonRule rule = *this;
    rule.max_elements = limit;
    rule.element_key = key;
    return rule;
  }
};

namespace field {
constexpr JsonRule Range(int64_t low, int64_t high) { return {.low = low, .high = high}; }
constexpr JsonRule IfSet(int64_t default_value = 0) { return JsonRule().IfSet(default_value); }
constexpr JsonRule List(size_t limit, const char* key = nullptr) {
  return JsonRule().List(limit, key);
}
inline constexpr JsonRule kNotNegative = {.low = 0};
inline constexpr JsonRule kPositive = {.low = 1};
inline constexpr JsonRule kBase64 = {.form = JsonRule::Form::kBase64};
inline constexpr JsonRule kSettingNames = {.form = JsonRule::Form::kSettingNames};
inline constexpr JsonRule kFeatureLevel = {.form = JsonRule::Form::kFeatureLevel, .low = 1};
}  // namespace field

}  // namespace cairn::cluster
