#include "apps/records/written_json.h"

#include <nlohmann/json.hpp>
#include <vector>

#include "base/json.h"
#include "base/strings.h"

namespace cairn::apps {

std::string_view MemberAsWritten(std::string_view text, const std::string& name) {
  std::string_view found;
  std::string_view last_string;
  size_t begin = std::string_view::npos;  // of the value of such a member
  bool is_array = false;
  size_t index = 0;
  int depth = 0;
  for (size_t at = 0; at < text.size(); ++at) {
    const char c = text[at];
    const bool ends_member = depth == 1 && (c == ',' || c == '}' || c == ']');
    if (ends_member && begin != std::string_view::npos) {
      found = base::Trim(text.substr(begin, at - begin));
      begin = std::string_view::npos;
    }

    if (depth == 0 && c == '[') is_array = true;
    const bool begins_item = is_array && (depth == 0 ? c == '[' : depth == 1 && c == ',');
    if (begins_item) {
      if (base::StrCat(index) == name) begin = at + 1;
      ++index;
    }

    if (c == '"') {
      const size_t first = at++;
      while (text[at] != '"') at += text[at] == '\\' ? 2 : 1;
      last_string = text.substr(first, at + 1 - first);
    } else if (c == '{' || c == '[') {
      ++depth;
    } else if (c == '}' || c == ']') {
      --depth;
    } else if (c == ':' && depth == 1 && base::ParseJson(last_string) == name) {
      begin = at + 1;
    }
  }
  return found;
}

std::string_view ValueAsWritten(std::string_view text, const nlohmann::json& root,
                                const nlohmann::json& value) {
  // A search by levels, because the nesting of the input has no limit.
  struct Step {
    const nlohmann::json* value;
    size_t parent;
    std::string name;
  };
  std::vector<Step> steps = {{&root, 0, ""}};
  size_t at = 0;
  for (; steps[at].value != &value; ++at) {
    if (!steps[at].value->is_structured()) continue;
    for (const auto& member : steps[at].value->items()) {
      steps.push_back({&member.value(), at, member.key()});
    }
  }

  std::vector<size_t> path;
  for (; at != 0; at = steps[at].parent) path.push_back(at);
  for (; !path.empty(); path.pop_back()) text = MemberAsWritten(text, steps[path.back()].name);
  return text;
}

}  // namespace cairn::apps
