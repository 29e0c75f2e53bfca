#include "kafka_rpc/groups/topic_pattern.h"

#include <algorithm>

namespace cairn::kafka_rpc {
namespace {

// The length of `text` up to and including `end`, which is searched from `from` on.
size_t LengthThrough(std::string_view text, std::string_view end, size_t from) {
  const size_t found = text.find(end, from);
  return found == std::string_view::npos ? text.size() : found + end.size();
}

// `text` begins with the class. A `]` in the first place is a member of it.
size_t LengthOfClass(std::string_view text) {
  const size_t first = text.starts_with("[^") ? 2 : 1;
  size_t next = first;
  while (next < text.size() && (text[next] != ']' || next == first)) {
    const std::string_view rest = text.substr(next);
    const bool is_named_class = rest.starts_with("[:") && rest.find(":]", 2) != rest.npos;
    if (is_named_class) {
      next += LengthThrough(rest, ":]", 2);
    } else {
      next += rest.starts_with('\\') ? 2U : 1U;
    }
  }
  return std::min(next + 1, text.size());
}

// The length of the first element of `text`. A parenthesis within an element is a literal.
size_t LengthOfElement(std::string_view text) {
  if (text.starts_with("\\Q")) return LengthThrough(text, "\\E", 2);
  if (text.starts_with('\\')) return std::min<size_t>(2, text.size());
  return text.starts_with('[') ? LengthOfClass(text) : 1;
}

}  // namespace

std::string ToRe2Syntax(std::string_view pattern) {
  std::string converted;
  while (!pattern.empty()) {
    const bool looks_behind = pattern.starts_with("(?<=") || pattern.starts_with("(?<!");
    if (pattern.starts_with("(?<") && !looks_behind) {
      converted += "(?P<";
      pattern.remove_prefix(3);
      continue;
    }

    const size_t length = LengthOfElement(pattern);
    converted += pattern.substr(0, length);
    pattern.remove_prefix(length);
  }
  return converted;
}

}  // namespace cairn::kafka_rpc
