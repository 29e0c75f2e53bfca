#include "console/field_path.h"

#include <algorithm>
#include <nlohmann/json.hpp>

#include "absl/strings/numbers.h"
#include "base/strings.h"

namespace cairn::console {
namespace {

// A name may contain dots: "http.status" is one field, or a nested field.
bool AnyAtPath(const nlohmann::json& in, const std::string& path, FieldPath::Accept accept) {
  const auto below = [&](const nlohmann::json& value, size_t end) {
    return end == path.size() ? accept(value) : AnyAtPath(value, path.substr(end + 1), accept);
  };
  size_t end = std::min(path.find('.'), path.size());
  if (in.is_structured() && path.compare(0, end, "*") == 0) {
    return std::any_of(in.begin(), in.end(), [&](const auto& item) { return below(item, end); });
  }
  if (in.is_array()) {
    size_t index = 0;
    return absl::SimpleAtoi(path.substr(0, end), &index) && index < in.size() &&
           below(in[index], end);
  }
  if (!in.is_object()) return false;
  while (true) {
    const auto member = in.find(path.substr(0, end));
    if (member != in.end() && below(*member, end)) return true;
    if (end == path.size()) return false;
    end = std::min(path.find('.', end + 1), path.size());
  }
}

}  // namespace

absl::StatusOr<FieldPath> FieldPath::Parse(std::string_view text) {
  FieldPath path;
  path.typed_ = text;
  const auto unsupported = [&path] {
    return absl::InvalidArgumentError(base::StrCat(
        "the field \"", path.typed_,
        "\" uses an unsupported notation; write it as customer.id, items[0].sku or items[*].sku"));
  };
  if (text.starts_with("$.") || text.starts_with("$[")) text.remove_prefix(1);
  if (text.starts_with("..") || text == ".") return unsupported();
  if (text.starts_with('.')) text.remove_prefix(1);
  while (!text.empty()) {
    const size_t open = std::min(text.find('['), text.size());
    path.dotted_ += text.substr(0, open);
    if (open == text.size()) break;
    const size_t close = text.find(']', open);
    if (close == std::string_view::npos) return unsupported();
    std::string_view name = base::Trim(text.substr(open + 1, close - open - 1));
    if (name.size() >= 2 && (name.front() == '"' || name.front() == '\'') &&
        name.back() == name.front()) {
      name = name.substr(1, name.size() - 2);
    } else if (name.starts_with('-') || name.find_first_of("?:,(") != std::string_view::npos) {
      return unsupported();
    }
    if (!path.dotted_.empty() && !path.dotted_.ends_with('.')) path.dotted_ += '.';
    path.dotted_ += name.empty() ? "*" : name;
    text.remove_prefix(close + 1);
  }
  return path;
}

bool FieldPath::AnyOf(const nlohmann::json& document, Accept accept) const {
  return AnyAtPath(document, typed_, accept) ||
         (dotted_ != typed_ && AnyAtPath(document, dotted_, accept));
}

}  // namespace cairn::console
